use std::fmt::Display;
use std::io::{self, ErrorKind, Write};

use client::Event;
use serde_json::{Value, json};

use crate::failure::Failure;
use crate::text;

/// Where answers go: as the Java shell's text, or as one JSON value a line.
///
/// Commands say everything twice; the console lets one of them through.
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

    /// A part of a line.
    pub fn part(self, text: impl Display) {
        if !self.is_json {
            write(io::stdout().lock(), format_args!("{text}"));
        }
    }

    /// A line of the text that the Java shell prints on standard error, good news included.
    pub fn note(self, text: impl Display) {
        if !self.is_json {
            write(io::stderr().lock(), format_args!("{text}\n"));
        }
    }

    /// The same answer for programs.
    pub fn json(self, value: impl FnOnce() -> Value) {
        if self.is_json {
            write(io::stdout().lock(), format_args!("{}\n", value()));
        }
    }

    /// For the person, whatever the form of the answers.
    pub fn remark(self, text: impl Display) {
        write(io::stderr().lock(), format_args!("{text}\n"));
    }

    /// On standard error, in the form of the answers.
    pub fn warning(self, text: &str) {
        match self.is_json {
            true => self.remark(json!({ "warning": text })),
            false => self.remark(text),
        }
    }

    pub fn failure(self, failure: &Failure) {
        if !self.is_json {
            return self.remark(&failure.text);
        }
        let code = failure.code.map(client::ErrorCode::name);
        let error = json!({ "code": code, "path": failure.path, "message": failure.text });
        self.remark(json!({ "error": error }));
    }

    pub fn event(self, event: &Event) {
        self.line(event_text(event));
        self.json(|| json!({ "event": text::event_json(event) }));
    }
}

/// An event as the Java shell prints it, each line with an empty one before.
pub(crate) fn event_text(event: &Event) -> String {
    format!("\nWATCHER::\n\n{}", text::event(event))
}

/// Whoever reads us may have enough (`| head`): then we are done, too.
fn write(mut stream: impl Write, text: std::fmt::Arguments<'_>) {
    let written = stream.write_fmt(text).and_then(|()| stream.flush());
    if written.is_err_and(|error| error.kind() == ErrorKind::BrokenPipe) {
        std::process::exit(0);
    }
}
