//! The faults that commands set and the proxy applies.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The faults that are currently injected.
#[derive(Debug, Default)]
pub(super) struct Faults(Mutex<Plan>);

#[derive(Debug, Default)]
pub(super) struct Plan {
    /// New connections are closed.
    pub(super) rejects_connections: bool,
    /// How long each request waits first.
    pub(super) delay: Duration,
    /// How many of the next requests fail; negative for all.
    pub(super) to_fail: i64,
    /// How many of the next replies and events are dropped; negative for all.
    pub(super) to_drop: i64,
}

impl Faults {
    pub(super) fn plan(&self) -> MutexGuard<'_, Plan> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn fails_next(&self) -> bool {
        take(&mut self.plan().to_fail)
    }

    pub(super) fn drops_next(&self) -> bool {
        take(&mut self.plan().to_drop)
    }
}

fn take(left: &mut i64) -> bool {
    let is_hit = *left != 0;
    *left -= i64::from(*left > 0);
    is_hit
}
