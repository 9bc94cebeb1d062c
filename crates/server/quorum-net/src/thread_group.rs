use std::io;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::{self, Builder, JoinHandle};

use tracing::error;

/// Only the pages that a thread touches cost memory.
const STACK_BYTES: usize = 1 << 20;

/// Starts a thread that belongs to no group.
pub(super) fn spawn(
    name: &str,
    work: impl FnOnce() + Send + 'static,
) -> io::Result<JoinHandle<()>> {
    // Some are named after a host, and `Builder` panics at a NUL.
    Builder::new().name(name.replace('\0', "")).stack_size(STACK_BYTES).spawn(work)
}

/// The threads of one port or link.
#[derive(Debug, Default)]
pub(super) struct ThreadGroup(Mutex<Vec<JoinHandle<()>>>);

impl ThreadGroup {
    /// Starts a thread that [`ThreadGroup::join`] waits for.
    pub(super) fn spawn(
        &self,
        name: String,
        work: impl FnOnce() + Send + 'static,
    ) -> io::Result<()> {
        let thread = spawn(&name, work)?;
        let mut threads = self.lock();
        threads.retain(|thread| !thread.is_finished());
        threads.push(thread);
        Ok(())
    }

    /// Joins all threads except the current one, because an event callback may call `stop`.
    pub(super) fn join(&self) {
        loop {
            let threads = std::mem::take(&mut *self.lock());
            if threads.is_empty() {
                return;
            }
            let others = threads.into_iter().filter(|t| t.thread().id() != thread::current().id());
            for thread in others {
                let name = thread.thread().name().unwrap_or_default().to_owned();
                if thread.join().is_err() {
                    error!("Thread {name} panicked");
                }
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<JoinHandle<()>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
