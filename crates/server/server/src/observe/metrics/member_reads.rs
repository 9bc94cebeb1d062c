//! The metrics that only the members of an ensemble have for reads (`CommitProcessor`).

use super::summary::share;
use super::{Advanced, Basic, Metrics, Runs};

/// The reads of some rounds of an I/O thread.
#[derive(Debug, Default)]
pub(crate) struct MemberReads {
    /// How long each read has waited for a write of its connection.
    waited_ms: Runs,
    /// The reads of the present round that have waited.
    waited_in_round: usize,
    /// For each round, how many reads were answered at once, and how many after a wait.
    at_once: Runs,
    after_wait: Runs,
    /// Each read's share of its round.
    took_ms: Runs,
}

impl MemberReads {
    /// A read has followed a write of its connection.
    pub(crate) fn waited(&mut self, waited_ms: i64) {
        self.waited_ms.add(waited_ms, 1);
        self.waited_in_round += 1;
    }

    /// A round has answered `count` reads, including those that have waited.
    pub(crate) fn end_round(&mut self, count: usize, took_ms: i64) {
        let waited = std::mem::take(&mut self.waited_in_round);
        let at_once = count.saturating_sub(waited);
        self.waited_ms.add(0, at_once);
        self.at_once.add(at_once as i64, usize::from(at_once > 0));
        self.after_wait.add(waited as i64, usize::from(waited > 0));
        self.took_ms.add(share(took_ms, count), count);
    }

    /// Moves the finished rounds of `later` here.
    pub(crate) fn append(&mut self, later: &mut MemberReads) {
        later.waited_in_round = 0;
        self.waited_ms.append(&mut later.waited_ms);
        self.at_once.append(&mut later.at_once);
        self.after_wait.append(&mut later.after_wait);
        self.took_ms.append(&mut later.took_ms);
    }

    pub(crate) fn runs(&self) -> usize {
        self.waited_ms.len() + self.at_once.len() + self.after_wait.len() + self.took_ms.len()
    }
}

impl Metrics {
    pub(crate) fn member_read(&self, reads: &MemberReads) {
        // A standalone server ends no rounds.
        if !reads.took_ms.is_empty() {
            self.basic(Basic::ReadCommitProcIssued).add_runs(&reads.at_once);
            self.basic(Basic::ReadsIssuedFromSessionQueue).add_runs(&reads.after_wait);
            self.advanced(Advanced::ReadCommitprocTimeMs).add_runs(&reads.waited_ms);
            self.advanced(Advanced::ReadFinalProcTimeMs).add_runs(&reads.took_ms);
        }
    }
}
