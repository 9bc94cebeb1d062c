//! When a leader sends a snapshot. A learner that takes one can no longer tell that the leader's
//! tree is wrong, whereas one that replays the log can.

use std::collections::BTreeSet;

use proto::{ServerId, Zxid};

use super::LearnerId;
use super::machine::Leader;
use super::peer::{Peer, Stage};
use crate::history::History;
use crate::sync_plan::{SnapshotUse, SyncPlan, may_have_standalone_past};

/// What speaks against copying the leader's tree.
#[derive(Debug, Clone, Default)]
pub(crate) struct Doubts {
    /// Whether a voter has another digest, and no quorum has decided between them.
    pub is_disputed: bool,
    /// The voters whose tree is an unconfirmed copy.
    pub copies: BTreeSet<ServerId>,
}

impl Leader {
    pub(crate) fn set_doubts(&mut self, doubts: Doubts) {
        self.unreported_copies.retain(|voter| !doubts.copies.contains(voter));
        self.doubts = doubts;
    }

    /// Whether this learner was sent a snapshot, and has not acknowledged it.
    pub fn is_sending_snapshot(&self, learner: LearnerId) -> bool {
        let stage = self.peers.get(&learner).map(|peer| peer.stage);
        matches!(stage, Some(Stage::Synchronizing { by_snapshot: true, .. }))
    }

    /// The plan for a learner that ends at `last`; `None` if it would copy a disputed tree.
    pub(super) fn plan(&self, peer: &Peer, last: Zxid, history: &dyn History) -> Option<SyncPlan> {
        let plan = SyncPlan::choose(last, self.committed, history, self.snapshot_use(peer, last));
        if plan.copies_tree() && self.doubts.is_disputed { None } else { Some(plan) }
    }

    fn snapshot_use(&self, peer: &Peer, last: Zxid) -> SnapshotUse {
        let extension = peer.identity.and_then(|identity| identity.extension);
        if peer.needs_snapshot || may_have_standalone_past(last, extension) {
            SnapshotUse::Always
        } else if self.doubts.is_disputed {
            SnapshotUse::LastResort
        } else if self.limits.force_snapshot && !self.is_needed_as_witness(peer, last) {
            SnapshotUse::Always
        } else if self.is_checked_by_quorum() {
            SnapshotUse::IfCheaper
        } else {
            SnapshotUse::IfMuchCheaper
        }
    }

    /// Whether this learner, which ends at `last`, has a tree that still has to check the leader's.
    fn is_needed_as_witness(&self, peer: &Peer, last: Zxid) -> bool {
        self.limits.spare_witnesses
            && last > Zxid::ZERO
            && self.is_witness(peer)
            && !self.is_checked_by_quorum()
    }

    /// Whether a quorum of independent trees checks this one. A follower that serves compares the
    /// digest of every transaction with its own tree.
    fn is_checked_by_quorum(&self) -> bool {
        let is_fresh_copy = |voter| self.unreported_copies.contains(&voter);
        !self.doubts.copies.contains(&self.me)
            && self.is_quorum_with_me(|_, peer| {
                peer.stage == Stage::Serving
                    && self.is_witness(peer)
                    && !peer.counted_as().is_some_and(is_fresh_copy)
            })
    }

    /// Whether this learner is an Oxkeeper voter that has reported no unconfirmed copy.
    fn is_witness(&self, peer: &Peer) -> bool {
        peer.identity.is_some_and(|identity| identity.extension.is_some())
            && peer.counted_as().is_some_and(|voter| !self.doubts.copies.contains(&voter))
    }
}
