//! Threads and random numbers, with errors that name what the system refused.

use std::io;
use std::thread::{self, JoinHandle};

use tracing::warn;

use super::error::StartError;

/// The stack size of each thread. Only the pages that a thread touches cost memory.
const STACK_BYTES: usize = 1 << 20;

pub(super) fn spawn(
    name: &str,
    body: impl FnOnce() + Send + 'static,
) -> Result<JoinHandle<()>, StartError> {
    thread::Builder::new()
        .name(name.to_owned())
        .stack_size(STACK_BYTES)
        .spawn(body)
        .map_err(|source| StartError::System { what: "a thread", source })
}

pub(super) fn random_seed() -> Result<u64, StartError> {
    getrandom::u64().map_err(|error| StartError::System {
        what: "random numbers",
        source: io::Error::other(error.to_string()),
    })
}

pub(super) fn join(thread: JoinHandle<()>) {
    if thread.join().is_err() {
        warn!("A server thread panicked");
    }
}
