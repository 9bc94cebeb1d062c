//! Decides whether a learner's history may be continued by the leader's.
//!
//! Equal zxids are no proof: standalone servers and other ensembles use the same ones. So LEADERINFO
//! identifies the leader's record at the join, and a learner with another one asks for a snapshot.

use proto::{ServerId, Zxid};

use super::machine::{Learner, Phase};
use crate::Epoch;
use crate::disk::SnapshotOrigin;
use crate::history::History;
use crate::integrity::EnsembleId;
use crate::sync_plan::may_have_standalone_past;
use crate::wire::Extension;

/// What a learner has concluded from LEADERINFO.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Join {
    pub needs_snapshot: bool,
    pub origin: SnapshotOrigin,
    /// The zxid and the digest of the leader's snapshot.
    pub snapshot: Option<(Zxid, i64)>,
}

impl Learner {
    /// Decides, before LEADERINFO is handled, whether to ask for a snapshot. `prefers_snapshot`
    /// asks for one in any case.
    pub(crate) fn compare_histories(
        &mut self,
        leader: ServerId,
        extension: Option<Extension>,
        prefers_snapshot: bool,
        history: &dyn History,
    ) {
        if self.phase != Phase::Introducing {
            return;
        }
        self.join.origin.leader = Some(leader);
        let Some(theirs) = extension.and_then(|extension| extension.history) else {
            // This leader cannot be asked for a snapshot, but sends everything to an empty learner.
            self.own.take_if(|own| {
                own.current == Epoch::ZERO && may_have_standalone_past(own.last, extension)
            });
            return;
        };
        self.join.snapshot = theirs.snapshot;
        self.join.needs_snapshot = prefers_snapshot;
        if self.own.is_none() || theirs.zxid < Zxid::ZERO {
            return;
        }
        let ours = history.fingerprint(theirs.zxid);
        let has_same_record = ours.record.zip(theirs.record).map(|(ours, theirs)| ours == theirs);
        let has_same_snapshot = ours.snapshot == theirs.snapshot
            && ours.snapshot.is_some_and(|(zxid, _)| zxid == theirs.zxid);
        // A leader with another ensemble id is refused, and one ensemble uses a zxid only once.
        let has_id =
            self.extension.is_some_and(|own| EnsembleId::confirmed(own.ensemble).is_some());
        let is_common =
            has_same_record.unwrap_or(theirs.zxid == Zxid::ZERO || has_same_snapshot || has_id);
        self.join.needs_snapshot |= !is_common;
        self.join.origin.is_other_history =
            has_same_record == Some(false) || self.committed_after(theirs.zxid).is_some();
    }
}
