//! Counts failed attempts to follow each candidate, so that an unreachable one is not elected
//! forever.

use std::collections::{BTreeMap, BTreeSet};

use proto::ServerId;

/// The number of attempts is doubled at most this many times.
const DOUBLINGS_MAX: u32 = 5;

/// Which candidates repeatedly could not be followed.
///
/// The best server by history may be unreachable for most. Leaving it out of the local tally is
/// safe: a quorum without it holds everything that was committed.
///
/// A candidate may also need several servers whose attempts do not overlap: each gives up before
/// the next one tries. So every retry lasts longer, until the attempts overlap.
#[derive(Debug, Clone, Default)]
pub(super) struct Candidates {
    failures: BTreeMap<ServerId, Failures>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Failures {
    count: u32,
    last_ms: i64,
    /// How often the candidate was left out and tried again since there was a leader.
    returns: u32,
}

impl Failures {
    fn are_too_many(&self, max: u32) -> bool {
        self.count >= max << self.returns.min(DOUBLINGS_MAX)
    }

    /// The candidate is tried again, and for longer.
    fn retry(&mut self) {
        self.returns = self.returns.saturating_add(1);
        self.count = 0;
    }
}

impl Candidates {
    pub(super) fn failed(&mut self, now_ms: i64, leader: ServerId, attempts: u32) {
        let failures = self.failures.entry(leader).or_default();
        failures.count = failures.count.saturating_add(attempts);
        failures.last_ms = now_ms;
    }

    /// A leader is established, so earlier failures no longer count.
    pub(super) fn reset(&mut self) {
        self.failures.clear();
    }

    /// Ends the exclusion of a candidate because it blocks the election.
    pub(super) fn readmit(&mut self, candidate: ServerId) {
        if let Some(failures) = self.failures.get_mut(&candidate) {
            failures.retry();
        }
    }

    /// The candidates that failed `max` times (more after a retry), most recently less than
    /// `excluded_ms` ago.
    pub(super) fn excluded(
        &mut self,
        now_ms: i64,
        max: u32,
        excluded_ms: i64,
    ) -> BTreeSet<ServerId> {
        for failures in self.failures.values_mut() {
            if now_ms - failures.last_ms < excluded_ms {
                continue;
            }
            if failures.are_too_many(max) { failures.retry() } else { failures.count = 0 }
        }
        let too_often = self.failures.iter().filter(|(_, failures)| failures.are_too_many(max));
        too_often.map(|(server, _)| *server).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_candidate_is_tried_for_longer_each_time() {
        let (mut candidates, candidate) = (Candidates::default(), ServerId(2));
        let mut now_ms = 0;
        for attempts in [3, 6, 12] {
            for _ in 0..attempts {
                assert!(candidates.excluded(now_ms, 3, 10_000).is_empty());
                now_ms += 700;
                candidates.failed(now_ms, candidate, 1);
            }
            assert_eq!(candidates.excluded(now_ms + 9999, 3, 10_000), [candidate].into());
            now_ms += 10_000;
        }
        candidates.reset();
        candidates.failed(now_ms, candidate, 3);
        assert_eq!(candidates.excluded(now_ms, 3, 10_000), [candidate].into());
    }
}
