//! The runtime of a command.

use std::time::Duration;

use ops::Failure;

/// Lets files that are being written be completed, without waiting long for a stuck name lookup.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

/// Runs `work` on a runtime of its own, on this thread.
pub fn block_on<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    ops::runtime::run(SHUTDOWN_TIMEOUT, work)
        .map_err(|error| Failure::new(format!("cannot start the I/O runtime: {error}")))?
}
