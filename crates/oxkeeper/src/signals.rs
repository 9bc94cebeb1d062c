use std::io;

use tokio::runtime::{Builder, Runtime};

use crate::system::StopSignals;

/// Waits for the signals that stop this process.
pub(crate) struct Signals {
    runtime: Runtime,
    stop_signals: StopSignals,
}

/// Whichever occurred first.
pub(crate) enum Outcome<T> {
    Signal(&'static str),
    Event(T),
}

impl Signals {
    pub(crate) fn register() -> io::Result<Self> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let context = runtime.enter();
        let stop_signals = StopSignals::register()?;
        drop(context);
        Ok(Signals { runtime, stop_signals })
    }

    pub(crate) fn wait_for<T>(&mut self, event: impl Future<Output = T>) -> Outcome<T> {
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
