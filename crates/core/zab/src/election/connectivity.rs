//! Tracks which voters reach a quorum. A server that does not cannot lead, however good its history
//! is: if it were elected through others that pass its vote on, every attempt would run into a
//! timeout.

use std::collections::BTreeSet;

use proto::ServerId;

use membership::quorum::Quorums;

#[derive(Debug, Clone, Default)]
pub(super) struct Connectivity {
    /// The servers heard from since the last role ended.
    heard: BTreeSet<ServerId>,
    /// Voters that report that they reach no quorum, including this server.
    isolated: BTreeSet<ServerId>,
}

impl Connectivity {
    pub(super) fn isolated(&self) -> &BTreeSet<ServerId> {
        &self.isolated
    }

    pub(super) fn heard(&mut self, server: ServerId) {
        self.heard.insert(server);
    }

    pub(super) fn lost(&mut self, server: ServerId) {
        self.heard.remove(&server);
    }

    /// Records whether `server` reaches no quorum. Returns whether that has changed.
    pub(super) fn set_isolated(&mut self, server: ServerId, is_isolated: bool) -> bool {
        if is_isolated { self.isolated.insert(server) } else { self.isolated.remove(&server) }
    }

    pub(super) fn reaches_quorum(&self, me: ServerId, quorums: &Quorums) -> bool {
        quorums.is_quorum(|server| server == me || self.heard.contains(&server))
    }

    pub(super) fn role_ended(&mut self) {
        self.heard.clear();
    }

    /// Forgets who is isolated, because a server that has found a leader does not report the end of
    /// its isolation.
    pub(super) fn established(&mut self) {
        self.isolated.clear();
    }
}
