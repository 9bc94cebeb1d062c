//! How long a follower that has done its part has been kept waiting by its leader.
//!
//! Time is counted in intervals, as in [`crate::heartbeat`], so that a pause is not held against the
//! leader. Before UPTODATE they are this server's. Afterwards they are the leader's heartbeats that
//! report an acknowledged proposal as uncommitted: an ACK or a COMMIT may be long on its way.

use super::Kind;
use super::machine::{Learner, Phase};
use crate::disk::DiskCommand;
use crate::heartbeat::BEATS_PER_TIMEOUT;
use crate::wire::FromLeader;

/// The own disk is tried once the wait for LEADERINFO has lasted the heartbeat timeout divided by this.
const DISK_TRIAL_DIVISOR: i64 = 5;

/// The wait for the leader's next step.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Wait {
    waited_ms: i64,
    last_heartbeat_ms: i64,
    disk_trial: DiskTrial,
}

/// A new leader first writes its epoch. That it takes long is its own fault only if the same write
/// is quick here.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum DiskTrial {
    #[default]
    NotBegun,
    Running,
    Passed,
}

impl Wait {
    pub(super) fn progressed(&mut self) {
        self.waited_ms = 0;
    }

    pub(super) fn disk_trial_passed(&mut self) {
        self.disk_trial = DiskTrial::Passed;
    }
}

impl Learner {
    /// Whether the leader has made no progress for too long. Where a short `initLimit` ends each attempt
    /// to join, a follower begins to complain after a third of it. So it complains for most of each
    /// attempt, and the complaints of two followers overlap.
    pub(crate) fn has_waited_in_vain(&self) -> bool {
        let patience_ms = self.limits.patience_ms();
        let limit_ms =
            if self.serves() { patience_ms } else { patience_ms.min(self.limits.init_ms() / 3) };
        self.limits.detects_stalls() && self.wait.waited_ms >= limit_ms.max(1)
    }

    /// Counts an interval of this server's timer.
    pub(crate) fn count_wait(&mut self, interval_ms: i64) {
        if matches!(self.phase, Phase::Serving | Phase::Ended) {
            return;
        }
        if !self.waits_for_synchronization() {
            return self.wait.progressed();
        }
        self.wait.waited_ms += interval_ms;
        if self.phase == Phase::Introducing
            && self.wait.disk_trial == DiskTrial::NotBegun
            && self.wait.waited_ms >= self.limits.heartbeat_timeout_ms / DISK_TRIAL_DIVISOR
        {
            self.wait.disk_trial = DiskTrial::Running;
            self.submit_to_disk(DiskCommand::Trial);
        }
    }

    /// Counts a heartbeat of the leader. Several that arrive at once count as one.
    pub(super) fn count_commit_wait(&mut self, now_ms: i64, is_uncommitted: bool) {
        let since_ms = now_ms - std::mem::replace(&mut self.wait.last_heartbeat_ms, now_ms);
        if is_uncommitted {
            self.wait.waited_ms +=
                since_ms.min(self.limits.heartbeat_timeout_ms / BEATS_PER_TIMEOUT);
        } else if self.serves() {
            self.wait.progressed();
        }
    }

    pub(super) fn note_progress(&mut self, packet: &FromLeader) {
        match packet {
            FromLeader::Commit { .. } | FromLeader::CommitAndActivate { .. } => {
                self.wait.progressed();
            }
            FromLeader::Ping { .. } => {}
            _ if self.serves() => {}
            _ => self.wait.progressed(),
        }
    }

    fn waits_for_synchronization(&self) -> bool {
        // Only an intact follower could vote for another leader.
        if self.kind != Kind::Follower || self.promise_floor.is_some() {
            return false;
        }
        match self.phase {
            Phase::Connecting | Phase::Waiting | Phase::Synchronizing | Phase::Complete => true,
            Phase::Introducing => self.wait.disk_trial != DiskTrial::Running,
            // These phases may be waiting for the own disk.
            Phase::Promising
            | Phase::Receiving
            | Phase::CompletingHistory
            | Phase::CompletingEpoch => false,
            Phase::Serving | Phase::Ended => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use proto::{ServerId, Zxid};

    use super::*;
    use crate::disk::Durable;
    use crate::history::Position;
    use crate::learner::Input;
    use crate::wire::ProposedTxn;
    use crate::{Epoch, Limits};

    #[test]
    fn a_commit_is_awaited_only_while_the_leader_has_the_ack() {
        let limits = Limits { heartbeat_timeout_ms: 1400, ..Limits::default() };
        let own = Some(Position::default());
        let mut learner = Learner::new(0, ServerId(1), Kind::Follower, limits, 0, Epoch::ZERO, own);
        learner.phase = Phase::Serving;
        let zxid = Zxid::new(1, 1);
        let txn = ProposedTxn { zxid, record: vec![0].into() };
        learner.handle(0, Input::Packet(FromLeader::Proposal(txn)));
        learner.handle(0, Input::Durable(Durable::Log { upto: zxid }));
        for now_ms in [140, 280] {
            learner.handle(now_ms, Input::Packet(FromLeader::Ping { zxid }));
            learner.count_wait(140);
        }
        assert_eq!(learner.wait.waited_ms, 0);
        for now_ms in [420, 5000, 5000] {
            learner.handle(now_ms, Input::Packet(FromLeader::Uncommitted));
        }
        assert_eq!(learner.wait.waited_ms, 280);
        learner.handle(5000, Input::Packet(FromLeader::Commit { zxid }));
        assert_eq!(learner.wait.waited_ms, 0);
    }
}
