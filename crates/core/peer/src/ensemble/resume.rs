//! Goes on with the clients that were kept, once the next role serves.
//!
//! Invariant: the history of a later epoch has every transaction of the earlier ones that will ever be
//! committed. So a forwarded request that synchronization has not answered can be submitted again.

use std::collections::BTreeSet;

use proto::{OpCode, SessionId};
use tree::DataTree;

use super::kept_clients::NotKept;
use super::session_queues::{Asked, Waiting};
use crate::peer::clients::Authority;
use crate::write::pending::{Origin, Pending};
use crate::{ConnId, Input, Notice, Peer};

impl Peer {
    /// Closes the paused clients unless the role that begins to serve can take them over.
    pub(super) fn check_kept_clients(&mut self) {
        let Some(old) = self.paused_epoch() else { return };
        let Some(new) = self.current_epoch() else { return };
        let is_logged = self.leading().is_some() || self.leader_logs_moves();
        if new <= old {
            self.close_kept_clients(NotKept::SameLeader);
        } else if new.0 > old.0 + 1 && !is_logged {
            // Sessions may have moved unrecorded in the epochs between.
            self.close_kept_clients(NotKept::UnsupportedLeader);
        }
    }

    /// Ends the pause: submits what is unanswered, and then what has arrived since.
    pub(super) fn resume_clients(&mut self, tree: &DataTree) {
        let Some(ensemble) = &mut self.ensemble else { return };
        let Some(pause) = ensemble.kept.pause.take() else { return };
        let queues = ensemble.queues.take_waiting();
        self.set_paused(false);
        for (session, queue) in queues {
            queue.into_iter().for_each(|waiting| self.submit_again(session, waiting, tree));
        }
        self.release_held_inputs(tree);
        let count = self.sessions.connections().count();
        let is_transfer = pause.is_transfer;
        self.notices.push(Notice::ConnectionsKept { count, is_transfer });
    }

    pub(super) fn release_held_inputs(&mut self, tree: &DataTree) {
        let Some(kept) = self.kept() else { return };
        kept.bytes = 0;
        let held = std::mem::take(&mut kept.held);
        let closed_conn = |input: &Input| match input {
            Input::Closed { conn, .. } => Some(*conn),
            _ => None,
        };
        let closed: BTreeSet<ConnId> = held.iter().filter_map(closed_conn).collect();
        for input in held {
            // It would take the session from the connection that its client has opened since.
            if !matches!(&input, Input::Connect(connect) if closed.contains(&connect.conn)) {
                self.dispatch(input, tree);
            }
        }
    }

    fn submit_again(&mut self, session: SessionId, waiting: Waiting, tree: &DataTree) {
        match waiting {
            // The request behind it upgrades the session again.
            Waiting::Upgrade => self.sessions.set_local(session, true),
            Waiting::Leader(Asked { origin, .. }) if origin.op == OpCode::CreateSession => {
                self.open_again(origin, tree);
            }
            Waiting::Leader(Asked { origin, request, .. }) => {
                let body = match self.plans.remove(&origin) {
                    Some(_) => crate::clickhouse::unwrap(request.body()),
                    None => request.body(),
                };
                self.client_request(origin.request(request.ids().into()), body, tree);
            }
            Waiting::Here(Pending::Read { origin, ids, body }) => {
                self.client_request(origin.request(ids), &body, tree);
            }
            Waiting::Here(Pending::CloseLocal { origin }) => {
                self.client_request(origin.request([].into()), &[], tree);
            }
            Waiting::Here(refusal @ Pending::Refusal { origin, .. }) => match self.authority() {
                Authority::Leader => self.answer_after_syncs(origin.conn, refusal),
                _ => self.answer_after_waiting(session, refusal),
            },
            Waiting::ReconnectSync | Waiting::Here(Pending::Txn { .. }) => {}
        }
    }

    fn open_again(&mut self, origin: Origin, tree: &DataTree) {
        match self.sessions.open_timeout_ms(origin.session) {
            Some(timeout_ms) if self.sessions.of(origin.conn).is_some() => {
                self.create_session(origin, timeout_ms, tree);
            }
            _ => _ = self.sessions.remove(origin.session),
        }
    }
}
