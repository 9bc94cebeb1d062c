//! What operators read about roles, and about servers that wait or are being repaired.

use proto::ServerId;
use tracing::{error, info, warn};
use zab::integrity::Integrity;
use zab::member::Notice;
use zab::{Epoch, ServerState};

use crate::shared::Shared;

pub(crate) fn established(shared: &Shared, state: ServerState, leader: ServerId, epoch: Epoch) {
    let role = match state {
        ServerState::Leading => "LEADING as",
        ServerState::Observing => "OBSERVING",
        _ => "FOLLOWING",
    };
    info!("{role} {}, epoch {epoch}: the leader is established", server(shared, leader));
}

pub(crate) fn repair(shared: &Shared, notice: &Notice) {
    match notice {
        Notice::Waiting { absent, abstaining, foreign } => {
            warn!("{}", waiting_text(&|id| server(shared, id), absent, abstaining, foreign));
        }
        Notice::Supports { candidate, zxid } => info!(
            "All voters are present, and {} has the best history, up to {zxid}: voting for it",
            server(shared, *candidate)
        ),
        Notice::DigestConfirmed => {
            info!("A quorum of servers confirms the tree of this server: it needs no repair");
        }
        Notice::DigestUnresolved => error!(
            "Digest mismatch without a majority that says which tree is right: this server goes on \
             with its own. Start the voters that are down; `oxkeeper doctor` compares the servers"
        ),
    }
}

/// `server 2 (zk2:2888)`.
fn server(shared: &Shared, id: ServerId) -> String {
    match shared.members().members.get(&id).and_then(|member| member.addresses.first()) {
        Some(address) if address.host.contains(':') => {
            format!("server {id} ([{}]:{})", address.host, address.quorum_port)
        }
        Some(address) => format!("server {id} ({}:{})", address.host, address.quorum_port),
        None => format!("server {id}"),
    }
}

fn waiting_text(
    name: &dyn Fn(ServerId) -> String,
    absent: &[ServerId],
    abstaining: &[(ServerId, Integrity)],
    foreign: &[ServerId],
) -> String {
    let list =
        |servers: &[ServerId]| servers.iter().map(|id| name(*id)).collect::<Vec<_>>().join(", ");
    let reason = |(id, integrity): &(ServerId, Integrity)| match integrity {
        Integrity::Damaged { .. } => format!("server {id} has damaged data"),
        Integrity::Uninitialized => format!("server {id} is empty and db.autocreate is false"),
        _ => format!("server {id} is empty, new or restored, and may have lost writes"),
    };
    let mut reasons: Vec<String> = abstaining.iter().map(reason).collect();
    if !foreign.is_empty() {
        reasons.push(format!("{} have data of different ensembles", list(foreign)));
    }
    let reasons = reasons.join("; ");
    let next_step = match (absent.is_empty(), abstaining.is_empty()) {
        (_, true) => {
            "If that lasts, stop the server with the wrong data and move its version-2 away"
        }
        (true, false) => {
            "All voters are present, so acknowledged writes may be lost. Restore a backup, or stop \
             a server that abstains and run `oxkeeper accept-data-loss` there"
        }
        (false, false) => {
            "If that data is gone for good, stop a server that abstains and run \
             `oxkeeper accept-data-loss` there"
        }
    };
    match absent.is_empty() {
        true => format!("No leader can be elected: {reasons}. {next_step}"),
        false => format!(
            "Waiting for {}, which may have writes that the others lack: {reasons}. {next_step}",
            list(absent)
        ),
    }
}
