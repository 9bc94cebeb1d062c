//! Progress reports for bulk transfers.

use std::io::{self, Read, Write};
use std::time::{Duration, Instant};

/// The minimum interval between progress reports.
pub(super) const REPORT_EVERY: Duration = Duration::from_millis(100);
/// How many bytes may pass between two reads of the clock.
const CLOCK_CHECK_BYTES: usize = 16 << 10;

/// A stream that periodically reports progress.
pub(super) struct Transfer<'a, S> {
    stream: S,
    on_progress: &'a dyn Fn(),
    unchecked_bytes: usize,
    reported: Instant,
}

impl<'a, S> Transfer<'a, S> {
    pub(super) fn new(stream: S, on_progress: &'a dyn Fn()) -> Self {
        Transfer { stream, on_progress, unchecked_bytes: 0, reported: Instant::now() }
    }

    pub(super) fn stream(&mut self) -> &mut S {
        &mut self.stream
    }

    /// Counts transferred bytes.
    pub(super) fn moved(&mut self, bytes: usize) {
        self.unchecked_bytes += bytes;
        if self.unchecked_bytes < CLOCK_CHECK_BYTES {
            return;
        }
        self.unchecked_bytes = 0;
        if self.reported.elapsed() >= REPORT_EVERY {
            self.reported = Instant::now();
            (self.on_progress)();
        }
    }
}

impl<S: Read> Read for Transfer<'_, S> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let count = self.stream.read(into)?;
        self.moved(count);
        Ok(count)
    }
}

impl<S: Write> Write for Transfer<'_, S> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let count = self.stream.write(bytes)?;
        self.moved(count);
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }
}
