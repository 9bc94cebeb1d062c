//! Keeps clients connected during a leader transfer.
//!
//! Requests that need the core are held from the start of a transfer until the next role serves.
//! Reads go on meanwhile.
//!
//! Invariant: connections outlive a role only if none of their requests is in flight, none of their
//! sessions has moved, and the tree is only appended to. Otherwise they are closed, as in an election.

use proto::SessionId;
use tree::DataTree;
use zab::leader::Leader;
use zab::{leader, learner, member};

use super::Role;
use crate::pending::Pending;
use crate::{Input, Output, Peer};

/// How long clients wait for the successor before they are told to look for another server.
const KEPT_MAX_MS: i64 = 2000;

/// The clients of a server that takes part in a transfer.
#[derive(Debug, Default)]
pub(super) struct HeldClients {
    inputs: Vec<Input>,
    /// Set from the end of the old role until the next one serves.
    pub(super) kept_until_ms: Option<i64>,
    /// Whether the role that is ending was handed over.
    pub(super) is_handed_over: bool,
    has_stale_connection: bool,
}

impl Peer {
    fn held(&mut self) -> Option<&mut HeldClients> {
        self.ensemble.as_mut().map(|ensemble| &mut ensemble.held)
    }

    fn holds_clients(&self) -> bool {
        self.ensemble.as_ref().is_some_and(|ensemble| {
            ensemble.held.kept_until_ms.is_some()
                || !ensemble.held.inputs.is_empty()
                || ensemble.member.is_transferring()
        })
    }

    /// When the clients that wait for the successor are disconnected.
    pub(crate) fn clients_kept_until_ms(&self) -> Option<i64> {
        self.ensemble.as_ref()?.held.kept_until_ms
    }

    /// Gives the input back unless it has to wait.
    pub(crate) fn hold_during_transfer(&mut self, input: Input) -> Option<Input> {
        match input {
            _ if !self.holds_clients() => return Some(input),
            Input::Connect(_)
            | Input::Requests(_)
            | Input::Closed { .. }
            | Input::Reconfigure(_) => {
                self.held()?.inputs.push(input);
            }
            // No session expires now; it is asked about again.
            Input::Activity { .. } => {}
            _ => return Some(input),
        }
        None
    }

    /// Takes the next step of a transfer, if there is one.
    pub(crate) fn advance_transfer(&mut self, tree: &DataTree) {
        if !self.holds_clients() {
            return;
        }
        self.drain_member_outputs(tree);
        let now_ms = self.now.monotonic_ms;
        let Some(ensemble) = &self.ensemble else { return };
        let is_transferring = ensemble.member.is_transferring();
        match ensemble.held.kept_until_ms {
            Some(until_ms) if now_ms >= until_ms => self.close_kept_clients(),
            Some(_) => {}
            None if is_transferring => self.report_if_idle(),
            None => self.release_held_inputs(tree),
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
    fn is_idle(&self) -> bool {
        let is_role_idle = self.ensemble.as_ref().is_some_and(|ensemble| match &ensemble.role {
            Role::Idle => false,
            Role::Leading(leading) => leading.is_serving && leading.is_idle(),
            Role::Learning(learning) => learning.is_serving && learning.is_idle(),
        });
        is_role_idle
            && self.pending.iter().all(|it| matches!(it, Pending::Txn { origin: None, .. }))
    }

    fn release_held_inputs(&mut self, tree: &DataTree) {
        let Some(held) = self.held() else { return };
        for input in std::mem::take(&mut held.inputs) {
            self.dispatch(input, tree);
        }
    }

    /// The leader knows these sessions at other servers.
    pub(super) fn sessions_elsewhere(&mut self, sessions: &[SessionId]) {
        let is_stale = sessions.iter().any(|session| self.sessions.is_connected(*session));
        if let Some(held) = self.held() {
            held.has_stale_connection |= is_stale;
        }
    }

    /// Decides at the end of a role whether its clients stay connected.
    pub(super) fn keeps_clients_for_next_role(&mut self) -> bool {
        let may_keep = self.is_idle() && self.member().is_some_and(|it| it.may_keep_clients());
        let until_ms = self.now.monotonic_ms + KEPT_MAX_MS;
        let Some(held) = self.held() else { return false };
        let old = std::mem::take(held);
        let keeps = may_keep && old.is_handed_over && !old.has_stale_connection;
        if keeps {
            (held.inputs, held.kept_until_ms) = (old.inputs, Some(until_ms));
        }
        keeps
    }

    /// Disconnects the clients of the previous role, if they are still there.
    pub(super) fn close_kept_clients(&mut self) {
        let Some(held) = self.held().filter(|held| held.kept_until_ms.is_some()) else { return };
        *held = HeldClients::default();
        self.sessions.begin_role(self.now.monotonic_ms);
        self.emit_after_log(Output::CloseClients);
    }
}
