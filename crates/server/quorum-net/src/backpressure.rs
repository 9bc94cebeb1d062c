//! Lets a learner read its leader's history only as fast as its own disk takes it.

use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

/// Reading is at most two windows ahead of the disk.
const WINDOW_BYTES: usize = 8 << 20;
/// How often a wait for the disk checks for cancellation.
const CANCEL_CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// Limits reading during synchronization to the speed of the local disk.
///
/// A leader reads its log faster than a learner writes its own, and the difference would fill the
/// learner's memory.
#[derive(Debug, Default)]
pub(super) struct DiskBackpressure {
    window_bytes: usize,
    /// Signals when the previous window has reached the log thread.
    mark: Option<Receiver<()>>,
}

impl DiskBackpressure {
    /// Counts bytes read. At the end of a window this sets a `mark`, and waits for the previous one
    /// while `goes_on` returns true.
    pub(super) fn step(
        &mut self,
        bytes: usize,
        mark: impl FnOnce() -> Receiver<()>,
        goes_on: impl Fn() -> bool,
    ) {
        self.window_bytes += bytes;
        if self.window_bytes < WINDOW_BYTES {
            return;
        }
        self.window_bytes = 0;
        if let Some(before) = self.mark.replace(mark()) {
            while before.recv_timeout(CANCEL_CHECK_INTERVAL) == Err(RecvTimeoutError::Timeout)
                && goes_on()
            {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::sync::mpsc::channel;

    use super::*;

    #[test]
    fn the_second_window_waits_until_the_first_is_written() {
        let (mut backpressure, waits) = (DiskBackpressure::default(), Cell::new(0));
        let [(first_done, first), (_never_done, second)] = [channel(), channel()];
        let goes_on = || {
            waits.set(waits.get() + 1);
            waits.get() < 3 || first_done.send(()).is_ok()
        };
        backpressure.step(WINDOW_BYTES - 1, || unreachable!("it is too early for a mark"), goes_on);
        backpressure.step(1, || first, goes_on);
        assert_eq!(waits.get(), 0);
        backpressure.step(WINDOW_BYTES, || second, goes_on);
        assert_eq!(waits.get(), 3);
        // A stopped link does not wait for a full disk.
        backpressure.step(WINDOW_BYTES, || channel().1, || false);
    }
}
