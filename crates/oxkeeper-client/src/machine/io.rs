//! The inputs and outputs of the client's state machine.

use proto::{AddWatchMode, OpCode, WatcherKind};

use crate::security::SaslClient;
use crate::{Event, Server, State};

/// The body of a reply, or its error code.
pub(crate) type Reply = Result<Vec<u8>, i32>;

/// Identifies a watcher of this client.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct WatcherId(pub u64);

/// A caller's request. The driver uses the token `T` to find who awaits the reply.
#[derive(Debug)]
pub(crate) struct Call<T> {
    pub op: OpCode,
    /// The encoded request without its header.
    pub body: Vec<u8>,
    /// How the reply changes the watch table.
    pub on_reply: OnReply,
    pub token: T,
}

/// How a reply changes the watch table. Paths are relative to the chroot.
#[derive(Debug)]
pub(crate) enum OnReply {
    Nothing,
    Watch {
        what: Watched,
        path: String,
        watcher: WatcherId,
    },
    /// With `local`, the watches are removed even if the request fails.
    Unwatch {
        kind: WatcherKind,
        path: String,
        local: bool,
    },
}

/// The request that sets a watch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Watched {
    Exists,
    Data,
    Children,
    /// Only the last page sets a watch.
    ChildrenPage,
    Added(AddWatchMode),
}

/// How one connection authenticates, besides the credentials of the session.
#[derive(Debug)]
pub(crate) struct Logins {
    /// The SASL exchange to run on it.
    pub sasl: Option<Box<SaslClient>>,
    /// A scheme and credentials that are valid only on it.
    pub proof: Option<(String, Vec<u8>)>,
}

/// An input of the state machine.
#[derive(Debug)]
pub(crate) enum Input<'a, T> {
    /// The caller submits a request.
    Call(Call<T>),
    /// The caller adds credentials, which are sent now and after every reconnect.
    Authenticate { scheme: String, auth: Vec<u8>, token: T },
    /// This watcher was dropped.
    Forget(WatcherId),
    /// The caller closes the session.
    Close(T),
    /// The requested connection is open.
    Connected(Logins),
    /// The connection was lost or could not be opened.
    Disconnected,
    /// A frame arrived; the length prefix is removed.
    Frame(&'a [u8]),
    /// The result of an [`Output::Probe`].
    Probed { server: Server, is_read_write: bool },
    /// The deadline from `poll_timeout` has passed.
    Timeout,
}

/// An action that the state machine asks of the driver.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Output<T> {
    /// Open a connection. `attempt` rotates through the addresses of a host.
    Connect { server: Server, attempt: u32 },
    /// Record why the connection is closed.
    Failure(&'static str),
    /// Close the connection and discard unsent bytes.
    Disconnect,
    /// Probe whether this server accepts writes.
    Probe(Server),
    /// Complete the caller's request.
    Reply(T, Reply),
    /// Deliver an event to these watchers.
    Event(Vec<WatcherId>, Event),
    /// Publish a state change.
    State(State),
    /// Notify all watchers that SASL authentication succeeded.
    LoggedIn,
}
