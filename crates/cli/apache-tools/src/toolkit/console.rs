//! Input and output of the offline tools.

use std::fmt::{self, Arguments, Display};
use std::io::{self, BufRead, BufWriter, ErrorKind, Write};

use bounded::Limit;

/// The standard streams of a tool.
///
/// As with Java's `System.out`, a stream that is closed swallows what follows: a repair goes on
/// when the pager that shows it is left. Any other failure to write makes the exit code 1.
pub struct Console<'a> {
    input: &'a mut dyn BufRead,
    output: BufWriter<&'a mut dyn Write>,
    errors: &'a mut dyn Write,
    output_error: Option<io::Error>,
}

impl<'a> Console<'a> {
    /// A console on these streams.
    pub fn new(
        input: &'a mut dyn BufRead,
        output: &'a mut dyn Write,
        errors: &'a mut dyn Write,
    ) -> Self {
        let output = BufWriter::with_capacity(64 << 10, output);
        Console { input, output, errors, output_error: None }
    }

    /// Prints to standard output.
    pub(crate) fn print(&mut self, text: Arguments<'_>) {
        if !self.is_closed() {
            self.output_error = self.output.write_fmt(text).err();
        }
    }

    /// Prints a line to standard output.
    pub(crate) fn line(&mut self, text: impl Display) {
        self.print(format_args!("{text}\n"));
    }

    /// Prints a line to standard error.
    pub(crate) fn error(&mut self, text: impl Display) {
        self.flush();
        // A failure to write to standard error cannot be reported.
        let _ = writeln!(self.errors, "{text}");
    }

    /// Whether standard output has been closed.
    pub(crate) fn is_closed(&self) -> bool {
        self.output_error.is_some()
    }

    /// The exit code of a tool that has returned `code`: an error if its output was lost.
    pub fn exit_code(&mut self, code: u8) -> u8 {
        self.flush();
        let lost = self.output_error.as_ref().filter(|error| error.kind() != ErrorKind::BrokenPipe);
        let Some(text) = lost.map(|error| format!("cannot write to standard output: {error}"))
        else {
            return code;
        };
        self.error(text);
        code.max(1)
    }

    pub(crate) fn flush(&mut self) {
        if !self.is_closed() {
            self.output_error = self.output.flush().err();
        }
    }

    /// The next word of standard input; `None` at its end.
    pub(crate) fn next_word(&mut self) -> Option<String> {
        self.flush();
        let mut word = Vec::new();
        while let Ok([byte, ..]) = self.input.fill_buf() {
            let byte = *byte;
            self.input.consume(1);
            if !byte.is_ascii_whitespace() {
                word.push(byte);
            } else if !word.is_empty() {
                break;
            }
        }
        (!word.is_empty()).then(|| String::from_utf8_lossy(&word).into_owned())
    }

    /// The next line of standard input without its end; `None` at its end.
    pub(crate) fn next_line(&mut self) -> Option<String> {
        self.flush();
        bounded::read_line(&mut *self.input, Limit::Value).ok()?
    }
}

impl fmt::Debug for Console<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Console").field("is_closed", &self.is_closed()).finish_non_exhaustive()
    }
}
