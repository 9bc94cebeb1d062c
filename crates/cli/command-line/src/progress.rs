//! Progress on standard error: a bar on a terminal, elsewhere a line from time to time.

use std::io::{self, IsTerminal};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};

use crate::output::Output;

/// Work that ends within this time shows no progress.
const DELAY: Duration = Duration::from_millis(500);
const LINE_INTERVAL: Duration = Duration::from_secs(5);
/// The clock is read once for this many units.
const CHECK_UNITS: u64 = 256;

pub struct Progress {
    output: Output,
    what: &'static str,
    total: Option<u64>,
    done: u64,
    next_check: u64,
    next_report: Instant,
    bar: Option<ProgressBar>,
}

impl Progress {
    /// Starts counting. `what` is shown after the count, as in "12 nodes read".
    pub fn new(output: Output, what: &'static str, total: Option<u64>) -> Self {
        let next_report = Instant::now() + DELAY;
        Progress { output, what, total, done: 0, next_check: 0, next_report, bar: None }
    }

    /// Starts a count that is shown only if standard error is a terminal.
    pub fn on_terminal(what: &'static str) -> Self {
        let output = Output { name: "", is_json: false, is_quiet: !io::stderr().is_terminal() };
        Progress::new(output, what, None)
    }

    pub fn count(&self) -> u64 {
        self.done
    }

    pub fn add(&mut self, units: u64) {
        self.done += units;
        if self.done < self.next_check {
            return;
        }
        self.next_check = self.done + CHECK_UNITS;
        if let Some(bar) = &self.bar {
            bar.set_position(self.done);
        } else if !self.output.is_quiet && Instant::now() >= self.next_report {
            self.report();
        }
    }

    fn report(&mut self) {
        if self.output.is_json || !io::stderr().is_terminal() {
            let total = self.total.map(|total| format!(" of {total}")).unwrap_or_default();
            self.output.note(&format!("{}{total} {}", self.done, self.what));
            self.next_report = Instant::now() + LINE_INTERVAL;
            return;
        }
        let (bar, template) = match self.total {
            Some(total) => (ProgressBar::new(total), "{bar:30} {human_pos} of {human_len} {msg}"),
            None => (ProgressBar::no_length(), "{spinner} {human_pos} {msg}"),
        };
        let style = ProgressStyle::with_template(template).expect("the template is valid");
        self.bar = Some(bar.with_style(style).with_message(self.what).with_position(self.done));
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}
