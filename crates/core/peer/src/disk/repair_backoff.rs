//! Limits how often a snapshot replaces files that a learner could not be sent.

const BACKOFF_MIN_MS: i64 = 100;
const BACKOFF_MAX_MS: i64 = 10 * 60_000;
/// The backoff is reset after this long without a request.
const RESET_AFTER_MS: i64 = 60_000;

/// How often a snapshot may be taken in place of files that cannot be read.
///
/// A learner retries until it is served. A disk that corrupts every file must not fill up with
/// snapshots.
#[derive(Debug)]
pub(crate) struct RepairBackoff {
    next_ms: i64,
    backoff_ms: i64,
}

impl RepairBackoff {
    pub(crate) fn new() -> Self {
        RepairBackoff { next_ms: i64::MIN, backoff_ms: BACKOFF_MIN_MS }
    }

    /// Whether to take a snapshot now. If so, the next one has to wait twice as long.
    pub(crate) fn admit(&mut self, now_ms: i64) -> bool {
        if now_ms < self.next_ms {
            return false;
        }
        self.backoff_ms = if now_ms > self.next_ms + RESET_AFTER_MS {
            BACKOFF_MIN_MS
        } else {
            BACKOFF_MAX_MS.min(2 * self.backoff_ms)
        };
        self.next_ms = now_ms + self.backoff_ms;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repairs_that_do_not_help_become_rare() {
        const HOUR_MS: i64 = 3_600_000;
        let mut repair_backoff = RepairBackoff::new();
        let mut in_hour = |hour: i64| {
            let asked = (hour * HOUR_MS..(hour + 1) * HOUR_MS).step_by(100);
            asked.filter(|now_ms| repair_backoff.admit(*now_ms)).count()
        };
        assert_eq!([in_hour(0), in_hour(1)], [18, 6]);
        assert_eq!(in_hour(3), 18, "an hour without trouble lies between");
    }
}
