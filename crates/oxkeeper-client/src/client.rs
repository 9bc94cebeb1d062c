//! The handle through which a program uses a session.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use proto::jute::Reader;
use proto::{ErrorCode, Request, SessionId};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::{oneshot, watch};

use crate::connect_string::ConnectString;
use crate::driver::{Command, Status};
use crate::machine::{Call, Input, OnReply, Reply, WatcherId};
use crate::path::Chroot;
use crate::pending::body;
use crate::{Error, Options, Pending, Server, State, Watcher};

/// A session with an ensemble. Clones share it.
///
/// When the last clone is dropped the session is closed in the background; [`Client::close`] waits
/// for that.
#[derive(Debug, Clone)]
pub struct Client {
    commands: UnboundedSender<Command>,
    status: watch::Receiver<Status>,
    servers: Arc<[Server]>,
    chroot: Chroot,
    pub(crate) is_linearizable: bool,
    next_watcher: Arc<AtomicU64>,
    /// Whether a server has refused `getChildrenPaginated`.
    pub(crate) lacks_paging: Arc<AtomicBool>,
    /// The [connection](Client::connections) on which a leader has last refused a right
    /// [guard](proto::guard). Such a leader's clients all connect again when it is replaced.
    pub(crate) unguarded_connection: Arc<AtomicU64>,
}

/// What another client needs to resume a session; see [`Options::resume`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Session {
    /// The session id; 0 until the session is established.
    pub id: SessionId,
    /// The session password.
    pub password: [u8; 16],
    /// The negotiated session timeout.
    pub timeout: Duration,
}

impl Client {
    /// Connects with the default [`Options`] to `host:port[,host:port...][/chroot]`.
    ///
    /// # Errors
    /// As [`Options::connect`].
    pub async fn connect(servers: &str) -> Result<Self, Error> {
        Options::new().connect(servers).await
    }

    pub(crate) fn new(
        commands: UnboundedSender<Command>,
        status: watch::Receiver<Status>,
        ConnectString { servers, chroot }: ConnectString,
    ) -> Self {
        let servers = servers.into();
        let (next_watcher, lacks_paging, unguarded_connection) = Default::default();
        Client {
            commands,
            status,
            servers,
            chroot,
            is_linearizable: false,
            next_watcher,
            lacks_paging,
            unguarded_connection,
        }
    }

    /// The servers of the connect string.
    pub fn servers(&self) -> &[Server] {
        &self.servers
    }

    /// The current connection state.
    pub fn state(&self) -> State {
        self.status.borrow().state
    }

    /// How often the client has connected, which is the number of its present connection.
    pub(crate) fn connections(&self) -> u64 {
        self.status.borrow().connections
    }

    /// The current session.
    pub fn session(&self) -> Session {
        self.status.borrow().session.clone()
    }

    /// The earliest time at which the ensemble can expire the session, and so delete its ephemeral
    /// nodes. `None` before the first successful write.
    ///
    /// Only successful writes advance it, because a server that is cut off from the leader still
    /// answers pings and reads. It assumes a session timeout of at least two ticks, which is the
    /// servers' default minimum.
    pub fn session_valid_until(&self) -> Option<Instant> {
        self.status.borrow().valid_until
    }

    /// Why the last connection or connection attempt failed; `None` while connected.
    pub fn trouble(&self) -> Option<String> {
        self.status.borrow().last_error.clone()
    }

    /// Waits until the client is connected.
    ///
    /// # Errors
    /// SESSIONEXPIRED or AUTHFAILED if it never will be.
    pub async fn connected(&self) -> Result<(), Error> {
        let mut status = self.status.clone();
        let settled = |status: &Status| status.state.is_connected() || !status.state.is_alive();
        let state = status.wait_for(settled).await.map_or(State::Closed, |status| status.state);
        match state {
            state if state.is_connected() => Ok(()),
            State::AuthFailed => {
                let error = Error::new(ErrorCode::AuthFailed);
                match self.trouble() {
                    Some(cause) => Err(error.because(cause)),
                    None => Err(error),
                }
            }
            _ => Err(Error::new(ErrorCode::SessionExpired)),
        }
    }

    /// Creates a [`Watcher`].
    pub fn watcher(&self) -> Watcher {
        let id = WatcherId(self.next_watcher.fetch_add(1, Ordering::Relaxed));
        let (sender, events) = unbounded_channel();
        // A closed client drops the sender, which ends the watcher's stream.
        let _ = self.commands.send(Command::Listen(id, sender));
        Watcher { id, events, commands: self.commands.downgrade() }
    }

    /// Authenticates with `scheme`, now and after every reconnect. An empty `auth` is sent as null,
    /// for schemes that need none.
    ///
    /// If the server rejects it, the client ends in [`State::AuthFailed`].
    pub fn add_auth(&self, scheme: &str, auth: &[u8]) -> Pending<()> {
        let (token, reply) = oneshot::channel();
        let scheme = scheme.to_owned();
        let auth = auth.to_owned();
        self.send(Input::Authenticate { scheme, auth, token });
        Pending::new(reply, None, body(|_| Ok(())))
    }

    /// Closes the session, which deletes its ephemerals and watches. Earlier requests complete
    /// first. While disconnected, the session is left to expire.
    pub fn close(&self) -> Pending<()> {
        let (token, reply) = oneshot::channel();
        self.send(Input::Close(token));
        Pending::new(reply, None, body(|_| Ok(())))
    }

    pub(crate) fn chroot(&self) -> &Chroot {
        &self.chroot
    }

    pub(crate) fn call<T>(
        &self,
        request: &Request<'_>,
        path: Option<&str>,
        on_reply: OnReply,
        read: impl FnOnce(Result<Vec<u8>, Error>) -> Result<T, Error> + Send + 'static,
    ) -> Pending<T> {
        let mut body = Vec::new();
        request.encode(&mut body);
        let (token, reply) = oneshot::channel();
        let barrier = self.barrier_for(request.op());
        self.send(Input::Call(Call { op: request.op(), body, on_reply, token }));
        Pending::new(reply, path, |reply| read(barrier.check(reply)))
    }

    /// Submits a request that sets no watch and treats every error code as a failure.
    pub(crate) fn request<T>(
        &self,
        request: &Request<'_>,
        path: Option<&str>,
        read: impl FnOnce(&mut Reader<'_>) -> Result<T, Error> + Send + 'static,
    ) -> Pending<T> {
        self.call(request, path, OnReply::Nothing, body(read))
    }

    pub(crate) fn send(&self, input: Input<'static, oneshot::Sender<Reply>>) {
        // The driver stops only after the last handle, or with the runtime. The reply sender is
        // then dropped with the command, which fails the caller's future.
        let _ = self.commands.send(Command::Machine(input));
    }
}
