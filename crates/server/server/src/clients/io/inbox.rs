//! The messages that other threads send to an I/O thread, and the queue for them.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::mpsc::Sender;

use config::ListenAddress;
use mio::net::TcpStream;
use mio::{Poll, Token, Waker};
use peer::{ConnId, IoBatch};
use queues::EventLoopInbox;
use quorum_net::ReadHalf;

use crate::clients::connection::info::ConnInfo;
use crate::clients::tls::config::ListenerKind;
use crate::observe::load::ClientLabel;
use crate::observe::metrics::CoreRound;

/// The token of an I/O thread's waker.
pub(super) const WAKE: Token = Token(usize::MAX);

/// What other threads send to an I/O thread.
#[derive(Debug)]
pub(crate) enum IoMessage {
    /// Replies and events from the core.
    Batch(IoBatch, CoreRound),
    /// A connection accepted by another I/O thread.
    Adopt(TcpStream, SocketAddr, ListenerKind),
    /// A connection for a caller of the admin port, with its address and identities.
    AdoptAs(TcpStream, crate::clients::HttpCaller),
    /// A connection to another server, to be read here.
    QuorumConn(ReadHalf),
    /// Move the client port to this address, if it differs.
    ListenAt(ListenAddress),
    /// The answer to a four-letter word.
    Word { conn: ConnId, answer: Vec<u8> },
    /// The missed events of a connection, and the replies to its setWatches.
    Replayed(crate::clients::watch_replay::Replayed),
    /// A change of the leader has ended the replay for this connection.
    ReplayInterrupted(ConnId),
    /// Describe all connections.
    Describe(Sender<Vec<ConnInfo>>),
    /// Publish the accounted load, and name the clients.
    DescribeLoad(Sender<Vec<(ConnId, Arc<ClientLabel>)>>),
    /// The limits of tenants have changed.
    LimitsChanged,
    /// Users or roles have changed.
    UsersChanged,
    /// A login has been compared with a password.
    PasswordChecked,
    /// Reset the counters of all connections, or of those on one kind of port (`crst`).
    ResetStats { are_secure: Option<bool> },
    /// Close one connection once its requests are answered (`shed_connections`).
    Drain(ConnId),
    /// Close all clients' connections once their requests are answered, and then drop the sender.
    DrainAll(Option<Sender<()>>),
    /// Close a connection whose watches hold this much memory.
    CloseForWatches { conn: ConnId, bytes: usize },
    /// Close the connections of all clients: there is no leader, or another tree is restored.
    DisconnectAll,
    /// Close all connections and exit.
    Stop,
}

/// The queue into an I/O thread, with the waker that interrupts its `poll`.
#[derive(Debug)]
pub(in crate::clients) struct IoInbox {
    pub(in crate::clients) queue: EventLoopInbox<IoMessage>,
    waker: Waker,
}

impl IoInbox {
    pub(in crate::clients) fn new(poll: &Poll) -> io::Result<Self> {
        Ok(IoInbox { queue: EventLoopInbox::default(), waker: Waker::new(poll.registry(), WAKE)? })
    }

    /// Wakes the thread if it sleeps.
    pub(in crate::clients) fn wake(&self) {
        if self.queue.needs_wake()
            && let Err(error) = self.waker.wake()
        {
            tracing::error!("Cannot wake an I/O thread: {error}");
        }
    }

    pub(in crate::clients) fn send(&self, message: IoMessage) {
        self.queue.push(message);
        self.wake();
    }
}
