//! The I/O runtimes on which sequential code runs futures.

use std::sync::LazyLock;
use std::time::Duration;
use std::{future, io, thread};

use tokio::runtime::{Builder, Handle, Runtime};

static BACKGROUND: LazyLock<Handle> = LazyLock::new(|| {
    let runtime = single_threaded().expect("a new process has the file descriptors for a runtime");
    let handle = runtime.handle().clone();
    thread::spawn(move || runtime.block_on(future::pending::<()>()));
    handle
});

/// Runs `work` on this thread, on a runtime that ends with it. Blocking tasks that are left, such as
/// a stuck name lookup, are awaited for at most `shutdown_timeout`.
pub fn run<T>(shutdown_timeout: Duration, work: impl Future<Output = T>) -> io::Result<T> {
    let runtime = single_threaded()?;
    let result = runtime.block_on(work);
    runtime.shutdown_timeout(shutdown_timeout);
    Ok(result)
}

/// Waits for `work`. A background thread serves the connections that it opens, also between calls,
/// so a session lives on while the caller rebuilds a tree or asks the user.
pub fn wait_for<T>(work: impl Future<Output = T>) -> T {
    BACKGROUND.block_on(work)
}

/// Starts `task` on the background thread of [`wait_for`].
pub fn spawn(task: impl Future<Output = ()> + Send + 'static) {
    BACKGROUND.spawn(task);
}

/// A runtime with sockets, signals and timers, which starts no worker thread.
pub fn single_threaded() -> io::Result<Runtime> {
    Builder::new_current_thread().enable_all().build()
}
