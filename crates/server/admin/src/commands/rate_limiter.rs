//! Limits how often the commands `snapshot` and `restore` run.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Allows one call per interval (`RateLimiter`).
#[derive(Debug)]
pub(crate) struct RateLimiter {
    interval: Duration,
    last: Mutex<Option<Instant>>,
}

impl RateLimiter {
    pub(crate) fn new(interval: Duration) -> Self {
        RateLimiter { interval, last: Mutex::default() }
    }

    pub(super) fn allows(&self) -> bool {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        if last.is_some_and(|last| last.elapsed() < self.interval) {
            return false;
        }
        *last = Some(Instant::now());
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_call_an_interval() {
        let hourly = RateLimiter::new(Duration::from_secs(3600));
        assert!(hourly.allows());
        assert!(!hourly.allows());
        let unlimited = RateLimiter::new(Duration::ZERO);
        assert!(unlimited.allows() && unlimited.allows());
    }
}
