//! Ends `oxkeeper backup --follow` on a signal.

use std::io::{self, Write};
use std::process;
use std::time::Duration;

/// How long a command may take to finish after a signal.
const STOP_TIMEOUT: Duration = Duration::from_secs(8);

/// From now on SIGINT and SIGTERM ask the backup to stop.
pub(super) fn catch_signals() {
    ops::runtime::spawn(async {
        tokio::select! {
            Ok(()) = tokio::signal::ctrl_c() => {}
            Some(()) = terminated() => {}
            else => return,
        }
        backup::request_stop();
        tokio::time::sleep(STOP_TIMEOUT).await;
        let _ =
            writeln!(io::stderr(), "oxkeeper backup: stopped before the last write was complete");
        process::exit(1);
    });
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
