//! Connections to leader and learners that the I/O thread of a [cramped](Shared::is_cramped) server
//! reads; see [`Borrower`].
//!
//! Invariant: however many clients are read or written to, a server waits for the turn of one of them at
//! most, and [`NEGLECT_US`]. A batch from the core is put into their buffers in one go.

use std::fmt;
use std::sync::Weak;

use mio::net::TcpStream;
use mio::{Interest, Registry, Token};
use quorum_net::{Borrower, Left, Loan};
use tracing::debug;

use super::post::IoMessage;
use crate::clock::Clock;
use crate::shared::Shared;

/// Reads of one connection in a round, 1 MiB. Then the clients have their turn.
const READS_MAX: usize = 16;

/// After so long in one round they are read although no event has said so.
const NEGLECT_US: i64 = 2000;

/// All of them have this token and those below it; see [`Servers::owns`].
const FIRST_TOKEN: usize = usize::MAX - 16;
/// Further connections are read by their own threads.
const LINES_MAX: usize = 16;

/// Gives connections to the first I/O thread.
pub(crate) struct FirstIoThread(pub(crate) Weak<Shared>);

impl Borrower for FirstIoThread {
    fn take(&self, loan: Loan) {
        if let Some(shared) = self.0.upgrade() {
            shared.io[0].send(IoMessage::Borrow(loan));
        }
    }
}

impl fmt::Debug for FirstIoThread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("FirstIoThread")
    }
}

/// What an I/O thread has borrowed.
#[derive(Default)]
pub(super) struct Servers {
    lines: Vec<Line>,
    looked_us: i64,
}

struct Line {
    token: Token,
    loan: Loan,
    socket: TcpStream,
    is_readable: bool,
    /// The end of the stream was reported, and is not reported again.
    is_half_closed: bool,
}

impl Servers {
    pub(super) fn owns(token: Token) -> bool {
        (FIRST_TOKEN - LINES_MAX + 1..=FIRST_TOKEN).contains(&token.0)
    }

    /// Waits for this connection, too, or else leaves it to its thread.
    pub(super) fn borrow(&mut self, loan: Loan, registry: &Registry) {
        let mut tokens = (0..LINES_MAX).map(|at| Token(FIRST_TOKEN - at));
        let is_free = |token: &Token| self.lines.iter().all(|line| line.token != *token);
        let Some(token) = tokens.find(is_free) else { return };
        let socket = loan.socket().map(TcpStream::from_std).and_then(|mut socket| {
            registry.register(&mut socket, token, Interest::READABLE).map(|()| socket)
        });
        match socket {
            Ok(socket) => {
                let line = Line { token, loan, socket, is_readable: true, is_half_closed: false };
                self.lines.push(line);
            }
            Err(error) => debug!("a connection to a server keeps its own thread: {error}"),
        }
    }

    pub(super) fn ready(&mut self, token: Token, is_half_closed: bool) {
        if let Some(line) = self.lines.iter_mut().find(|line| line.token == token) {
            line.is_readable = true;
            line.is_half_closed |= is_half_closed;
        }
    }

    /// What had come by now is known, or was read.
    pub(super) fn looked_at(&mut self, now_us: i64) {
        self.looked_us = now_us;
    }

    /// Whether that is long ago. Then anything may have come.
    pub(super) fn are_neglected(&mut self, clock: &Clock) -> bool {
        if self.lines.is_empty() || clock.monotonic_us() - self.looked_us < NEGLECT_US {
            return false;
        }
        self.lines.iter_mut().for_each(|line| line.is_readable = true);
        true
    }

    /// Whether something may be there to read.
    pub(super) fn are_readable(&self) -> bool {
        self.lines.iter().any(|line| line.is_readable)
    }

    /// Reads what has come, which goes to the core's inbox.
    pub(super) fn read(&mut self, registry: &Registry) {
        self.lines.retain_mut(|line| {
            let is_alive = line.read();
            if !is_alive {
                // Closing does not do it: the writing half has the same socket.
                let _ = registry.deregister(&mut line.socket);
            }
            is_alive
        });
    }
}

impl Line {
    /// Gives whether the connection lives.
    fn read(&mut self) -> bool {
        for _ in 0..READS_MAX {
            if !self.is_readable {
                break;
            }
            self.is_readable = match self.loan.read() {
                Left::More => true,
                Left::NoBytes => self.is_half_closed,
                Left::Nothing => false,
                Left::End => return false,
            };
        }
        true
    }
}
