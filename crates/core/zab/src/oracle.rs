//! The oracle of a two-voter ensemble: it may let one voter decide while the other is down.
//!
//! The oracle is external and trusted: it must never grant both voters, nor one that lacks what the
//! other committed alone. There are two precautions here: a reachable voter is always asked, and a
//! grant expires.
//!
//! Source: `QuorumOracleMaj`.

/// How long the other voter is waited for before the oracle counts, ms.
const FAILOVER_DELAY_MS: i64 = 1000;

/// How long the oracle may take to notice that the other voter has gone, ms.
const DETECTION_TIMEOUT_MS: i64 = 3000;

/// What this server knows of the oracle and of the other voter.
#[derive(Debug, Clone, Default)]
pub(crate) struct Oracle {
    /// Until when this server may decide alone; `None` until an oracle has answered.
    until_ms: Option<i64>,
    /// When the other voter was last seen, or when this server began to wait for it.
    other_voter_seen_ms: i64,
}

impl Oracle {
    /// Records a grant of the oracle.
    pub(crate) fn set_grant(&mut self, until_ms: i64) {
        self.until_ms = Some(until_ms);
    }

    /// The other voter was seen, or the wait for it begins.
    pub(crate) fn saw_other_voter(&mut self, now_ms: i64) {
        self.other_voter_seen_ms = now_ms;
    }

    /// Whether there is an oracle.
    pub(crate) fn is_configured(&self) -> bool {
        self.until_ms.is_some()
    }

    /// Whether this server may go on alone.
    pub(crate) fn grants(&self, now_ms: i64) -> bool {
        self.until_ms.is_some_and(|until_ms| now_ms < until_ms)
    }

    /// Whether this server may begin to decide alone.
    pub(crate) fn grants_failover(&self, now_ms: i64) -> bool {
        self.grants(now_ms) && now_ms - self.other_voter_seen_ms >= FAILOVER_DELAY_MS
    }

    /// Whether the other voter went so short a time ago that the oracle may not have noticed.
    pub(crate) fn is_within_detection_time(&self, now_ms: i64) -> bool {
        self.is_configured() && now_ms - self.other_voter_seen_ms <= DETECTION_TIMEOUT_MS
    }
}
