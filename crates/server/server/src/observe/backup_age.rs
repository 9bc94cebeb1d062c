//! How old the newest moment is that a backup has stored.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::clock::wall_ms;

/// The age that was last reported, and when.
#[derive(Debug, Default)]
pub(crate) struct BackupAge(Mutex<Option<(Duration, Instant)>>);

impl BackupAge {
    /// A backup has all that this server had applied at `time_ms`, by this server's clock.
    pub(crate) fn report(&self, time_ms: i64) {
        let age = Duration::from_millis(wall_ms().saturating_sub(time_ms).max(0) as u64);
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some((age, Instant::now()));
    }

    /// `None` until a backup has reported to this process.
    pub(crate) fn get(&self) -> Option<Duration> {
        let reported = *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        reported.map(|(age, at)| age + at.elapsed())
    }
}
