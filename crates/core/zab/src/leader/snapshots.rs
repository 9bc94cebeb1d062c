//! When a leader sends a snapshot. A learner that takes one can no longer tell that the leader's
//! tree is wrong, whereas one that replays the log can.

use proto::Zxid;

use super::LearnerId;
use super::machine::Leader;
use super::peer::{Peer, Stage};
use crate::sync_plan::{SnapshotUse, may_have_standalone_past};

impl Leader {
    /// Sets whether this server's tree is in doubt.
    pub(crate) fn set_disputed(&mut self, is_disputed: bool) {
        self.is_disputed = is_disputed;
    }

    /// Whether this learner was sent a snapshot, and has not acknowledged it.
    pub fn is_sending_snapshot(&self, learner: LearnerId) -> bool {
        let stage = self.peers.get(&learner).map(|peer| peer.stage);
        matches!(stage, Some(Stage::Synchronizing { by_snapshot: true, .. }))
    }

    /// When a learner that ends at `last` gets a snapshot.
    pub(super) fn snapshot_use(&self, peer: &Peer, last: Zxid) -> SnapshotUse {
        let extension = peer.identity.and_then(|identity| identity.extension);
        if peer.needs_snapshot || may_have_standalone_past(last, extension) {
            SnapshotUse::Always
        } else if self.is_disputed {
            SnapshotUse::LastResort
        } else if self.limits.force_snapshot {
            SnapshotUse::Always
        } else {
            SnapshotUse::IfCheaper
        }
    }
}
