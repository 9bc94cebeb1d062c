//! The runtime of a command.

use std::time::Duration;

use ops::Failure;

/// Lets files that are being written be completed, without waiting long for a stuck name lookup.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

/// Runs `work` on a runtime of its own, on this thread.
pub fn block_on<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime =
        runtime.map_err(|error| Failure::new(format!("cannot start the I/O runtime: {error}")))?;
    let result = runtime.block_on(work);
    runtime.shutdown_timeout(SHUTDOWN_TIMEOUT);
    result
}
