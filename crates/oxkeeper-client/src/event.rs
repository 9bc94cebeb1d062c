//! The states of a client, and the events that watchers receive.

use proto::{EventKind, Zxid};

/// The state of a client's connection and session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum State {
    /// Connecting or reconnecting. The session stays valid until its timeout.
    Connecting,
    /// Connected to a server that serves reads and writes.
    Connected,
    /// Connected to a read-only server without a quorum. The client looks for a read-write server.
    ConnectedReadOnly,
    /// The session has expired and its ephemerals are deleted. Create a new client.
    Expired,
    /// A server rejected the credentials. Create a new client.
    AuthFailed,
    /// The client was closed.
    Closed,
}

impl State {
    /// Whether the client has a session or is trying to get one.
    pub fn is_alive(self) -> bool {
        matches!(self, State::Connecting | State::Connected | State::ConnectedReadOnly)
    }

    /// Whether the client is connected to a server.
    pub fn is_connected(self) -> bool {
        matches!(self, State::Connected | State::ConnectedReadOnly)
    }
}

/// An event delivered to a [`crate::Watcher`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// The client's state changed.
    State(State),
    /// SASL authentication succeeded on the current connection.
    LoggedIn,
    /// A watched node changed.
    Node {
        /// The kind of change.
        kind: EventKind,
        /// The node's path.
        path: String,
        /// The transaction that made the change; -1 from servers before 3.9 and for changes made
        /// while the client was disconnected.
        zxid: Zxid,
    },
    /// Watches were removed on request.
    Unwatched {
        /// The kind of the watches.
        kind: Unwatched,
        /// The path that they were set on.
        path: String,
    },
}

/// The kind of a removed watch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Unwatched {
    /// Set by `get` or `exists`.
    Data,
    /// Set by `children`.
    Children,
    /// Set by `add_watch`.
    Persistent,
}
