use proto::{EventKind, Zxid};

/// How a client stands with its session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum State {
    /// It looks for a server; the session lives on for its timeout.
    Connecting,
    /// It can read and write.
    Connected,
    /// Its server has lost the quorum and answers reads only; the client looks for a better one.
    ConnectedReadOnly,
    /// The session is over and its ephemerals are gone. Only a new client helps.
    Expired,
    /// A server refused the credentials. Only a new client helps.
    AuthFailed,
    /// The client was closed.
    Closed,
}

impl State {
    /// Whether the client still has, or tries to have, a session.
    pub fn is_alive(self) -> bool {
        matches!(self, State::Connecting | State::Connected | State::ConnectedReadOnly)
    }

    /// Whether there is a server to talk to.
    pub fn is_connected(self) -> bool {
        matches!(self, State::Connected | State::ConnectedReadOnly)
    }
}

/// What a [`crate::Watcher`] is told.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// The client's state changed.
    State(State),
    /// A server took the client's name and password; see [`Options::login`](crate::Options::login).
    LoggedIn,
    /// Something happened to a watched node.
    Node {
        /// What.
        kind: EventKind,
        /// Where.
        path: String,
        /// By which transaction; -1 from servers before 3.9 and for what happened while the client
        /// was not connected.
        zxid: Zxid,
    },
    /// Watches were removed on request.
    Unwatched {
        /// Which.
        kind: Unwatched,
        /// From where.
        path: String,
    },
}

/// The kind of a removed watch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Unwatched {
    /// Set by a read of data or by exists.
    Data,
    /// Set by a read of children.
    Children,
    /// Set to stay.
    Persistent,
}
