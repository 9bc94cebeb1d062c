//! Notices that the disk has stopped delivering the history that a learner is being sent.
//!
//! A transfer that stands still waits either for the disk or for the learner's link. Only in the first
//! case does it help to send the tree from memory.

use std::io::{self, Write};
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

/// The patience is used up in this many checks. A pause of the whole process counts as one.
const CHECKS: u32 = 4;

/// Counts how often a transfer has begun or ended a write to its learner. It is odd during a write.
#[derive(Default)]
pub(super) struct ReadWatch(AtomicU64);

impl ReadWatch {
    /// Runs a transfer, which passes each write through [`ReadWatch::writing`]. `report` is called once
    /// if the disk has delivered nothing for `patience`.
    pub(super) fn run<T>(
        patience: Duration,
        report: impl FnOnce() + Send,
        transfer: impl FnOnce(&Self) -> T,
    ) -> T {
        let watch = ReadWatch::default();
        let (running, ended) = mpsc::channel::<()>();
        thread::scope(|scope| {
            let watch = &watch;
            let observe = move || {
                let (mut before, mut still) = (0, 0);
                while ended.recv_timeout(patience / CHECKS) == Err(RecvTimeoutError::Timeout) {
                    let steps = watch.0.load(Relaxed);
                    still = if steps == before && steps.is_multiple_of(2) { still + 1 } else { 0 };
                    before = steps;
                    if still == CHECKS {
                        return report();
                    }
                }
            };
            // Without a thread the transfer only goes unwatched.
            let _ = thread::Builder::new().name("read watch".into()).spawn_scoped(scope, observe);
            let result = transfer(watch);
            drop(running);
            result
        })
    }

    pub(super) fn writing<T>(&self, write: impl FnOnce() -> T) -> T {
        self.0.fetch_add(1, Relaxed);
        let result = write();
        self.0.fetch_add(1, Relaxed);
        result
    }
}

/// Passes the writes to a learner through a [`ReadWatch`].
pub(super) struct Watched<'a>(pub(super) &'a ReadWatch, pub(super) &'a mut dyn Write);

impl Write for Watched<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.writing(|| self.1.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.writing(|| self.1.flush())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_wait_outside_a_write_is_reported() {
        let (report, reports) = mpsc::channel();
        let patience = Duration::from_secs(1);
        ReadWatch::run(
            patience,
            move || report.send(()).unwrap(),
            |watch| {
                assert!(watch.writing(|| reports.recv_timeout(3 * patience)).is_err());
                assert_eq!(reports.recv(), Ok(()));
            },
        );
    }
}
