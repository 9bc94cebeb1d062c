//! How a serving process is told to stop: by a signal, or by its parent.

#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod platform;

use std::io;

use tokio::runtime::Runtime;

use self::platform::StopSignals;
pub use self::platform::exit_with_parent;
pub(crate) use self::platform::{make_stoppable, request_stop};

/// The environment variable that makes a server exit with its parent process.
pub const EXIT_WITH_PARENT: &str = "OXKEEPER_ENDS_WITH_PARENT";

/// Waits for the signals that stop this process.
pub struct Signals {
    runtime: Runtime,
    stop_signals: StopSignals,
}

/// Whichever occurred first.
pub enum Outcome<T> {
    Signal(&'static str),
    Event(T),
}

impl Signals {
    pub fn register() -> io::Result<Self> {
        let runtime = ops::runtime::single_threaded()?;
        let context = runtime.enter();
        let stop_signals = StopSignals::register()?;
        drop(context);
        Ok(Signals { runtime, stop_signals })
    }

    pub fn wait_for<T>(&mut self, event: impl Future<Output = T>) -> Outcome<T> {
        self.runtime.block_on(async {
            tokio::select! {
                // A server that has started shuts down cleanly, even if the signal is ready too.
                biased;
                result = event => Outcome::Event(result),
                name = self.stop_signals.next() => Outcome::Signal(name),
            }
        })
    }
}
