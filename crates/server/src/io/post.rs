use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::mpsc::Sender;
use std::sync::{Mutex, MutexGuard, PoisonError};

use config::ListenAddress;
use mio::Waker;
use mio::net::TcpStream;
use peer::{ConnId, IoBatch};
use quorum_net::Loan;

use super::info::ConnInfo;
use crate::client_tls::Door;

/// What other threads send to an I/O thread.
#[derive(Debug)]
pub(crate) enum IoMessage {
    /// From the core.
    Batch(IoBatch),
    /// A connection accepted by another I/O thread.
    Adopt(TcpStream, SocketAddr, Door),
    /// A connection to another server, to be read here.
    Borrow(Loan),
    /// Take new clients at this address, unless that is where they come already.
    ListenAt(ListenAddress),
    /// The answer to a four-letter word.
    Word { conn: ConnId, answer: Vec<u8> },
    /// Describe all connections.
    Describe(Sender<Vec<ConnInfo>>),
    /// Set the counters of connections back (`crst`): of all, or of one kind of port.
    ResetStats { are_secure: Option<bool> },
    /// Close the connections of all clients: there is no leader, or another tree is restored.
    HangUp,
    /// Close everything and end.
    Stop,
}

/// The way into an I/O thread.
///
/// Pushing does not wake: a group of messages is pushed, then the thread is woken once, and only
/// if it sleeps.
#[derive(Debug)]
pub(crate) struct IoPost {
    /// `None` when the thread has ended.
    messages: Mutex<Option<Vec<IoMessage>>>,
    /// There are messages. Set after the push, so whoever sees it finds them.
    is_pending: AtomicBool,
    is_asleep: AtomicBool,
    waker: Waker,
}

impl IoPost {
    pub(crate) fn new(waker: Waker) -> Self {
        IoPost {
            messages: Mutex::new(Some(Vec::new())),
            is_pending: AtomicBool::new(false),
            is_asleep: AtomicBool::new(false),
            waker,
        }
    }

    pub(crate) fn push(&self, message: IoMessage) {
        if let Some(messages) = &mut *self.messages() {
            messages.push(message);
        }
        self.is_pending.store(true, SeqCst);
    }

    /// Wakes the thread if it sleeps.
    pub(crate) fn wake(&self) {
        if self.is_asleep.swap(false, SeqCst)
            && let Err(error) = self.waker.wake()
        {
            tracing::error!("cannot wake an I/O thread: {error}");
        }
    }

    pub(crate) fn send(&self, message: IoMessage) {
        self.push(message);
        self.wake();
    }

    /// Announces that the thread is going to sleep; false if it had better not.
    pub(super) fn may_sleep(&self) -> bool {
        self.is_asleep.store(true, SeqCst);
        !self.is_pending.load(SeqCst)
    }

    pub(super) fn awake(&self) {
        self.is_asleep.store(false, SeqCst);
    }

    /// Moves all messages to `into`, which is empty.
    pub(super) fn take(&self, into: &mut Vec<IoMessage>) {
        if self.is_pending.load(SeqCst)
            && self.is_pending.swap(false, SeqCst)
            && let Some(messages) = &mut *self.messages()
        {
            std::mem::swap(messages, into);
        }
    }

    /// For the thread to hold. However that ends, what it is sent afterwards is dropped, so that nobody
    /// waits for it.
    pub(crate) fn closer(&self) -> Closer<'_> {
        Closer(self)
    }

    fn messages(&self) -> MutexGuard<'_, Option<Vec<IoMessage>>> {
        self.messages.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// See [`IoPost::closer`].
pub(crate) struct Closer<'a>(&'a IoPost);

impl Drop for Closer<'_> {
    fn drop(&mut self) {
        *self.0.messages() = None;
    }
}
