//! How many I/O threads an Oxkeeper server under test gets.
//!
//! [`VARIABLE`] sets one count for every server. Without it the suites alternate between [`COUNTS`]
//! by test, round and server id, so that one run covers both whatever the machine's size.
//! `interop/peers.py` does the same for the upstream suites.

use std::thread;

/// The environment variable that overrides every other choice but a test's own setting.
pub const VARIABLE: &str = "OXKEEPER_TEST_IO_THREADS";

/// The counts that the suites cover.
pub const COUNTS: [u16; 2] = [1, 4];

/// The server's setting.
pub(crate) const PROPERTY: &str = "zookeeper.nio.numSelectorThreads";

/// The count in [`VARIABLE`].
///
/// # Panics
/// When it is no positive number: a typo must not silently test something else.
pub fn forced() -> Option<u16> {
    let text = std::env::var(VARIABLE).ok()?;
    let count = text.parse().ok().filter(|count| *count > 0);
    Some(count.unwrap_or_else(|| panic!("{VARIABLE}={text:?}: expected a number from 1 on")))
}

/// The count for the `index`th server, round or hop.
pub fn alternate(index: usize) -> u16 {
    COUNTS[index % COUNTS.len()]
}

/// A starting index that is the same in every run of the current test, and differs between tests.
pub(crate) fn index_of_test() -> usize {
    thread::current().name().unwrap_or_default().bytes().map(usize::from).sum()
}
