//! The request to end a running backup after its current write.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

const STOP_CHECK_INTERVAL: Duration = Duration::from_millis(50);

static IS_STOPPING: AtomicBool = AtomicBool::new(false);

/// Makes the backup of this process write what it has received, and return.
pub fn request_stop() {
    IS_STOPPING.store(true, Ordering::Relaxed);
}

pub(crate) fn is_stopping() -> bool {
    IS_STOPPING.load(Ordering::Relaxed)
}

/// Sleeps, but wakes early after [`request_stop`].
pub(crate) fn sleep(duration: Duration) {
    let began = Instant::now();
    while began.elapsed() < duration && !is_stopping() {
        thread::sleep(STOP_CHECK_INTERVAL);
    }
}
