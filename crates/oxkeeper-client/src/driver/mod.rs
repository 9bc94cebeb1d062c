//! Runs the state machine with a clock, sockets and callers, as one tokio task per client.

mod connect;
mod link;
mod probe;

use std::collections::HashMap;
use std::time::Instant;

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::{oneshot, watch};
use tracing::{debug, info, warn};

use crate::machine::{Input, Machine, Output, Reply, Settings, WatcherId};
use crate::{Event, Server, Session, State};
pub(crate) use connect::{ConnectOptions, Connector, Prover};
use link::{Link, LinkEvent};
use probe::Probe;

type Token = oneshot::Sender<Reply>;

/// A message from a handle or a watcher to the task.
#[derive(Debug)]
pub(crate) enum Command {
    Machine(Input<'static, Token>),
    Listen(WatcherId, UnboundedSender<Event>),
}

/// The state that the task publishes to all handles.
#[derive(Debug, Clone)]
pub(crate) struct Status {
    pub state: State,
    pub session: Session,
    /// Why the last connection or connection attempt failed.
    pub last_error: Option<String>,
    pub valid_until: Option<Instant>,
    /// How often the client has connected.
    pub connections: u64,
}

/// The most commands handled before the socket is polled again.
const COMMANDS_MAX: usize = 256;

/// Spawns the client's task.
pub(crate) fn spawn(
    settings: Settings,
    options: ConnectOptions,
) -> (UnboundedSender<Command>, watch::Receiver<Status>) {
    let (commands, receiver) = unbounded_channel();
    let machine = Machine::new(Instant::now(), settings, seed());
    let status = Status {
        state: State::Connecting,
        session: machine.session().clone(),
        last_error: None,
        valid_until: None,
        connections: 0,
    };
    let (sender, status) = watch::channel(status);
    let driver = Driver {
        machine,
        probe: Probe::new(options.tls.clone()),
        link: Link::new(options),
        server: None,
        listeners: HashMap::new(),
        status: sender,
    };
    tokio::spawn(driver.run(receiver));
    (commands, status)
}

/// The seed only spreads clients over servers, so the process id is a good enough fallback.
fn seed() -> u64 {
    getrandom::u64().unwrap_or_else(|_| u64::from(std::process::id()))
}

struct Driver {
    machine: Machine<Token>,
    link: Link,
    /// The server of the last attempt to connect.
    server: Option<Server>,
    probe: Probe,
    listeners: HashMap<WatcherId, UnboundedSender<Event>>,
    status: watch::Sender<Status>,
}

impl Driver {
    /// Runs until every handle is dropped and the session is closed.
    async fn run(mut self, mut commands: UnboundedReceiver<Command>) {
        let mut batch = Vec::new();
        let mut has_callers = true;
        while has_callers || !self.machine.has_ended() {
            let due = self.machine.poll_timeout();
            tokio::select! {
                count = commands.recv_many(&mut batch, COMMANDS_MAX), if has_callers => {
                    if count == 0 {
                        has_callers = false;
                        // No caller awaits this result.
                        self.handle(Input::Close(oneshot::channel().0));
                    }
                    batch.drain(..).for_each(|command| self.on_command(command));
                }
                event = self.link.next() => self.on_link_event(event),
                (server, is_read_write) = self.probe.next() => {
                    self.handle(Input::Probed { server, is_read_write });
                }
                () = sleep_until(due) => self.handle(Input::Timeout),
            }
            self.execute_outputs();
        }
    }

    fn handle(&mut self, input: Input<'_, Token>) {
        self.machine.handle(Instant::now(), input);
    }

    fn on_command(&mut self, command: Command) {
        match command {
            // After the session has ended, dropping the sender ends the watcher's stream at once.
            Command::Listen(_, listener) if self.machine.has_ended() => drop(listener),
            Command::Listen(id, listener) => drop(self.listeners.insert(id, listener)),
            Command::Machine(input) => {
                if let Input::Forget(id) = &input {
                    self.listeners.remove(id);
                }
                self.handle(input);
            }
        }
    }

    fn on_link_event(&mut self, event: LinkEvent) {
        match event {
            LinkEvent::Connected(logins) => self.handle(Input::Connected(logins)),
            LinkEvent::Input => {
                let now = Instant::now();
                let machine = &mut self.machine;
                let good = self.link.frames(|frame| machine.handle(now, Input::Frame(frame)));
                if let Err(reason) = good {
                    self.on_failure(reason);
                }
            }
            LinkEvent::Output => {}
            LinkEvent::Closed(reason) => self.on_failure(reason),
        }
    }

    fn on_failure(&mut self, reason: String) {
        self.note_failure(reason);
        self.handle(Input::Disconnected);
    }

    fn note_failure(&self, reason: String) {
        // A server closes the connection after the session.
        if !self.machine.has_ended() {
            warn!(session = %self.machine.session().id, reason, "connection failed");
        }
        self.status.send_modify(|status| status.last_error = Some(reason));
    }

    /// Executes the state machine's outputs.
    fn execute_outputs(&mut self) {
        // Published before the reply that it follows from. No task waits for it, so none is woken.
        self.status.send_if_modified(|status| {
            status.valid_until = self.machine.valid_until();
            false
        });
        while let Some(output) = self.machine.poll_output() {
            match output {
                Output::Connect { server, attempt } => {
                    debug!(%server, "connecting");
                    self.server = Some(server.clone());
                    self.link.connect(server, attempt);
                }
                Output::Failure(why) => self.note_failure(self.link.describe(&why)),
                Output::Disconnect => self.link.close(),
                Output::Probe(server) => self.probe.start(server),
                Output::Reply(token, reply) => {
                    // The caller may have stopped waiting.
                    let _ = token.send(reply);
                }
                Output::Event(watchers, event) => {
                    for listener in watchers.iter().filter_map(|id| self.listeners.get(id)) {
                        let _ = listener.send(event.clone());
                    }
                }
                Output::State(state) => self.on_state(state),
                Output::LoggedIn => self.broadcast(&Event::LoggedIn),
            }
        }
        self.machine.take_bytes(self.link.output());
        if let Err(reason) = self.link.flush() {
            self.on_failure(reason);
            // This recurses only once: nothing is sent on a closed connection.
            self.execute_outputs();
        }
    }

    fn broadcast(&self, event: &Event) {
        for listener in self.listeners.values() {
            let _ = listener.send(event.clone());
        }
    }

    fn trace(&self, state: State) {
        let Session { id: session, timeout, .. } = self.machine.session();
        let server = self.server.as_ref().map(tracing::field::display);
        match state {
            State::Connected => info!(%session, server, ?timeout, "connected"),
            State::ConnectedReadOnly => info!(%session, server, ?timeout, "connected read-only"),
            State::Expired => warn!(%session, "session expired"),
            State::AuthFailed => warn!(%session, server, "login refused"),
            State::Closed => debug!(%session, "session closed"),
            // The failure of the connection was reported, with its cause.
            State::Connecting => {}
        }
    }

    fn on_state(&mut self, state: State) {
        self.status.send_modify(|status| {
            status.state = state;
            status.session = self.machine.session().clone();
            if state.is_connected() {
                status.last_error = None;
                status.connections += 1;
            }
        });
        self.trace(state);
        self.broadcast(&Event::State(state));
        if !state.is_alive() {
            // Dropping the senders ends each watcher's stream after the last event.
            self.listeners.clear();
        }
    }
}

async fn sleep_until(due: Option<Instant>) {
    match due {
        Some(due) => tokio::time::sleep_until(due.into()).await,
        None => std::future::pending().await,
    }
}
