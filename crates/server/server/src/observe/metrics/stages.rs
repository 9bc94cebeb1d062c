//! Divides the time of a request into stages.
//!
//! The core and the log thread read no clock for a single request. They note when each batch passes,
//! and the I/O thread looks the request up by its arrival and its zxid.

use std::collections::VecDeque;

use admin_types::slow::Stages;
use proto::{OpCode, Zxid};

/// How many batches are remembered. No more are in flight under the default limit of outstanding
/// requests.
const BATCHES_MAX: usize = 4096;
/// Most lookups end among this many of the newest batches.
const NEWEST: usize = 8;

/// What a request spends its time on, in the order of [`Stages::NAMES`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
    Queue,
    Limit,
    Leader,
    LogSync,
    Quorum,
    Apply,
    Send,
}

/// The time of a request so far. Moments are on the monotonic clock.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StageTimes {
    arrived_us: i64,
    upto_us: i64,
    stages_us: [i64; Stages::NAMES.len()],
}

impl StageTimes {
    pub(crate) fn new(arrived_us: i64) -> Self {
        StageTimes { arrived_us, upto_us: arrived_us, stages_us: Default::default() }
    }

    /// The time from the last stage's end until `end_us`, if any, went to this one.
    pub(crate) fn pass(&mut self, stage: Stage, end_us: i64) {
        let took_us = (end_us - self.upto_us).max(0);
        self.stages_us[stage as usize] += took_us;
        self.upto_us += took_us;
    }

    pub(crate) fn arrived_us(&self) -> i64 {
        self.arrived_us
    }

    pub(crate) fn total_us(&self) -> i64 {
        self.upto_us - self.arrived_us
    }

    pub(crate) fn stages_us(&self) -> [i64; Stages::NAMES.len()] {
        self.stages_us
    }
}

/// The round of the core that has made some replies.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CoreRound {
    pub(crate) began_us: i64,
    pub(crate) replied_us: i64,
}

/// When the latest batches passed one point.
#[derive(Debug, Default)]
pub(super) struct BatchTimes(VecDeque<(i64, i64)>);

impl BatchTimes {
    /// Everything up to `key` has passed.
    pub(super) fn note(&mut self, key: i64, now_us: i64) {
        if self.0.back().is_none_or(|(last, _)| *last < key) {
            if self.0.len() == BATCHES_MAX {
                self.0.pop_front();
            }
            self.0.push_back((key, now_us));
        }
    }

    /// When `key` passed this point; `None` if it has not passed, or that is forgotten.
    fn passed_us(&self, key: i64) -> Option<i64> {
        let at = match self.0.iter().rev().take(NEWEST).position(|(upto, _)| *upto < key) {
            Some(later) => self.0.len() - later,
            None => self.0.partition_point(|(upto, _)| *upto < key),
        };
        self.0.get(at).filter(|_| at > 0 || self.0.len() < BATCHES_MAX).map(|(_, at_us)| *at_us)
    }
}

/// The points of the write path.
#[derive(Debug, Default)]
pub(super) struct WritePath {
    /// The core takes requests; by the time at which an I/O thread admitted them.
    pub(super) taken: BatchTimes,
    /// Their transactions were made here, or have come from the leader; by zxid.
    pub(super) proposed: BatchTimes,
    pub(super) logged: BatchTimes,
}

impl WritePath {
    /// Adds the stages from the admission of a request to its reply, which has `zxid`.
    pub(super) fn add_stages(
        &self,
        times: &mut StageTimes,
        (op, zxid): (OpCode, Zxid),
        round: CoreRound,
        is_member: bool,
    ) {
        let taken_us = self.taken.passed_us(times.upto_us).filter(|us| *us <= round.replied_us);
        times.pass(Stage::Queue, taken_us.unwrap_or(0));
        // A write that was refused here has the zxid of an earlier one.
        let proposed_us =
            self.proposed.passed_us(zxid.0).filter(|us| op.is_write() && *us >= times.upto_us);
        match proposed_us {
            _ if op == OpCode::Sync && is_member => times.pass(Stage::Leader, round.began_us),
            Some(proposed_us) => {
                times.pass(Stage::Leader, proposed_us);
                // A quorum of others may commit it before this server's disk has it.
                let logged_us = self.logged.passed_us(zxid.0).filter(|us| *us <= round.began_us);
                times.pass(Stage::LogSync, logged_us.unwrap_or(0));
                times.pass(if is_member { Stage::Quorum } else { Stage::Queue }, round.began_us);
            }
            None => times.pass(Stage::Queue, round.began_us),
        }
        times.pass(Stage::Apply, round.replied_us);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Of a request that was admitted at 10, and whose transaction is the fifth of many.
    fn stages(op: OpCode, proposed_us: i64, logged_us: i64) -> [i64; 7] {
        let mut path = WritePath::default();
        path.taken.note(10, 12);
        for zxid in 1..30 {
            path.proposed.note(zxid, proposed_us + zxid - 5);
            path.logged.note(zxid, logged_us + zxid - 5);
        }
        let mut times = StageTimes::new(10);
        let round = CoreRound { began_us: 1000, replied_us: 1003 };
        path.add_stages(&mut times, (op, Zxid(5)), round, true);
        assert_eq!(times.total_us(), 993);
        times.stages_us()
    }

    #[test]
    fn the_time_goes_to_what_the_request_waited_for() {
        assert_eq!(stages(OpCode::SetData, 912, 950), [2, 0, 900, 38, 50, 3, 0]);
        assert_eq!(stages(OpCode::SetData, 20, 990), [2, 0, 8, 970, 10, 3, 0]);
        assert_eq!(stages(OpCode::SetData, 20, 5000), [2, 0, 8, 0, 980, 3, 0]);
        assert_eq!(stages(OpCode::Sync, 5, 6), [2, 0, 988, 0, 0, 3, 0]);
        assert_eq!(stages(OpCode::GetData, 20, 990), [990, 0, 0, 0, 0, 3, 0]);
    }
}
