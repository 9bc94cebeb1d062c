//! Decides when a feed with `rate` skips to the present.

use std::time::{Duration, Instant};

pub(super) const WINDOW: Duration = Duration::from_secs(1);

/// What a feed has sent in the current window.
pub(super) struct Rate {
    changes_max: usize,
    changes: usize,
    began: Instant,
}

impl Rate {
    pub(super) fn new(changes_max: usize) -> Self {
        Rate { changes_max, changes: 0, began: Instant::now() }
    }

    /// Counts a change, and returns whether it may be sent.
    pub(super) fn admits(&mut self) -> bool {
        self.changes += 1;
        self.changes <= self.changes_max
    }

    /// Whether the feed must skip to the present. Call it after each read.
    pub(super) fn is_exceeded(&mut self) -> bool {
        let is_exceeded = self.changes > self.changes_max;
        if self.began.elapsed() >= WINDOW {
            *self = Rate::new(self.changes_max);
        }
        is_exceeded
    }
}
