//! The counters of a benchmark run.

use std::collections::BTreeMap;

use crate::workloads::Fault;
use crate::{Histogram, wire};

/// What was measured.
#[derive(Debug, Default, Clone)]
pub struct Counts {
    /// The operations that ended, failed ones included.
    pub ops: u64,
    /// Of successes.
    pub latency: Histogram,
    pub events: u64,
    /// Operations that had not ended, or begun, when the run gave up on them.
    pub unanswered: u64,
    /// By the name of the code, or by what was wrong.
    pub errors: BTreeMap<String, u64>,
    /// Connections that ended, by the system's words.
    pub lost: BTreeMap<String, u64>,
}

impl Counts {
    #[cold]
    pub fn add_fault(&mut self, fault: Fault) {
        let name = match fault {
            Fault::Refused(code) => wire::name(code),
            Fault::Wrong(what) => format!("wrong answer ({what})"),
        };
        *self.errors.entry(name).or_default() += 1;
    }

    /// Adds another worker's counts.
    pub fn merge(&mut self, other: Counts) {
        self.ops += other.ops;
        self.latency.0 += other.latency.0;
        self.events += other.events;
        self.unanswered += other.unanswered;
        for (sums, more) in [(&mut self.errors, other.errors), (&mut self.lost, other.lost)] {
            more.into_iter().for_each(|(name, count)| *sums.entry(name).or_default() += count);
        }
    }
}
