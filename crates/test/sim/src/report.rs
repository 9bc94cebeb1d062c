use std::fmt;

use crate::Knobs;

/// The result of a run.
#[derive(Debug, Clone)]
pub struct Report {
    /// The seed.
    pub seed: u64,
    /// The parameters of the run.
    pub knobs: Knobs,
    /// A hash of everything that happened.
    pub trace_hash: u64,
    /// How many things happened.
    pub events: u64,
    /// How many transactions were committed.
    pub committed: usize,
    /// How many requests of clients were answered.
    pub answers: usize,
    /// How many epochs were established.
    pub epochs: usize,
    /// How many faults there were to choose from; see [`crate::shrink()`].
    pub faults: u32,
    /// How many servers were crashed.
    pub crashes: u64,
    /// Connections that were kept through an election.
    pub kept: usize,
    /// How often learners were synchronized by DIFF, TRUNC and SNAP.
    pub syncs: [u64; 3],
    /// The first rule that was broken.
    pub violation: Option<Violation>,
    /// What happened, line by line, in a replay.
    pub trace: Vec<String>,
}

/// A rule that was broken; `docs/development/simulator.md` lists the rules.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// The rule.
    pub rule: &'static str,
    /// When, ms of simulated time.
    pub at_ms: i64,
    /// What was seen.
    pub what: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} broken at {} ms: {}", self.rule, self.at_ms, self.what)
    }
}
