use std::io::{IsTerminal, stderr};
use std::time::{Duration, Instant};

const INTERVAL: Duration = Duration::from_millis(200);

/// A progress counter, shown only when standard error is a terminal.
pub(crate) struct Progress {
    what: &'static str,
    count: u64,
    is_shown: bool,
    next: Instant,
}

impl Progress {
    pub fn new(what: &'static str) -> Self {
        let next = Instant::now() + INTERVAL;
        Progress { what, count: 0, is_shown: stderr().is_terminal(), next }
    }

    pub fn hidden() -> Self {
        Progress { what: "", count: 0, is_shown: false, next: Instant::now() }
    }

    pub fn step(&mut self) {
        self.count += 1;
        // Reading the clock on every step would be wasteful.
        if self.is_shown && self.count.is_multiple_of(64) && Instant::now() >= self.next {
            self.next = Instant::now() + INTERVAL;
            eprint!("\r{} {}", self.count, self.what);
        }
    }

    pub fn count(&self) -> u64 {
        self.count
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if self.is_shown && self.count >= 64 {
            // Clears the line.
            eprint!("\r\x1b[K");
        }
    }
}
