//! How long a follower that has done its part has been kept waiting by its leader.
//!
//! Time is counted in the intervals of a timer, as in [`crate::heartbeat`], so that a pause of this
//! server is not held against the leader.

use super::Kind;
use super::machine::{Learner, Phase};
use crate::disk::DiskCommand;
use crate::wire::FromLeader;

/// The own disk is tried once the wait for LEADERINFO has lasted the heartbeat timeout divided by this.
const DISK_TRIAL_DIVISOR: i64 = 5;

/// The wait for the leader's next step.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Wait {
    waited_ms: i64,
    last_ping_ms: i64,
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
    /// How long the leader has made no progress that this follower waits for, ms.
    pub(crate) fn waited_ms(&self) -> i64 {
        self.wait.waited_ms
    }

    /// Counts an interval that has ended.
    pub(crate) fn count_wait(&mut self, now_ms: i64, interval_ms: i64) {
        if !self.waits_for_leader(now_ms) {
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

    pub(super) fn note_progress(&mut self, now_ms: i64, packet: &FromLeader) {
        match packet {
            FromLeader::Ping { .. } => self.wait.last_ping_ms = now_ms,
            FromLeader::Commit { .. } | FromLeader::CommitAndActivate { .. } => {
                self.wait.progressed();
            }
            _ if self.serves() => {}
            _ => self.wait.progressed(),
        }
    }

    fn waits_for_leader(&self, now_ms: i64) -> bool {
        // Only an intact follower could vote for another leader.
        if self.kind != Kind::Follower || self.promise_floor.is_some() {
            return false;
        }
        match self.phase {
            Phase::Connecting | Phase::Waiting | Phase::Synchronizing | Phase::Complete => true,
            Phase::Introducing => self.wait.disk_trial != DiskTrial::Running,
            // A leader that sends no PING is busy, as with one very large transaction. Its successor
            // would have the same work, so only syncLimit applies.
            Phase::Serving => {
                self.uncommitted.front().is_some_and(|oldest| *oldest <= self.durable)
                    && now_ms - self.wait.last_ping_ms <= self.limits.tick_ms
            }
            // These phases may be waiting for the own disk.
            Phase::Promising
            | Phase::Receiving
            | Phase::CompletingHistory
            | Phase::CompletingEpoch
            | Phase::Ended => false,
        }
    }
}
