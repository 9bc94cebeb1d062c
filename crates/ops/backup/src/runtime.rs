//! The commands are sequential programs. Their connections are served by one background thread, so
//! that a session lives on while a tree is rebuilt or the user is asked.

use std::io::{self, Write};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use std::{future, process, thread};

use tokio::runtime::{Builder, Handle};

/// How long a command may take to finish after a signal.
const STOP_TIMEOUT: Duration = Duration::from_secs(8);

const STOP_CHECK_INTERVAL: Duration = Duration::from_millis(50);

static IS_STOPPING: AtomicBool = AtomicBool::new(false);

static RUNTIME: LazyLock<Handle> = LazyLock::new(|| {
    let runtime = Builder::new_current_thread().enable_all().build();
    let runtime = runtime.expect("a new process has the file descriptors for a runtime");
    let handle = runtime.handle().clone();
    thread::spawn(move || runtime.block_on(future::pending::<()>()));
    handle
});

pub(crate) fn block_on<T>(work: impl Future<Output = T>) -> T {
    RUNTIME.block_on(work)
}

/// From now on SIGINT and SIGTERM set [`is_stopping`].
pub(crate) fn catch_signals() {
    RUNTIME.spawn(async {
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
