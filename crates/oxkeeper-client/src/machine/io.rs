use proto::{AddWatchMode, OpCode, WatcherKind};
use sasl::ClientSide;

use crate::{Event, Server, State};

/// The body of a reply, or the code that refuses the request.
pub(crate) type Answer = Result<Vec<u8>, i32>;

/// Names a watcher of this client.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct WatcherId(pub u64);

/// A request of the caller. `T` is how the driver finds who waits for the answer.
#[derive(Debug)]
pub(crate) struct Call<T> {
    pub op: OpCode,
    /// The encoded request without its header.
    pub body: Vec<u8>,
    /// What a reply changes on this side.
    pub on_reply: OnReply,
    pub token: T,
}

/// What a reply changes in the table of watches. Paths are the caller's.
#[derive(Debug)]
pub(crate) enum OnReply {
    Nothing,
    Watch {
        what: Watched,
        path: String,
        watcher: WatcherId,
    },
    /// `local`: also when no server could be asked.
    Unwatch {
        kind: WatcherKind,
        path: String,
        local: bool,
    },
}

/// Which request sets a watch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Watched {
    Exists,
    Data,
    Children,
    Added(AddWatchMode),
}

/// Everything that can happen to a client.
#[derive(Debug)]
pub(crate) enum Input<'a, T> {
    /// The caller asks something.
    Call(Call<T>),
    /// The caller shows who it is, now and after every reconnect.
    Authenticate { scheme: String, auth: Vec<u8>, token: T },
    /// Nobody listens to this watcher anymore.
    Forget(WatcherId),
    /// The caller is done.
    Close(T),
    /// The connection asked for is there, and perhaps somebody to log in on it.
    Linked { login: Option<Box<ClientSide>> },
    /// There is no connection, or not anymore.
    Unlinked,
    /// A frame arrived, without its length.
    Frame(&'a [u8]),
    /// Whether a server asked by [`Output::Probe`] takes writes.
    Probed { server: Server, takes_writes: bool },
    /// The time of `poll_timeout` has come.
    Timeout,
}

/// Everything a client can want.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Output<T> {
    /// Open a connection. `attempt` grows, to choose among several addresses.
    Connect { server: Server, attempt: u32 },
    /// Keep in mind why the connection is given up, for whoever asks.
    Trouble(&'static str),
    /// Drop the connection and what was not sent.
    Disconnect,
    /// Ask this server, on a connection of its own, whether it takes writes.
    Probe(Server),
    /// Tell the caller.
    Answer(T, Answer),
    /// Tell these watchers.
    Event(Vec<WatcherId>, Event),
    /// Tell everybody.
    State(State),
    /// Tell everybody that the login on this connection is done.
    LoggedIn,
}
