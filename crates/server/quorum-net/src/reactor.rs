//! Hands the read side of an established connection to an event loop.
//!
//! A connection's own thread does all that may block: handshakes and the transfer of a snapshot.
//! After that it gives its [`ReadHalf`] to a [`Reactor`] and sleeps until the connection ends.
//!
//! Invariant: a dropped [`ReadHalf`] returns to its thread, which goes on reading. So stopping an
//! event loop loses no packet.

use std::fmt;
use std::io::{self, ErrorKind};
use std::net::TcpStream;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::inbound::Inbound;
use crate::stream::{Reader, SUPPORTS_NONBLOCKING_READS};

/// The event loops that read established quorum connections.
pub trait Reactor: fmt::Debug + Send + Sync {
    /// Takes a connection. The reactor must call [`ReadHalf::read`] whenever the socket is
    /// readable, or drop it.
    fn register(&self, half: ReadHalf);
}

/// The read side of a connection. Its events are emitted on the thread that reads.
pub struct ReadHalf {
    /// `None` once the connection has ended.
    inbound: Option<Inbound<Reader>>,
    deliver: Deliver,
    /// The reason to report when the other side closes the connection.
    closed: &'static str,
    last_read: Arc<Mutex<Instant>>,
    returned: Sender<Returned>,
}

/// What may be left in the socket after a read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadStatus {
    /// Nothing; wait for the next readiness event.
    WouldBlock,
    /// At most the end of the stream.
    Drained,
    /// More bytes; read again.
    More,
    /// The connection has ended; drop the [`ReadHalf`].
    Closed,
}

/// Emits the complete packets in the buffer; an error ends the connection.
type Deliver = Box<dyn FnMut(&mut Inbound<Reader>) -> Result<(), String> + Send>;

/// The read side, or why the connection ended.
type Returned = Result<Inbound<Reader>, String>;

/// What a connection's thread holds while a reactor reads.
pub(crate) struct Registration {
    last_read: Arc<Mutex<Instant>>,
    returned: Receiver<Returned>,
}

/// Gives `inbound` to `reactor`. It returns at once on a system without non-blocking reads.
pub(crate) fn register(
    reactor: &dyn Reactor,
    mut inbound: Inbound<Reader>,
    closed: &'static str,
    deliver: impl FnMut(&mut Inbound<Reader>) -> Result<(), String> + Send + 'static,
) -> Registration {
    let (sender, returned) = channel();
    let last_read = Arc::new(Mutex::new(Instant::now()));
    inbound.stream_mut().set_nonblocking(true);
    let (inbound, deliver) = (Some(inbound), Box::new(deliver));
    let half =
        ReadHalf { inbound, deliver, closed, last_read: last_read.clone(), returned: sender };
    if SUPPORTS_NONBLOCKING_READS {
        reactor.register(half);
    }
    Registration { last_read, returned }
}

impl ReadHalf {
    /// A handle of the socket, for readiness events only.
    ///
    /// # Errors
    /// When the process is out of descriptors, or the connection has ended.
    pub fn socket(&self) -> io::Result<TcpStream> {
        self.inbound.as_ref().ok_or(ErrorKind::NotConnected)?.stream().socket()
    }

    /// Reads once without blocking, and emits the packets received.
    pub fn read(&mut self) -> ReadStatus {
        self.try_read().unwrap_or_else(|reason| {
            self.inbound = None;
            // The connection's thread outlives this half.
            let _ = self.returned.send(Err(reason));
            ReadStatus::Closed
        })
    }

    fn try_read(&mut self) -> Result<ReadStatus, String> {
        let Some(inbound) = &mut self.inbound else { return Ok(ReadStatus::Closed) };
        match inbound.fill() {
            Ok(0) => Err(self.closed.to_owned()),
            Ok(_) => {
                *self.last_read.lock().unwrap_or_else(PoisonError::into_inner) = Instant::now();
                (self.deliver)(inbound)?;
                let is_drained =
                    !inbound.was_filled() && inbound.stream().is_drained_by_short_read();
                Ok(if is_drained { ReadStatus::Drained } else { ReadStatus::More })
            }
            Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(ReadStatus::WouldBlock),
            Err(error) => Err(error.to_string()),
        }
    }
}

impl Drop for ReadHalf {
    fn drop(&mut self) {
        if let Some(mut inbound) = self.inbound.take() {
            inbound.stream_mut().set_nonblocking(false);
            let _ = self.returned.send(Ok(inbound));
        }
    }
}

impl fmt::Debug for ReadHalf {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ReadHalf").field("inbound", &self.inbound).finish_non_exhaustive()
    }
}

impl Registration {
    /// Waits until the connection ends or the reactor drops it.
    pub(crate) fn wait(self) -> Returned {
        self.returned.recv().unwrap_or_else(|_| Err("the I/O thread has stopped".to_owned()))
    }

    /// As [`Registration::wait`]; calls `on_timeout` whenever nothing was read for `read_timeout`.
    pub(crate) fn wait_with_timeout(
        self,
        read_timeout: Duration,
        on_timeout: impl Fn(),
    ) -> Returned {
        let mut remaining = read_timeout;
        loop {
            match self.returned.recv_timeout(remaining) {
                Ok(returned) => return returned,
                Err(RecvTimeoutError::Disconnected) => return self.wait(),
                Err(RecvTimeoutError::Timeout) => {}
            }
            let idle = self.last_read.lock().unwrap_or_else(PoisonError::into_inner).elapsed();
            remaining = read_timeout.checked_sub(idle).unwrap_or_else(|| {
                on_timeout();
                read_timeout
            });
        }
    }
}
