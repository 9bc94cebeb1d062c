//! Pauses between attempts.

use std::time::Duration;

/// A pause that doubles with each attempt, from `min` to `max`.
pub struct Backoff {
    min: Duration,
    max: Duration,
    next: Duration,
}

impl Backoff {
    pub const fn new(min: Duration, max: Duration) -> Self {
        Backoff { min, max, next: min }
    }

    pub fn next_pause(&mut self) -> Duration {
        let doubled = self.max.min(self.next * 2);
        std::mem::replace(&mut self.next, doubled)
    }

    pub fn reset(&mut self) {
        self.next = self.min;
    }
}
