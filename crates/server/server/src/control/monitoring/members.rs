//! Asks every server of the list what it says about itself in `srvr`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use admin_types::members::Role;
use config::{Member, Membership};
use net::{Srvr, WordError, names_oxkeeper};
use proto::{ServerId, Zxid};
use tls::rustls::ClientConfig;
use zab::{ServerState, ZabState};

use super::counters::{self, Counters};
use super::member_ports::{
    PortByProtocol, by_protocol, client_address, usual_port, usual_secure_port,
};
use crate::control::{MemberView, ServerHandle};

pub(crate) const ASK_TIMEOUT: Duration = Duration::from_secs(2);

/// The servers of the list as they were found at one moment.
pub struct Survey {
    pub list: Arc<Membership>,
    /// The established leader, or else a server that says that it leads.
    pub leader: Option<ServerId>,
    /// A report for each server of `list`. A standalone server has none.
    pub reports: BTreeMap<ServerId, MemberReport>,
}

/// What is known about a server.
#[derive(Default)]
pub struct MemberReport {
    pub role: Role,
    pub zxid: Option<Zxid>,
    pub version: Option<String>,
    /// Why the server could not be asked.
    pub problem: Option<String>,
    pub counters: Option<Counters>,
    /// Its election port has not answered either.
    pub is_silent: bool,
}

impl MemberReport {
    /// Whether the server is Oxkeeper and not Java; `None` if it has not told its version.
    pub fn is_oxkeeper(&self) -> Option<bool> {
        self.version.as_deref().map(names_oxkeeper)
    }
}

/// How much a listing has of each server.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Detail {
    Roles,
    Counters,
}

/// Why a server cannot be asked.
#[derive(Debug, thiserror::Error)]
enum AskError {
    #[error("its client port is not in the server list")]
    NoPort,
    #[error(transparent)]
    Tls(tls::Error),
    #[error(transparent)]
    Word(#[from] WordError),
}

impl ServerHandle {
    /// Asks all members at once, and waits for them.
    pub fn survey(&self, detail: Detail) -> Survey {
        let config = self.config();
        let list = self.status().members();
        let view = self.member();
        let report = |member: &Member| {
            if Some(member.id) == config.ensemble.my_id {
                own_report(self, view.as_ref(), detail)
            } else {
                ask(self, member, view.as_ref(), detail)
            }
        };
        let listed = list.members.values().filter(|_| config.is_distributed());
        let reports: BTreeMap<ServerId, MemberReport> = thread::scope(|scope| {
            let asking: Vec<_> =
                listed.map(|member| scope.spawn(move || (member.id, report(member)))).collect();
            asking.into_iter().filter_map(|thread| thread.join().ok()).collect()
        });
        let leading = reports.iter().find(|(_, report)| report.role == Role::Leader);
        let established = view.as_ref().filter(|view| view.zab_state == ZabState::Broadcast);
        let leader = established.and_then(|view| view.leader).or(leading.map(|(id, _)| *id));
        Survey { list, leader, reports }
    }

    /// What this server says about itself.
    pub fn own_report(&self, detail: Detail) -> MemberReport {
        own_report(self, self.member().as_ref(), detail)
    }
}

fn own_report(server: &ServerHandle, view: Option<&MemberView>, detail: Detail) -> MemberReport {
    let role =
        match view.filter(|view| view.zab_state == ZabState::Broadcast).map(|view| view.state) {
            _ if !server.config().is_distributed() => Role::Standalone,
            Some(ServerState::Leading) => Role::Leader,
            Some(ServerState::Following) => Role::Follower,
            Some(ServerState::Observing) => Role::Observer,
            Some(ServerState::Looking) | None => Role::Looking,
        };
    let zxid = server.tree().last_processed();
    let version = short(&server.version().full());
    let counters = (detail == Detail::Counters).then(|| Counters::read(server));
    MemberReport {
        role,
        zxid: Some(zxid),
        version: Some(version),
        counters,
        ..MemberReport::default()
    }
}

fn short(version: &str) -> String {
    version.split(',').next().unwrap_or_default().chars().take(100).collect()
}

/// Java may reset a connection that has unread bytes, so only Oxkeeper is asked for its counters.
fn ask_srvr(
    host: &str,
    port: u16,
    tls: Option<&Arc<ClientConfig>>,
    detail: Detail,
) -> Result<String, AskError> {
    let ask = |word: &str| net::ask_word_with(host, port, word, ASK_TIMEOUT, tls.cloned());
    let plain = ask("srvr")?;
    if detail == Detail::Roles || !Srvr(&plain).is_oxkeeper() {
        return Ok(plain);
    }
    Ok(ask(&format!("srvr{}", counters::ARGUMENT.escape_ascii())).unwrap_or(plain))
}

fn ask(
    server: &ServerHandle,
    member: &Member,
    view: Option<&MemberView>,
    detail: Detail,
) -> MemberReport {
    let id = member.id;
    let (host, port) = client_address(server, member);
    let PortByProtocol { plain, secure } =
        by_protocol(server, port.or_else(|| usual_port(server, host)));
    let answer = match (plain, secure.or_else(|| usual_secure_port(server, host))) {
        (Some(port), _) => ask_srvr(host, port, None, detail),
        (None, Some(port)) => server
            .member_tls()
            .map_err(AskError::Tls)
            .and_then(|tls| ask_srvr(host, port, Some(&tls), detail)),
        (None, None) => Err(AskError::NoPort),
    };
    let mut report = match answer {
        Ok(text) => parse(&text),
        Err(problem) => {
            let role = if port.is_some() { Role::Unreachable } else { Role::Unknown };
            MemberReport { role, problem: Some(problem.to_string()), ..MemberReport::default() }
        }
    };
    // What the quorum connections show counts when the client port tells nothing.
    if let Some(view) =
        view.filter(|view| view.zab_state == ZabState::Broadcast && report.zxid.is_none())
    {
        let learner = view
            .learners
            .iter()
            .flatten()
            .find(|learner| learner.server == id && learner.is_synced);
        report.role = match learner {
            _ if view.leader == Some(id) => Role::Leader,
            // A connection outlives its server for a moment, unless the host has refused.
            Some(learner) if learner.is_follower => Role::Follower,
            Some(_) => Role::Observer,
            None if view.leading.is_some() && report.role == Role::Unknown => Role::Unreachable,
            None => report.role,
        };
    }
    report
}

fn parse(text: &str) -> MemberReport {
    let srvr = Srvr(text);
    let role = Role::of(&srvr);
    MemberReport {
        role,
        zxid: srvr.zxid().map(Zxid),
        version: srvr.version().map(short),
        counters: Counters::parse(text),
        ..MemberReport::default()
    }
}
