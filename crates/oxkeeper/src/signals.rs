use std::io;

use tokio::runtime::{Builder, Runtime};

use crate::system::Ends;

/// The signals that stop a process of ours.
pub(crate) struct Signals {
    runtime: Runtime,
    ends: Ends,
}

/// What came first.
pub(crate) enum End<T> {
    Signal(&'static str),
    Event(T),
}

impl Signals {
    pub(crate) fn register() -> io::Result<Self> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let context = runtime.enter();
        let ends = Ends::register()?;
        drop(context);
        Ok(Signals { runtime, ends })
    }

    pub(crate) fn wait_for<T>(&mut self, event: impl Future<Output = T>) -> End<T> {
        self.runtime.block_on(async {
            tokio::select! {
                // A server that has started is stopped in order, even if the signal is as early.
                biased;
                result = event => End::Event(result),
                name = self.ends.next() => End::Signal(name),
            }
        })
    }
}
