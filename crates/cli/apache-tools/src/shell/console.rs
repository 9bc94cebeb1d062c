//! Prints the shell's results, events and errors.

use std::fmt::Display;
use std::io::{self, ErrorKind, Write};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Mutex, PoisonError};

use client::Event;
use serde_json::{Value, json};

use crate::shell::failure::{Failure, Outcome};
use crate::shell::format;

/// Whether the running command only prints, so that it ends when nobody reads its output.
static ONLY_PRINTS: AtomicBool = AtomicBool::new(false);
/// Why standard output could not be written, unless its reader has gone.
static WRITE_ERROR: Mutex<Option<io::Error>> = Mutex::new(None);

/// The output of the shell: the Java shell's text, or one JSON value per line.
///
/// Commands report each result in both formats; the console prints the selected one.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Console {
    is_json: bool,
}

impl Console {
    pub fn new(is_json: bool) -> Self {
        Console { is_json }
    }

    pub fn is_json(self) -> bool {
        self.is_json
    }

    /// Says whether a closed pipe (`| head`) ends the process. It must not while there is a write
    /// left to do, or a result that the exit code reports.
    pub fn exit_on_closed_pipe(self, exits: bool) {
        ONLY_PRINTS.store(exits, Relaxed);
    }

    /// Fails if output was lost since the last call, as on a full disk.
    pub fn take_write_error(self) -> Outcome {
        let error = WRITE_ERROR.lock().unwrap_or_else(PoisonError::into_inner).take();
        error.map_or(Ok(()), |error| {
            Err(Failure::new(format!("Cannot write to standard output: {error}")))
        })
    }

    /// A line of the text, on standard output.
    pub fn line(self, text: impl Display) {
        if !self.is_json {
            write_stdout(format_args!("{text}\n"));
        }
    }

    /// Bytes as they are, on standard output.
    pub fn raw(self, bytes: &[u8]) -> Outcome {
        let mut stdout = io::stdout().lock();
        match stdout.write_all(bytes).and_then(|()| stdout.flush()) {
            Err(error) if error.kind() != ErrorKind::BrokenPipe => {
                Err(Failure::new(format!("Cannot write to standard output: {error}")))
            }
            _ => Ok(()),
        }
    }

    /// A part of a line.
    pub fn part(self, text: impl Display) {
        if !self.is_json {
            write_stdout(format_args!("{text}"));
        }
    }

    /// A line of the text that the Java shell prints on standard error, which includes some successes.
    pub fn note(self, text: impl Display) {
        if !self.is_json {
            write_stderr(format_args!("{text}\n"));
        }
    }

    /// The result as JSON.
    pub fn json(self, value: impl FnOnce() -> Value) {
        if self.is_json {
            write_stdout(format_args!("{}\n", value()));
        }
    }

    /// Prints to standard error in either format.
    pub fn stderr(self, text: impl Display) {
        write_stderr(format_args!("{text}\n"));
    }

    /// Prints a warning to standard error in the selected format.
    pub fn warning(self, text: &str) {
        if self.is_json { self.stderr(json!({ "warning": text })) } else { self.stderr(text) }
    }

    pub fn failure(self, failure: &Failure) {
        if !self.is_json {
            return self.stderr(&failure.text);
        }
        let shared = command_line::Failure::new(&failure.text);
        let mut json = command_line::Failure { code: failure.code, ..shared }.to_json();
        json["path"] = json!(failure.path);
        self.stderr(json);
    }

    pub fn event(self, event: &Event) {
        self.line(event_text(event));
        self.json(|| json!({ "event": format::event_json(event) }));
    }
}

/// An event as the Java shell prints it, each line with an empty one before.
pub(crate) fn event_text(event: &Event) -> String {
    format!("\nWATCHER::\n\n{}", format::event(event))
}

fn write_stdout(text: std::fmt::Arguments<'_>) {
    let mut stdout = io::stdout().lock();
    let Err(error) = stdout.write_fmt(text).and_then(|()| stdout.flush()) else { return };
    if error.kind() != ErrorKind::BrokenPipe {
        *WRITE_ERROR.lock().unwrap_or_else(PoisonError::into_inner) = Some(error);
    } else if ONLY_PRINTS.load(Relaxed) {
        std::process::exit(0);
    }
}

fn write_stderr(text: std::fmt::Arguments<'_>) {
    // A failure to write to standard error cannot be reported.
    let _ = io::stderr().lock().write_fmt(text);
}
