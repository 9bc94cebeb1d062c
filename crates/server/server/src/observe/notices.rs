//! The log lines, events and counters for what the peer reports: roles, repairs, sessions and quotas.

use config::Membership;
use peer::{NotKept, Notice};
use proto::ServerId;
use tracing::{debug, error, info, warn};
use zab::integrity::Integrity;
use zab::member;
use zab::{Epoch, ServerState};

use super::events::{EventType, Events, Level, log_event};
use super::metrics::{Counter, KeyedCounter, Metrics, namespace};
use crate::status::Status;

/// Logs and counts a notice of the peer.
pub(crate) fn report(notice: &Notice, metrics: &Metrics, events: &Events, status: &Status) {
    match notice {
        Notice::DigestMismatch { zxid, count } => {
            metrics.count(Counter::DigestMismatchesCount, 1);
            // Later transactions will probably mismatch too, so back off exponentially.
            if count.is_power_of_two() {
                log_event!(
                    events,
                    Repair,
                    Error,
                    "digest mismatch on txn {zxid}, {count} so far: this server's data tree \
                     differs from the leader's. The servers compare their digests, and the one \
                     that differs from a quorum is repaired"
                );
            }
        }
        Notice::SessionExpired { session, timeout_ms } => {
            metrics.count(Counter::StaleSessionsExpired, 1);
            events.session_expired();
            info!("Expiring session {session}, timeout of {timeout_ms}ms exceeded");
        }
        Notice::QuotaExceeded { prefix, what, current, limit, is_hard } => {
            if let Some(namespace) = namespace(prefix.as_bytes()).filter(|_| *is_hard) {
                let errors = KeyedCounter::QuotaExceededErrorPerNamespace;
                metrics.count_keyed(errors, &String::from_utf8_lossy(namespace), 1);
            }
            let limit_name = match (*is_hard, *what) {
                (true, "count") => "hardCountLimit",
                (true, _) => "hardByteLimit",
                (false, "count") => "softCountLimit",
                (false, _) => "softByteLimit",
            };
            let text = format!(
                "Quota exceeded: {prefix} [current {what}={current}, {limit_name}={limit}]"
            );
            warn!("{text}");
            events.count(EventType::Limit, (prefix, limit_name), text);
        }
        Notice::MemoryLimitReached { used_bytes, limit_bytes, is_first } => {
            metrics.count(Counter::MemoryRefusedWrites, 1);
            if *is_first {
                log_event!(
                    events,
                    Limit,
                    Warning,
                    "Memory limit reached: {} MiB of {} MiB (oxkeeper.memoryLimit) are in use. \
                     Writes that grow the tree fail with SystemError (-1); reads, deletes and locks \
                     go on. Delete znodes or raise the limit; `oxkeeper top` shows who writes",
                    used_bytes >> 20,
                    limit_bytes >> 20
                );
            }
        }
        Notice::MemoryAvailable { used_bytes, limit_bytes } => log_event!(
            events,
            Limit,
            Info,
            "Memory usage is back at {} MiB of {} MiB: all writes are accepted",
            used_bytes >> 20,
            limit_bytes >> 20
        ),
        Notice::ReadBarrier { took_ms, is_txn } => {
            metrics.count(Counter::ReadBarriers, 1);
            metrics.count(Counter::ReadBarrierTimeMs, *took_ms);
            metrics.count(Counter::ReadBarrierTxns, i64::from(*is_txn));
        }
        Notice::WatchesTriggered(changes) => metrics.watches_triggered(changes),
        Notice::TtlNodes(added @ 0..) => metrics.count(Counter::TtlNodeCreatedCount, *added),
        Notice::TtlNodes(added) => metrics.count(Counter::TtlNodeDeletedCount, -added),
        Notice::AccessNodeUnusable(why) => error!("{why}"),
        Notice::AccessControlUnsupported { servers } => warn!(
            "Access control was not enabled: these members are not connected, or are Apache \
             ZooKeeper: {}",
            Vec::from_iter(servers.iter().map(ToString::to_string)).join(", ")
        ),
        Notice::ContainerSwept { path } => {
            info!("Attempting to delete candidate container: {path}");
        }
        Notice::Established { epoch, state, leader } => {
            established(events, status, *state, *leader, *epoch)
        }
        Notice::Member(notice) => of_member(metrics, events, status, notice),
        Notice::LeadingEnded(zab::leader::Ended::Transferred(to))
        | Notice::FollowingEnded(zab::learner::Ended::Transferred(to)) => {
            log_event!(
                events,
                Election,
                Info,
                "Leader transfer: {} takes over",
                server(&status.members(), *to)
            );
        }
        Notice::LeadingEnded(why) => {
            log_event!(events, Election, Warning, "Leader shutting down: {why}")
        }
        Notice::DecidesAlone(true) => log_event!(
            events,
            Role,
            Warning,
            "The other voter is unreachable and the oracle allows this server to commit alone: \
             new writes are not replicated"
        ),
        Notice::DecidesAlone(false) => {
            log_event!(events, Role, Info, "This server no longer commits alone")
        }
        Notice::FollowingEnded(why) => {
            if let zab::learner::Ended::LeaderStalled = why {
                metrics.count(Counter::StalledLeadersCount, 1);
            }
            warn!("Stopped following the leader: {why}");
            let leader =
                status.leader().map_or("the leader".to_owned(), |id| server(&status.members(), id));
            events.record(
                EventType::Election,
                Level::Warning,
                format_args!("Stopped following {leader}: {why}"),
            );
        }
        Notice::UnreadableTxn { zxid, reason } => warn!(
            "Cannot decode transaction {zxid} from the leader ({reason}); closing the connection"
        ),
        Notice::ConfigurationIgnored { zxid } => warn!(
            "Ignoring the ensemble's membership change at {zxid}: set reconfigEnabled=true here \
             as on the others, and restart it"
        ),
        Notice::ConnectionsKept { count, is_transfer } => {
            let counter = if *is_transfer {
                Counter::ConnectionsKeptTransfer
            } else {
                Counter::ConnectionsKeptElection
            };
            metrics.count(counter, *count as i64);
            info!("Kept {count} client connections through the change of leader");
        }
        Notice::ConnectionsNotKept { count, reason } => {
            let (counter, why) = not_kept(*reason);
            metrics.count(counter, *count as i64);
            match reason {
                // There is one notice for each session.
                NotKept::SessionMoved | NotKept::TimeoutChanged => {
                    debug!("Closing a client connection: {why}")
                }
                _ => info!("Closing {count} client connections: {why}"),
            }
        }
        Notice::SessionRefused { conn, session } => {
            debug!(
                "Connection {:x} cannot resume session {session}: expired or wrong password",
                conn.0
            );
        }
    }
}

fn not_kept(reason: NotKept) -> (Counter, &'static str) {
    match reason {
        NotKept::Disabled => (Counter::ConnectionsNotKeptDisabled, "oxkeeper.keepClients is false"),
        NotKept::UnsupportedLeader => (
            Counter::ConnectionsNotKeptUnsupportedLeader,
            "the leader was a Java server, an older release, or had oxkeeper.keepClients=false",
        ),
        NotKept::OwnRole => (
            Counter::ConnectionsNotKeptOwnRole,
            "this server stops, stepped down during a request, leads without clients, or has a full or slow disk",
        ),
        NotKept::Timeout => (
            Counter::ConnectionsNotKeptTimeout,
            "this server is out of contact with a quorum, or no leader was found in time",
        ),
        NotKept::ReadOnly => (Counter::ConnectionsNotKeptReadOnly, "read-only mode begins"),
        NotKept::TimeoutChanged => (
            Counter::ConnectionsNotKeptTimeoutChanged,
            "the session got another timeout when it reconnected",
        ),
        NotKept::SameLeader => {
            (Counter::ConnectionsNotKeptSameLeader, "this server came back to the same leader")
        }
        NotKept::Snapshot => {
            (Counter::ConnectionsNotKeptSnapshot, "the tree was replaced by a snapshot or a repair")
        }
        NotKept::Reconfigured => {
            (Counter::ConnectionsNotKeptReconfigured, "the server list changed")
        }
        NotKept::SessionMoved => {
            (Counter::ConnectionsNotKeptSessionMoved, "the session may be connected elsewhere")
        }
    }
}

fn established(
    events: &Events,
    status: &Status,
    state: ServerState,
    leader: ServerId,
    epoch: Epoch,
) {
    status.set_wait_reason(None);
    let members = &status.members();
    let role = match state {
        ServerState::Leading => "LEADING as",
        ServerState::Observing => "OBSERVING",
        _ => "FOLLOWING",
    };
    log_event!(
        events,
        Role,
        Info,
        "{role} {}, epoch {epoch}: the leader is established",
        server(members, leader)
    );
}

fn of_member(metrics: &Metrics, events: &Events, status: &Status, notice: &member::Notice) {
    let members = &status.members();
    match notice {
        member::Notice::Waiting { absent, abstaining, foreign } => {
            log_event!(
                events,
                Election,
                Warning,
                "{}",
                waiting_text(&|id| server(members, id), absent, abstaining, foreign)
            );
            // The readiness probe is public, so it names no hosts.
            let by_id = |id| format!("server {id}");
            status.set_wait_reason(Some(waiting_text(&by_id, absent, abstaining, foreign)));
        }
        member::Notice::StaysOut { others, absent } => {
            let list =
                |ids: &[ServerId]| Vec::from_iter(ids.iter().map(ToString::to_string)).join(", ");
            let mut text = format!(
                "This server stays out of another ensemble, that of server {}, and keeps its \
                 files. Decide which data is right. On each server with the wrong data, stop it, \
                 run `mv version-2 version-2.old` in its dataDir and dataLogDir, and start it",
                list(others)
            );
            if !absent.is_empty() {
                text += &format!(". Also start server {}, which a quorum may need", list(absent));
            }
            log_event!(events, Election, Error, "{text}");
            status.set_wait_reason(Some(text));
        }
        member::Notice::Ignores(from, why) => {
            info!("Ignoring the vote of {}: {why}", server(members, *from))
        }
        member::Notice::Supports { candidate, zxid } => info!(
            "The election waits for no other voter, and {} has the best history, up to {zxid}: voting for it",
            server(members, *candidate)
        ),
        member::Notice::RecoveredSeparately(rival) => log_event!(
            events,
            Repair,
            Error,
            "Server {} and this server were recovered separately, so two ensembles accept writes. \
             Stop the one with the wrong data, and move its version-2 away before you add it again",
            rival
        ),
        member::Notice::GaveWay(why) => {
            metrics.count(Counter::GaveWayCount, 1);
            log_event!(
                events,
                Election,
                Warning,
                "This server gives way, and stands last in elections for {} s: {why}",
                member::HOLD_DOWN_MS / 1000
            );
        }
        member::Notice::Removed => info!(
            "This observer is no longer in the server list: closing its clients once they are answered"
        ),
        member::Notice::DigestConfirmed => {
            log_event!(
                events,
                Repair,
                Info,
                "A quorum of servers confirms the tree of this server: it needs no repair"
            );
        }
        member::Notice::DigestUnresolved => log_event!(
            events,
            Repair,
            Error,
            "Digest mismatch, and no majority agrees on a digest: this server keeps its own tree. \
             Start the voters that are down; `oxkeeper doctor` compares the servers. If no majority \
             is left, stop the server with the right tree and run `oxkeeper member recover` there"
        ),
    }
}

/// `server 2 (zk2:2888)`.
fn server(members: &Membership, id: ServerId) -> String {
    match members.members.get(&id).and_then(|member| member.addresses.first()) {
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
        Integrity::Replaced { .. } => format!("server {id} has data from before a recovery"),
        Integrity::Uninitialized => format!("server {id} is empty and db.autocreate is false"),
        _ => format!(
            "server {id} is empty, has only run standalone or has a log that ends early, so it may have lost writes"
        ),
    };
    let mut reasons: Vec<String> = abstaining.iter().map(reason).collect();
    if !foreign.is_empty() {
        reasons.push(format!("{} have data of different ensembles", list(foreign)));
    }
    if reasons.is_empty() {
        return format!(
            "Waiting for {}, which may have writes that the others lack: this server has restored \
             data and has stayed out of an older ensemble, and a Java voter does not tell whether it \
             has lost writes. If they are lost, stop this server, move version-2 out of its dataDir and dataLogDir, \
             and run \
             `oxkeeper restore` again",
            list(absent)
        );
    }
    let reasons = reasons.join("; ");
    let is_replaced = |(_, integrity): &(_, Integrity)| integrity.awaited().is_some();
    let next_step = if abstaining.is_empty() {
        "If it is lost, run `oxkeeper member recover` on the server that has the right data"
    } else if abstaining.iter().all(is_replaced) {
        "If the ensemble was recovered with this server, start the recovered one. Otherwise `oxkeeper \
             member recover` tells how this server joins it"
    } else if absent.is_empty() {
        "All voters are present, but the best history cannot be used as it is. `oxkeeper \
             member recover` shows how far each goes, and continues from the one that you choose"
    } else {
        "If that data is permanently lost, stop a server that abstains and run `oxkeeper \
             accept-data-loss` there. If most hosts are lost, or the ensemble was recovered from \
             that, run `oxkeeper member recover`"
    };
    if absent.is_empty() {
        format!("No leader can be elected: {reasons}. {next_step}")
    } else {
        format!(
            "Waiting for {}, which may have writes that the others lack: {reasons}. {next_step}",
            list(absent)
        )
    }
}
