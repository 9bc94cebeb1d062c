use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use jute::Reader;
use proto::{ErrorCode, Request, SessionId};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::{oneshot, watch};

use crate::connect_string::ConnectString;
use crate::driver::{Command, Status};
use crate::machine::{Answer, Call, Input, OnReply, WatcherId};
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
    next_watcher: Arc<AtomicU64>,
}

/// What it takes to go on with a session elsewhere: see [`Options::resume`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Session {
    /// Its number, 0 before there is one.
    pub id: SessionId,
    /// Its password.
    pub password: [u8; 16],
    /// How long the servers keep it without a word from its client.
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
        Client { commands, status, servers, chroot, next_watcher: Arc::default() }
    }

    /// The servers it may connect to, as they were named.
    pub fn servers(&self) -> &[Server] {
        &self.servers
    }

    /// How the client stands with its session.
    pub fn state(&self) -> State {
        self.status.borrow().state
    }

    /// The session.
    pub fn session(&self) -> Session {
        self.status.borrow().session.clone()
    }

    /// Why the last attempt to connect failed, if it did.
    pub fn trouble(&self) -> Option<String> {
        self.status.borrow().trouble.clone()
    }

    /// Waits until there is a connection.
    ///
    /// # Errors
    /// SESSIONEXPIRED or AUTHFAILED when there will never be one.
    pub async fn connected(&self) -> Result<(), Error> {
        let mut status = self.status.clone();
        let settled = |status: &Status| status.state.is_connected() || !status.state.is_alive();
        let state = status.wait_for(settled).await.map_or(State::Closed, |status| status.state);
        match state {
            state if state.is_connected() => Ok(()),
            State::AuthFailed => {
                let error = Error::new(ErrorCode::AuthFailed);
                Err(self.trouble().into_iter().fold(error, Error::because))
            }
            _ => Err(Error::new(ErrorCode::SessionExpired)),
        }
    }

    /// A new listener; see [`Watcher`].
    pub fn watcher(&self) -> Watcher {
        let id = WatcherId(self.next_watcher.fetch_add(1, Ordering::Relaxed));
        let (sender, events) = unbounded_channel();
        // A client that has ended drops the sender, and the watcher hears the end.
        let _ = self.commands.send(Command::Listen(id, sender));
        Watcher { id, events, commands: self.commands.downgrade() }
    }

    /// Shows the servers who the caller is, now and after every reconnect. An empty proof is sent
    /// as null, for schemes that need none.
    ///
    /// A refusal, AUTHFAILED, is the end of this client.
    pub fn add_auth(&self, scheme: &str, auth: &[u8]) -> Pending<()> {
        let (token, answer) = oneshot::channel();
        let (scheme, auth) = (scheme.to_owned(), auth.to_owned());
        self.tell(Input::Authenticate { scheme, auth, token });
        Pending::new(answer, None, body(|_| Ok(())))
    }

    /// Ends the session: its ephemerals are gone, and so are its watches. Requests made before
    /// are answered before. Without a connection the session is left to its timeout.
    pub fn close(&self) -> Pending<()> {
        let (token, answer) = oneshot::channel();
        self.tell(Input::Close(token));
        Pending::new(answer, None, body(|_| Ok(())))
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
        let (token, answer) = oneshot::channel();
        self.tell(Input::Call(Call { op: request.op(), body, on_reply, token }));
        Pending::new(answer, path, read)
    }

    /// A request that sets no watch and fails with any code.
    pub(crate) fn ask<T>(
        &self,
        request: &Request<'_>,
        path: Option<&str>,
        read: impl FnOnce(&mut Reader<'_>) -> Result<T, Error> + Send + 'static,
    ) -> Pending<T> {
        self.call(request, path, OnReply::Nothing, body(read))
    }

    fn tell(&self, input: Input<'static, oneshot::Sender<Answer>>) {
        // The driver ends only after the last client, or with the runtime; then the sender of the
        // answer is dropped with the command, and the caller hears that.
        let _ = self.commands.send(Command::Machine(input));
    }
}
