//! The terminal of the live view.

use std::io::{self, BufWriter, IsTerminal, Write, stdout};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use crossterm::event::{self, Event};
use crossterm::style::{PrintStyledContent, StyledContent};
use crossterm::terminal::{Clear, ClearType};
use crossterm::{cursor, execute, queue, terminal};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::time::timeout;

/// How often the thread that reads keys checks whether the view has ended.
const INPUT_POLL: Duration = Duration::from_millis(100);

/// One line of the screen, which must fit its width.
pub(super) type Line = Vec<StyledContent<String>>;

/// The alternate screen in raw mode. Dropping it restores the terminal.
pub(super) struct Screen {
    events: UnboundedReceiver<Event>,
    is_closed: Arc<AtomicBool>,
}

impl Screen {
    /// Whether standard output is a terminal that can move its cursor.
    pub fn is_available() -> bool {
        stdout().is_terminal() && std::env::var_os("TERM").is_none_or(|term| term != "dumb")
    }

    /// The columns of standard output, if it is a terminal that knows them.
    pub fn width() -> Option<usize> {
        let (columns, _) = stdout().is_terminal().then(terminal::size)?.ok()?;
        (columns > 0).then_some(columns.into())
    }

    pub fn open() -> io::Result<Self> {
        let (sender, events) = unbounded_channel();
        let screen = Screen { events, is_closed: Arc::default() };
        enter()?;
        let is_closed = screen.is_closed.clone();
        thread::Builder::new().name("input".to_owned()).spawn(move || -> io::Result<()> {
            while !is_closed.load(Ordering::Relaxed) {
                if event::poll(INPUT_POLL)? && sender.send(event::read()?).is_err() {
                    break;
                }
            }
            Ok(())
        })?;
        Ok(screen)
    }

    /// Does what Ctrl-Z does outside raw mode, and returns when the shell continues this job.
    pub fn suspend(&mut self) -> io::Result<()> {
        leave();
        #[cfg(unix)]
        rustix::process::kill_current_process_group(rustix::process::Signal::TSTP)?;
        enter()
    }

    /// A key or a new size; `None` when the terminal is gone. Cancel safe.
    pub async fn event(&mut self) -> Option<Event> {
        // After a hang-up, the thread may neither read a key nor fail.
        while stdout().is_terminal() {
            if let Ok(event) = timeout(INPUT_POLL, self.events.recv()).await {
                return event;
            }
        }
        None
    }

    /// Shows the lines that `draw` makes for the width and the height.
    pub fn draw(&mut self, draw: impl FnOnce(usize, usize) -> Vec<Line>) -> io::Result<()> {
        let (width, height) = terminal::size()?;
        let mut out = BufWriter::new(stdout());
        for (row, line) in (0..height).zip(draw(width.into(), height.into())) {
            queue!(out, cursor::MoveTo(0, row), Clear(ClearType::UntilNewLine))?;
            line.into_iter().try_for_each(|part| queue!(out, PrintStyledContent(part)))?;
        }
        out.flush()
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        self.is_closed.store(true, Ordering::Relaxed);
        leave();
    }
}

fn enter() -> io::Result<()> {
    terminal::enable_raw_mode()?;
    execute!(stdout(), terminal::EnterAlternateScreen, Clear(ClearType::All), cursor::Hide)
}

fn leave() {
    // A terminal that is gone needs no restoring.
    let _ = execute!(stdout(), terminal::LeaveAlternateScreen, cursor::Show);
    let _ = terminal::disable_raw_mode();
}
