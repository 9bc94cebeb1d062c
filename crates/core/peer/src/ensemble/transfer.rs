//! Prepares a leader transfer: new requests are held until those in flight are answered.
//!
//! From the end of the role on, `kept_clients.rs` treats it as any other change of leader.

use proto::SessionId;
use tree::DataTree;
use zab::leader::Leader;
use zab::{leader, learner, member};

use super::Role;
use super::kept_clients::NotKept;
use crate::Peer;
use crate::write::pending::Pending;

impl Peer {
    /// Takes the next step of a transfer or a pause, if there is one.
    pub(crate) fn advance_leader_change(&mut self, tree: &DataTree) {
        if !self.holds_clients() {
            return;
        }
        self.drain_member_outputs(tree);
        if self.paused_epoch().is_some() {
            self.close_overdue_clients();
        } else if self.member().is_some_and(|member| member.is_transferring()) {
            self.report_if_idle();
        } else {
            self.release_held_inputs(tree);
        }
        self.drain_member_outputs(tree);
    }

    fn report_if_idle(&mut self) {
        let may_hand_over = self.member().and_then(|it| it.leader()).map(Leader::may_hand_over);
        if may_hand_over == Some(false) || !self.is_idle() {
            return;
        }
        self.feed(match may_hand_over {
            Some(_) => member::Input::Leader(leader::Input::HandOver(self.sessions.owners())),
            None => member::Input::Learner(learner::Input::TransferReady),
        });
    }

    /// Whether this server serves, and owes its clients no reply.
    pub(super) fn is_idle(&self) -> bool {
        let is_role_idle = self.ensemble.as_ref().is_some_and(|ensemble| match &ensemble.role {
            Role::Idle => false,
            Role::Leading(leading) => leading.is_serving && leading.is_idle(),
            Role::Learning(learning) => {
                learning.is_serving && learning.is_idle() && ensemble.queues.is_empty()
            }
        });
        is_role_idle
            && self.pending.iter().all(|it| matches!(it, Pending::Txn { origin: None, .. }))
    }

    /// The leader knows these sessions at other servers.
    pub(super) fn sessions_elsewhere(&mut self, sessions: &[SessionId]) {
        for session in sessions {
            self.close_kept_session(*session, NotKept::SessionMoved);
        }
    }
}
