//! Decides when a feed with `rate` skips to the present.

use std::time::{Duration, Instant};

use proto::Zxid;

pub(super) const WINDOW: Duration = Duration::from_secs(1);
/// The most transactions in a window. The core records every transaction for a feed, also those
/// outside its subtree.
const TXNS_MAX: i64 = 3000;

/// What a feed has sent and read in the current window.
pub(super) struct Rate {
    changes_max: usize,
    changes: usize,
    began: Instant,
    began_at: Zxid,
}

impl Rate {
    pub(super) fn new(changes_max: usize, position: Zxid) -> Self {
        Rate { changes_max, changes: 0, began: Instant::now(), began_at: position }
    }

    /// Counts a change, and returns whether it may be sent.
    pub(super) fn admits(&mut self) -> bool {
        self.changes += 1;
        self.changes <= self.changes_max
    }

    /// Whether the feed must skip to the present. Call it after each read.
    pub(super) fn is_exceeded(&mut self, position: Zxid) -> bool {
        let txns = i64::from(position.counter()) - i64::from(self.began_at.counter());
        let is_exceeded = self.changes > self.changes_max || txns > TXNS_MAX;
        if self.began.elapsed() >= WINDOW {
            *self = Rate::new(self.changes_max, position);
        }
        is_exceeded
    }
}
