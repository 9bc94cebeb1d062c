const PAUSE_MIN_MS: i64 = 100;
const PAUSE_MAX_MS: i64 = 10 * 60_000;
/// When nobody has asked for so long, the last repair has helped.
const CALM_MS: i64 = 60_000;

/// How often a snapshot may be taken in place of files that cannot be read.
///
/// A learner asks until it is served. A disk that spoils every file must not be filled with them.
#[derive(Debug)]
pub(crate) struct Repairs {
    next_ms: i64,
    pause_ms: i64,
}

impl Repairs {
    pub(crate) fn new() -> Self {
        Repairs { next_ms: i64::MIN, pause_ms: PAUSE_MIN_MS }
    }

    /// Whether to make one now; then the next waits twice as long.
    pub(crate) fn admit(&mut self, now_ms: i64) -> bool {
        if now_ms < self.next_ms {
            return false;
        }
        self.pause_ms = match now_ms > self.next_ms + CALM_MS {
            true => PAUSE_MIN_MS,
            false => PAUSE_MAX_MS.min(2 * self.pause_ms),
        };
        self.next_ms = now_ms + self.pause_ms;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repairs_that_do_not_help_become_rare() {
        const HOUR_MS: i64 = 3_600_000;
        let mut repairs = Repairs::new();
        let mut in_hour = |hour: i64| {
            let asked = (hour * HOUR_MS..(hour + 1) * HOUR_MS).step_by(100);
            asked.filter(|now_ms| repairs.admit(*now_ms)).count()
        };
        assert_eq!([in_hour(0), in_hour(1)], [18, 6]);
        assert_eq!(in_hour(3), 18, "an hour without trouble lies between");
    }
}
