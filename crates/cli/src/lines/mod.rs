//! Lines from whoever types them, read in a thread of their own: reading blocks, and the session
//! must not.

mod complete;

use std::io::stdin;
use std::sync::mpsc::{Receiver, Sender, channel};

use client::Client;
use config::text::LineReader;
use rustyline::error::ReadlineError;
use rustyline::history::DefaultHistory;
use rustyline::{CompletionType, Config, Editor, ExternalPrinter};
use tokio::runtime::Handle;
use tokio::sync::mpsc as answers;

use complete::Completion;

/// What came instead of a line, or one.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Line {
    Text(String),
    /// Ctrl-C: somebody wants a fresh prompt.
    Abandoned,
    End,
}

type Printer = Box<dyn ExternalPrinter + Send>;

/// The reader's side that the shell sees.
pub(crate) struct Lines {
    asks: Sender<Ask>,
    answers: answers::UnboundedReceiver<Line>,
    printer: Option<Printer>,
}

/// A line is wanted.
struct Ask {
    prompt: String,
    /// For the completion of paths.
    client: Client,
}

impl Lines {
    /// Reads with a line editor from a terminal, and plainly from everything else.
    pub fn start(is_terminal: bool) -> Self {
        let (asks, asked) = channel();
        let (sender, answers) = answers::unbounded_channel();
        let editor = is_terminal.then(editor).flatten();
        let (editor, printer) = match editor {
            Some((editor, printer)) => (Some(editor), Some(printer)),
            None => (None, None),
        };
        std::thread::spawn(move || match editor {
            Some(editor) => edit_lines(editor, &asked, &sender),
            None => read_lines(&asked, &sender),
        });
        Lines { asks, answers, printer }
    }

    /// Wants a line.
    pub fn ask(&self, prompt: String, client: &Client) {
        // A reader that has ended has said so, and `next` tells it.
        let _ = self.asks.send(Ask { prompt, client: client.clone() });
    }

    /// The line asked for. Cancel safe.
    pub async fn next(&mut self) -> Line {
        match self.answers.recv().await.unwrap_or(Line::End) {
            Line::Text(text) if config::text::trim(&text).is_empty() => Line::Text(String::new()),
            line => line,
        }
    }

    /// Prints above the line that is being edited; false when there is none.
    pub fn print(&mut self, text: String) -> bool {
        self.printer.as_mut().is_some_and(|printer| printer.print(text).is_ok())
    }
}

fn read_lines(asks: &Receiver<Ask>, answers: &answers::UnboundedSender<Line>) {
    let mut input = LineReader::new(stdin().lock());
    while asks.recv().is_ok() {
        let line = match input.next() {
            None | Some(Err(_)) => Line::End,
            Some(Ok(bytes)) => Line::Text(String::from_utf8_lossy(&bytes).into_owned()),
        };
        if answers.send(line).is_err() {
            return;
        }
    }
}

type LineEditor = Editor<Completion, DefaultHistory>;

/// `None` on a terminal that cannot be edited on.
fn editor() -> Option<(LineEditor, Printer)> {
    // Lines are kept for this session only: some of them hold passwords.
    let config =
        Config::builder().auto_add_history(true).completion_type(CompletionType::List).build();
    let mut editor = LineEditor::with_config(config).ok()?;
    editor.set_helper(Some(Completion::new(Handle::current())));
    let printer = editor.create_external_printer().ok()?;
    Some((editor, Box::new(printer)))
}

fn edit_lines(
    mut editor: LineEditor,
    asks: &Receiver<Ask>,
    answers: &answers::UnboundedSender<Line>,
) {
    while let Ok(Ask { prompt, client }) = asks.recv() {
        if let Some(completion) = editor.helper_mut() {
            completion.client = Some(client);
        }
        let line = match editor.readline(&prompt) {
            Ok(line) => Line::Text(line),
            Err(ReadlineError::Interrupted) => Line::Abandoned,
            Err(_) => Line::End,
        };
        if answers.send(line).is_err() {
            return;
        }
    }
}
