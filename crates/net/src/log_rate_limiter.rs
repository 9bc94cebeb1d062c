use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// How long nothing is said again of the same trouble with the same server.
const SILENCE: Duration = Duration::from_secs(60);
/// Nobody can fill the log, or this memory, by coming from many places.
const COMPLAINTS_MAX: usize = 1000;

/// Which troubles with other servers the log has heard of lately.
#[derive(Debug, Default)]
pub struct LogRateLimiter(Mutex<HashMap<(&'static str, String), Instant>>);

impl LogRateLimiter {
    /// Whether trouble of this kind with `whom` is to be logged.
    pub fn is_news(&self, kind: &'static str, whom: impl ToString) -> bool {
        let mut said = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if said.len() >= COMPLAINTS_MAX {
            said.retain(|_, at| at.elapsed() < SILENCE);
        }
        let key = (kind, whom.to_string());
        if said.get(&key).is_some_and(|at| at.elapsed() < SILENCE) || said.len() >= COMPLAINTS_MAX {
            return false;
        }
        said.insert(key, Instant::now());
        true
    }

    /// The trouble is over: the next is news again.
    pub fn forget(&self, kind: &'static str, whom: impl ToString) {
        let mut said = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        said.remove(&(kind, whom.to_string()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_trouble_is_news_once() {
        let complaints = LogRateLimiter::default();
        assert!(complaints.is_news("garbage", "10.0.0.1"));
        assert!(!complaints.is_news("garbage", "10.0.0.1"));
        assert!(complaints.is_news("garbage", "10.0.0.2"));
        complaints.forget("garbage", "10.0.0.1");
        assert!(complaints.is_news("garbage", "10.0.0.1"));
        let news = (0..2 * COMPLAINTS_MAX).filter(|n| complaints.is_news("garbage", n)).count();
        assert!(news < COMPLAINTS_MAX);
        assert!(!complaints.is_news("garbage", "10.0.0.3"));
    }
}
