//! Rate limiting of repeated log messages.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// How long a repeated message is suppressed.
const INTERVAL: Duration = Duration::from_secs(60);
/// Bounds the log and this table when messages come from many sources.
const ENTRIES_MAX: usize = 1000;

/// Suppresses repeated log messages, by kind and peer.
#[derive(Debug, Default)]
pub struct LogRateLimiter(Mutex<HashMap<(&'static str, String), Instant>>);

impl LogRateLimiter {
    /// Whether to log a message of this kind about `peer` now.
    pub fn should_log(&self, kind: &'static str, peer: impl ToString) -> bool {
        let mut logged = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if logged.len() >= ENTRIES_MAX {
            logged.retain(|_, at| at.elapsed() < INTERVAL);
        }
        let key = (kind, peer.to_string());
        if logged.get(&key).is_some_and(|at| at.elapsed() < INTERVAL) || logged.len() >= ENTRIES_MAX
        {
            return false;
        }
        logged.insert(key, Instant::now());
        true
    }

    /// Resets the limit, so that the next such message is logged.
    pub fn forget(&self, kind: &'static str, peer: impl ToString) {
        let mut logged = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        logged.remove(&(kind, peer.to_string()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_message_is_logged_once() {
        let limiter = LogRateLimiter::default();
        assert!(limiter.should_log("garbage", "10.0.0.1"));
        assert!(!limiter.should_log("garbage", "10.0.0.1"));
        assert!(limiter.should_log("garbage", "10.0.0.2"));
        limiter.forget("garbage", "10.0.0.1");
        assert!(limiter.should_log("garbage", "10.0.0.1"));
        let logged = (0..2 * ENTRIES_MAX).filter(|n| limiter.should_log("garbage", n)).count();
        assert!(logged < ENTRIES_MAX);
        assert!(!limiter.should_log("garbage", "10.0.0.3"));
    }
}
