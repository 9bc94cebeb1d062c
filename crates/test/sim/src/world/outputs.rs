//! Carries out the outputs of servers.

use peer::{IoBatch, Notice, Output};
use proto::{ServerId, SessionId};
use zab::ServerState;
use zab::{learner, member};

use super::World;
use super::event::Event;
use crate::client::Client;

impl World {
    pub(super) fn on_output(&mut self, id: ServerId, output: Output) {
        match output {
            Output::Append(batch) => self.append(id, &batch),
            Output::Disk(command) => self.storage_command(id, command),
            Output::Checkpoint { committed } => self.checkpoint(id, committed),
            Output::PersistView(view) => self.persist_view(id, view),
            Output::Reconfigured(view) => self.reconfigured(id, &view),
            Output::ToIo { batch, .. } => self.hand_out(id, batch),
            Output::Snapshot(snapshot) => self.begin_snapshot(id, &snapshot),
            Output::Reconnect | Output::RenewElectionLinks => {}
            Output::Notify { to, notification } => self.notify(id, to, &notification),
            Output::Confirm(server) => self.confirm(id, server),
            Output::Lead => {
                self.note(format_args!("{id} is to lead"));
                if let Some(server) = &mut self.machine(id).server {
                    server.is_listening = true;
                }
            }
            Output::Follow { leader, backoff_ms } => {
                self.note(format_args!("{id} is to follow {leader} in {backoff_ms} ms"));
                let role = self.machines[&id].role;
                let delay_ms = backoff_ms + self.delay();
                let connect = Event::Connect { from: id, role, leader, attempt: 0 };
                self.schedule(delay_ms, connect);
            }
            Output::ListenForObservers => {
                if let Some(server) = &mut self.machine(id).server {
                    server.is_observer_master = true;
                }
            }
            Output::ToLearner(learner, item) => self.send_to_learner(id, learner.0, item),
            Output::CloseLearner(learner, why) => {
                self.note(format_args!("{id} closes link {}: {why:?}", learner.0));
                if let zab::leader::Closed::Misbehaved(misbehaved) = &why {
                    self.misbehaved(id, misbehaved);
                }
                self.close_link(learner.0);
            }
            Output::ToLeader(message) => self.send_to_leader(id, &message),
            Output::Serve(state) => self.serve(id, state),
            Output::RefuseNewClients => {
                if let Some(server) = &mut self.machine(id).server {
                    server.is_serving = false;
                }
            }
            Output::CloseClients => self.close_client_conns(id),
            Output::Drain => self.drain(id),
            Output::Notice(notice) => self.notice(id, &notice),
        }
    }

    fn hand_out(&mut self, id: ServerId, batch: IoBatch) {
        let mut rest = &batch.bytes[..];
        for item in batch.items {
            rest = self.io_item(id, item, rest);
        }
    }

    fn serve(&mut self, id: ServerId, state: ServerState) {
        let applied = self.machines[&id].applied();
        self.note(format_args!("{id} serves as {state:?} from {applied}"));
        let now_ms = self.now_ms;
        let Some(server) = &mut self.machine(id).server else { return };
        server.is_serving = true;
        server.serves_since_ms = now_ms;
        let from = server.serve_from;
        if applied < from {
            let what = format!("server {id} serves at {applied}, {from} was committed at UPTODATE");
            self.violated("Z23 stale server", what);
        }
    }

    /// The I/O threads, which answer the clients first, are not simulated: the clients just leave.
    fn shed_clients(&mut self, id: ServerId) {
        for client in 0..self.clients.len() {
            let is_there =
                |conn: &u64| self.network.wires.get(conn).is_some_and(|wire| wire.server == id);
            if let Some(conn) = self.clients[client].conn.filter(is_there) {
                self.close_connection(client, conn);
            }
        }
    }

    fn is_alive(&self, session: SessionId) -> bool {
        // The leader does not learn of activity at a read-only server.
        let is_heard_of = |conn: &u64| !self.history.undecided.contains(conn);
        // A client may be silent for three eighths of its timeout, and then the leader learns of
        // its activity through an observer and a follower. With the shortest timeouts and the
        // slowest network that is too late.
        let way_ms = 3 * self.knobs.delay_max_ms + self.knobs.tick_ms;
        let is_in_time = |client: &&Client| client.is_up && client.timeout_ms * 5 / 8 > way_ms;
        let mut clients = self.clients.iter().filter(is_in_time);
        clients.any(|client| client.session == session && client.conn.iter().any(is_heard_of))
    }

    /// A client has a whole timeout to connect, from when the server serves and from each attempt.
    fn check_expiry(&mut self, id: ServerId, session: SessionId, timeout_ms: i64) {
        let Some(server) = &self.machines[&id].server else { return };
        let is_recent = |at_ms: &i64| self.now_ms - at_ms < timeout_ms;
        let why = if is_recent(&server.serves_since_ms) {
            "has had no time to connect"
        } else if server.reconnects_ms.get(&session).is_some_and(is_recent) {
            "is trying to connect"
        } else if self.clients_are_idle && self.is_alive(session) {
            "is alive"
        } else {
            return;
        };
        self.violated("S4 not too early", format!("{session} {why}, and expires"));
    }

    fn notice(&mut self, id: ServerId, notice: &Notice) {
        self.note(format_args!("{id}: {notice:?}"));
        match notice {
            Notice::Established { epoch, state: ServerState::Leading, .. } => {
                self.established(id, *epoch);
            }
            Notice::FollowingEnded(learner::Ended::Misbehaved(misbehaved)) => {
                self.misbehaved(id, misbehaved);
            }
            Notice::Member(member::Notice::Removed) => self.shed_clients(id),
            Notice::ConnectionsKept { count, is_transfer: false } => self.kept += count,
            Notice::UnreadableTxn { zxid, reason } => {
                self.violated("Z19 message", format!("server {id} cannot read {zxid}: {reason}"));
            }
            Notice::SessionExpired { session, timeout_ms } => {
                self.check_expiry(id, *session, i64::from(*timeout_ms));
            }
            _ => {}
        }
    }
}
