//! Reads input lines on a separate thread, so that a blocked read does not stall the session.

mod completion;

use std::io::{ErrorKind, stdin};
use std::sync::mpsc::{Receiver, Sender, channel};

use bounded::Limit;
use client::Client;
use config::text::LineReader;
use rustyline::error::ReadlineError;
use rustyline::history::DefaultHistory;
use rustyline::{CompletionType, Config, Editor, ExternalPrinter};
use tokio::runtime::Handle;
use tokio::sync::mpsc as answers;

use crate::shell::history::{self, HistoryFile};
use completion::Completion;

/// The outcome of reading a line.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ReadResult {
    Text(String),
    /// Ctrl-C: discard the line and prompt again.
    Interrupted,
    /// The line is too long. The shell ends with this message.
    Refused(String),
    End,
}

type Printer = Box<dyn ExternalPrinter + Send>;

/// The shell's handle to the input thread.
pub(crate) struct Input {
    requests: Sender<ReadRequest>,
    answers: answers::UnboundedReceiver<ReadResult>,
    printer: Option<Printer>,
}

/// A request for the next line.
struct ReadRequest {
    prompt: String,
    /// For the completion of paths.
    client: Client,
}

impl Input {
    /// Reads with a line editor from a terminal, and plainly from everything else.
    pub fn start(is_terminal: bool) -> Self {
        let (requests, pending) = channel();
        let (sender, answers) = answers::unbounded_channel();
        let editor = is_terminal.then(editor).flatten();
        let (editor, printer) = match editor {
            Some((editor, printer)) => (Some(editor), Some(printer)),
            None => (None, None),
        };
        std::thread::spawn(move || match editor {
            Some(editor) => edit_lines(editor, &pending, &sender),
            None => read_lines(&pending, &sender),
        });
        Input { requests, answers, printer }
    }

    /// Requests the next line.
    pub fn request(&self, prompt: String, client: &Client) {
        // If the thread has exited, `next` reports the end of input.
        let _ = self.requests.send(ReadRequest { prompt, client: client.clone() });
    }

    /// The requested line. Cancel safe.
    pub async fn next(&mut self) -> ReadResult {
        match self.answers.recv().await.unwrap_or(ReadResult::End) {
            ReadResult::Text(text) if config::text::trim(&text).is_empty() => {
                ReadResult::Text(String::new())
            }
            line => line,
        }
    }

    /// Prints above the line that is being edited; false when there is none.
    pub fn print(&mut self, text: String) -> bool {
        self.printer.as_mut().is_some_and(|printer| printer.print(text).is_ok())
    }
}

fn read_lines(requests: &Receiver<ReadRequest>, answers: &answers::UnboundedSender<ReadResult>) {
    let mut input = LineReader::with_limit(stdin().lock(), Limit::Command);
    while requests.recv().is_ok() {
        let line = match input.next() {
            Some(Err(error)) if error.kind() == ErrorKind::FileTooLarge => {
                ReadResult::Refused(format!("Cannot read the next command: {error}"))
            }
            None | Some(Err(_)) => ReadResult::End,
            Some(Ok(bytes)) => ReadResult::Text(String::from_utf8_lossy(&bytes).into_owned()),
        };
        if answers.send(line).is_err() {
            return;
        }
    }
}

type LineEditor = Editor<Completion, DefaultHistory>;

/// `None` if the terminal does not support line editing.
fn editor() -> Option<(LineEditor, Printer)> {
    let config = Config::builder().auto_add_history(true).completion_type(CompletionType::List);
    let config = config.max_history_size(history::LINES_MAX).ok()?.build();
    let mut editor = LineEditor::with_config(config).ok()?;
    editor.set_helper(Some(Completion::new(Handle::current())));
    let printer = editor.create_external_printer().ok()?;
    Some((editor, Box::new(printer)))
}

fn edit_lines(
    mut editor: LineEditor,
    requests: &Receiver<ReadRequest>,
    answers: &answers::UnboundedSender<ReadResult>,
) {
    let history = HistoryFile::locate();
    for line in history.iter().flat_map(HistoryFile::load) {
        // The in-memory history cannot fail.
        let _ = editor.add_history_entry(line);
    }
    while let Ok(ReadRequest { prompt, client }) = requests.recv() {
        if let Some(completion) = editor.helper_mut() {
            completion.client = Some(client);
        }
        let line = match editor.readline(&prompt) {
            Ok(line) => {
                history.iter().for_each(|file| file.append(&line));
                ReadResult::Text(line)
            }
            Err(ReadlineError::Interrupted) => ReadResult::Interrupted,
            Err(_) => ReadResult::End,
        };
        if answers.send(line).is_err() {
            return;
        }
    }
}
