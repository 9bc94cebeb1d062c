//! Results on standard output and diagnostics on standard error, as text or JSON lines.

use std::fmt::Display;
use std::io::{self, ErrorKind, IsTerminal, Write};

use ops::{Failure, escape_controls};
use serde_json::{Value, json};

#[derive(Debug, Clone, Copy)]
pub struct Output {
    /// The name of the command.
    pub name: &'static str,
    pub is_json: bool,
    /// Print no diagnostics and no progress.
    pub is_quiet: bool,
}

impl Output {
    /// Prints a result. A closed pipe (`| head`) ends the command quietly, with exit code 0.
    pub fn result(self, text: impl Display, json: &Value) -> Result<(), Failure> {
        let line = if self.is_json { format!("{json}\n") } else { format!("{text}\n") };
        write_stdout(&line)
    }

    /// Reports progress or a problem that does not end the command.
    pub fn note(self, message: &str) {
        self.diagnostic(message, &json!({ "note": message }));
    }

    pub fn failure(self, failure: &Failure) {
        if !failure.message.is_empty() {
            self.diagnostic(&failure.message, &failure.to_json());
        }
    }

    fn diagnostic(self, message: &str, json: &Value) {
        if self.is_quiet {
            return;
        }
        let line = if self.is_json {
            format!("{json}\n")
        } else {
            format!("oxkeeper {}: {}\n", self.name, escape_controls(message))
        };
        // A failure to write to standard error cannot be reported.
        let _ = io::stderr().write_all(line.as_bytes());
    }
}

/// Many results, which are written in blocks unless a person watches them. The end is written by
/// [`Lines::finish`], or without a report of errors when this is dropped.
pub struct Lines {
    is_json: bool,
    block: Vec<u8>,
    block_bytes: usize,
}

impl Lines {
    pub fn new(output: Output) -> Self {
        let block_bytes = if io::stdout().is_terminal() { 0 } else { 32 << 10 };
        Lines { is_json: output.is_json, block: Vec::new(), block_bytes }
    }

    /// As [`Output::result`]. Control characters in `text` are escaped.
    pub fn result(&mut self, text: &str, json: impl FnOnce() -> Value) -> Result<(), Failure> {
        if self.is_json {
            self.block.extend(json().to_string().as_bytes());
        } else if text.contains(char::is_control) {
            self.block.extend(escape_controls(text).as_bytes());
        } else {
            self.block.extend(text.as_bytes());
        }
        self.block.push(b'\n');
        if self.block.len() > self.block_bytes { self.flush() } else { Ok(()) }
    }

    pub fn finish(mut self) -> Result<(), Failure> {
        self.flush()
    }

    fn flush(&mut self) -> Result<(), Failure> {
        write_stdout(std::mem::take(&mut self.block))
    }
}

impl Drop for Lines {
    fn drop(&mut self) {
        // The command is failing already, and reports that cause.
        let _ = self.flush();
    }
}

/// Writes to standard output and flushes. A closed pipe is a silent failure with exit code 0.
pub fn write_stdout(lines: impl AsRef<[u8]>) -> Result<(), Failure> {
    let mut stdout = io::stdout().lock();
    let written = stdout.write_all(lines.as_ref()).and_then(|()| stdout.flush());
    written.map_err(|error| match error.kind() {
        ErrorKind::BrokenPipe => Failure::new("").with_exit_code(0),
        _ => Failure::new(format!("cannot write to standard output: {error}")),
    })
}
