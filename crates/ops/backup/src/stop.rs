//! The request to end a running backup after its current write.

use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use std::{process, thread};

/// How long a command may take to finish after a signal.
const STOP_TIMEOUT: Duration = Duration::from_secs(8);

const STOP_CHECK_INTERVAL: Duration = Duration::from_millis(50);

static IS_STOPPING: AtomicBool = AtomicBool::new(false);

/// From now on SIGINT and SIGTERM set [`is_stopping`].
pub(crate) fn catch_signals() {
    ops::runtime::spawn(async {
        tokio::select! {
            Ok(()) = tokio::signal::ctrl_c() => {}
            Some(()) = terminated() => {}
            else => return,
        }
        IS_STOPPING.store(true, Ordering::Relaxed);
        tokio::time::sleep(STOP_TIMEOUT).await;
        let _ =
            writeln!(io::stderr(), "oxkeeper backup: stopped before the last write was complete");
        process::exit(1);
    });
}

pub(crate) fn is_stopping() -> bool {
    IS_STOPPING.load(Ordering::Relaxed)
}

/// Ends early after a signal.
pub(crate) fn sleep(duration: Duration) {
    let began = Instant::now();
    while began.elapsed() < duration && !is_stopping() {
        thread::sleep(STOP_CHECK_INTERVAL);
    }
}

#[cfg(unix)]
async fn terminated() -> Option<()> {
    use tokio::signal::unix::{SignalKind, signal};
    signal(SignalKind::terminate()).ok()?.recv().await
}

#[cfg(not(unix))]
async fn terminated() -> Option<()> {
    None
}
