//! Connections that are read by somebody who waits for sockets anyway.
//!
//! Where processors are few, a thread for each connection is woken for every message and pushes
//! aside the thread that has to act on it. So the thread of a connection may lend its reading half
//! to a [`Borrower`], and sleeps until it comes back.
//!
//! Invariant: a [`Loan`] that is dropped goes back to its thread, which reads on or tells the end.

use std::fmt;
use std::io::{self, ErrorKind};
use std::net::TcpStream;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::inbound::Inbound;
use super::stream::Reading;

/// Somebody who reads connections between servers in place of their threads.
pub trait Borrower: fmt::Debug + Send + Sync {
    /// Takes a connection. From now on [`Loan::read`] has to be called whenever its socket is readable,
    /// or the loan dropped.
    fn take(&self, loan: Loan);
}

/// The reading half of a connection. What is read is told as ever, on the borrower's thread.
pub struct Loan {
    /// Gone with the end of the connection.
    inbound: Option<Inbound<Reading>>,
    deliver: Deliver,
    /// What is said when the other side has closed the connection.
    closed: &'static str,
    heard: Arc<Mutex<Instant>>,
    back: Sender<Back>,
}

/// What a read has left in the socket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Left {
    /// Nothing: the socket says when more has come.
    Nothing,
    /// The end of the stream at most.
    NoBytes,
    /// Perhaps more bytes.
    More,
    /// The connection is over: the loan is of no use any more.
    End,
}

/// Tells the whole packets that were received; the error ends the connection.
type Deliver = Box<dyn FnMut(&mut Inbound<Reading>) -> Result<(), String> + Send>;

/// The reading half, or why the connection ended.
type Back = Result<Inbound<Reading>, String>;

/// What the thread of a connection has while that is lent.
pub(super) struct Lent {
    heard: Arc<Mutex<Instant>>,
    back: Receiver<Back>,
}

/// Hands `inbound` over; it comes back at once if it cannot be read without waiting.
pub(super) fn lend(
    borrower: &dyn Borrower,
    mut inbound: Inbound<Reading>,
    closed: &'static str,
    deliver: impl FnMut(&mut Inbound<Reading>) -> Result<(), String> + Send + 'static,
) -> Lent {
    let (sender, back) = channel();
    let heard = Arc::new(Mutex::new(Instant::now()));
    let can_be_lent = inbound.stream_mut().stop_waiting();
    let (inbound, deliver) = (Some(inbound), Box::new(deliver));
    let loan = Loan { inbound, deliver, closed, heard: heard.clone(), back: sender };
    if can_be_lent {
        borrower.take(loan);
    }
    Lent { heard, back }
}

impl Loan {
    /// The socket, to wait for it and for nothing else.
    ///
    /// # Errors
    /// When the system has no descriptor left, or the connection is over.
    pub fn socket(&self) -> io::Result<TcpStream> {
        self.inbound.as_ref().ok_or(ErrorKind::NotConnected)?.stream().socket()
    }

    /// Reads once without waiting, and tells what that brought.
    pub fn read(&mut self) -> Left {
        self.try_read().unwrap_or_else(|why| {
            self.inbound = None;
            // The thread waits as long as the loan lives.
            let _ = self.back.send(Err(why));
            Left::End
        })
    }

    fn try_read(&mut self) -> Result<Left, String> {
        let Some(inbound) = &mut self.inbound else { return Ok(Left::End) };
        match inbound.fill() {
            Ok(0) => Err(self.closed.to_owned()),
            Ok(_) => {
                *self.heard.lock().unwrap_or_else(PoisonError::into_inner) = Instant::now();
                (self.deliver)(inbound)?;
                Ok(if inbound.was_filled() { Left::More } else { Left::NoBytes })
            }
            Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(Left::Nothing),
            Err(error) => Err(error.to_string()),
        }
    }
}

impl Drop for Loan {
    fn drop(&mut self) {
        if let Some(mut inbound) = self.inbound.take() {
            inbound.stream_mut().wait_again();
            let _ = self.back.send(Ok(inbound));
        }
    }
}

impl fmt::Debug for Loan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Loan").field("inbound", &self.inbound).finish_non_exhaustive()
    }
}

impl Lent {
    /// Waits for the end of the loan.
    pub(super) fn wait(self) -> Back {
        self.back.recv().unwrap_or_else(|_| Err("nobody reads the connection".to_owned()))
    }

    /// The same; `silent` is called whenever nothing has come for `silence_max`.
    pub(super) fn watch(self, silence_max: Duration, silent: impl Fn()) -> Back {
        let mut patience = silence_max;
        loop {
            match self.back.recv_timeout(patience) {
                Ok(back) => return back,
                Err(RecvTimeoutError::Disconnected) => return self.wait(),
                Err(RecvTimeoutError::Timeout) => {}
            }
            let silence = self.heard.lock().unwrap_or_else(PoisonError::into_inner).elapsed();
            patience = silence_max.checked_sub(silence).unwrap_or_else(|| {
                silent();
                silence_max
            });
        }
    }
}
