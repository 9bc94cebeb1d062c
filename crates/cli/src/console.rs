use std::fmt::Display;
use std::io::{self, ErrorKind, Write};

use client::Event;
use serde_json::{Value, json};

use crate::failure::{Failure, Outcome};
use crate::format;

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

    /// A line of the text, on standard output.
    pub fn line(self, text: impl Display) {
        if !self.is_json {
            write(io::stdout().lock(), format_args!("{text}\n"));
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
            write(io::stdout().lock(), format_args!("{text}"));
        }
    }

    /// A line of the text that the Java shell prints on standard error, which includes some successes.
    pub fn note(self, text: impl Display) {
        if !self.is_json {
            write(io::stderr().lock(), format_args!("{text}\n"));
        }
    }

    /// The result as JSON.
    pub fn json(self, value: impl FnOnce() -> Value) {
        if self.is_json {
            write(io::stdout().lock(), format_args!("{}\n", value()));
        }
    }

    /// Prints to standard error in either format.
    pub fn stderr(self, text: impl Display) {
        write(io::stderr().lock(), format_args!("{text}\n"));
    }

    /// Prints a warning to standard error in the selected format.
    pub fn warning(self, text: &str) {
        match self.is_json {
            true => self.stderr(json!({ "warning": text })),
            false => self.stderr(text),
        }
    }

    pub fn failure(self, failure: &Failure) {
        if !self.is_json {
            return self.stderr(&failure.text);
        }
        let code = failure.code.map(client::ErrorCode::name);
        let error = json!({ "code": code, "path": failure.path, "message": failure.text });
        self.stderr(json!({ "error": error }));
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

/// Exits when the reader has closed the pipe (`| head`).
fn write(mut stream: impl Write, text: std::fmt::Arguments<'_>) {
    let written = stream.write_fmt(text).and_then(|()| stream.flush());
    if written.is_err_and(|error| error.kind() == ErrorKind::BrokenPipe) {
        std::process::exit(0);
    }
}
