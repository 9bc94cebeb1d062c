//! The last, smallest and largest size of replies and of proposals.

use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

/// Sizes of messages, of replies and events for example; -1 before the first (`BufferStats`).
#[derive(Debug)]
pub(crate) struct BufferStats {
    last: AtomicI64,
    min: AtomicI64,
    max: AtomicI64,
}

/// The last, smallest and largest size of a kind of message, in bytes; -1 before the first.
#[derive(Debug, Clone, Copy)]
pub struct Sizes {
    pub last: i64,
    pub min: i64,
    pub max: i64,
}

impl BufferStats {
    pub(crate) fn new() -> Self {
        BufferStats {
            last: AtomicI64::new(-1),
            min: AtomicI64::new(i64::MAX),
            max: AtomicI64::new(-1),
        }
    }

    /// Records the last, minimum and maximum size of a batch, in bytes.
    pub(crate) fn add(&self, last: i64, min: i64, max: i64) {
        self.last.store(last, Relaxed);
        self.min.fetch_min(min, Relaxed);
        self.max.fetch_max(max, Relaxed);
    }

    pub(crate) fn reset(&self) {
        self.last.store(-1, Relaxed);
        self.min.store(i64::MAX, Relaxed);
        self.max.store(-1, Relaxed);
    }

    pub(crate) fn sizes(&self) -> Sizes {
        Sizes { last: self.last(), min: self.min(), max: self.max() }
    }

    pub(crate) fn last(&self) -> i64 {
        self.last.load(Relaxed)
    }

    pub(crate) fn min(&self) -> i64 {
        Some(self.min.load(Relaxed)).filter(|min| *min != i64::MAX).unwrap_or(-1)
    }

    pub(crate) fn max(&self) -> i64 {
        self.max.load(Relaxed)
    }
}
