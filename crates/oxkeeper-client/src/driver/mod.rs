//! Gives the machine a clock, sockets and callers: one task a client.

mod connect;
mod link;
mod probe;

use std::collections::HashMap;
use std::time::Instant;

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::{oneshot, watch};

use crate::machine::{Answer, Input, Machine, Output, Settings, WatcherId};
use crate::{Event, Session, State};
pub(crate) use connect::Manner;
use link::{Link, Moved};
use probe::Probe;

type Token = oneshot::Sender<Answer>;

/// What handles and watchers say to the task.
#[derive(Debug)]
pub(crate) enum Command {
    Machine(Input<'static, Token>),
    Listen(WatcherId, UnboundedSender<Event>),
}

/// What every handle can see.
#[derive(Debug, Clone)]
pub(crate) struct Status {
    pub state: State,
    pub session: Session,
    /// Why the last attempt to connect failed.
    pub trouble: Option<String>,
}

/// So many commands are taken in before the answers are looked at again.
const COMMANDS_MAX: usize = 256;

/// Starts the task of a client.
pub(crate) fn spawn(
    settings: Settings,
    manner: Manner,
) -> (UnboundedSender<Command>, watch::Receiver<Status>) {
    let (commands, receiver) = unbounded_channel();
    let machine = Machine::new(Instant::now(), settings, seed());
    let status =
        Status { state: State::Connecting, session: machine.session().clone(), trouble: None };
    let (sender, status) = watch::channel(status);
    let driver = Driver {
        machine,
        probe: Probe::new(manner.tls.clone()),
        link: Link::new(manner),
        listeners: HashMap::new(),
        status: sender,
    };
    tokio::spawn(driver.run(receiver));
    (commands, status)
}

/// Only spreads clients over servers, so a system without randomness will do.
fn seed() -> u64 {
    getrandom::u64().unwrap_or_else(|_| u64::from(std::process::id()))
}

struct Driver {
    machine: Machine<Token>,
    link: Link,
    probe: Probe,
    listeners: HashMap<WatcherId, UnboundedSender<Event>>,
    status: watch::Sender<Status>,
}

impl Driver {
    /// Runs until every handle is gone and the session is closed.
    async fn run(mut self, mut commands: UnboundedReceiver<Command>) {
        let mut batch = Vec::new();
        let mut has_callers = true;
        while has_callers || !self.machine.is_over() {
            let due = self.machine.poll_timeout();
            tokio::select! {
                count = commands.recv_many(&mut batch, COMMANDS_MAX), if has_callers => {
                    if count == 0 {
                        has_callers = false;
                        // Nobody waits for this answer.
                        self.handle(Input::Close(oneshot::channel().0));
                    }
                    batch.drain(..).for_each(|command| self.on_command(command));
                }
                moved = self.link.next() => self.on_moved(moved),
                (server, takes_writes) = self.probe.next() => {
                    self.handle(Input::Probed { server, takes_writes });
                }
                () = sleep_until(due) => self.handle(Input::Timeout),
            }
            self.act();
        }
    }

    fn handle(&mut self, input: Input<'_, Token>) {
        self.machine.handle(Instant::now(), input);
    }

    fn on_command(&mut self, command: Command) {
        match command {
            // After the end there is nothing to hear, and who listens learns it at once.
            Command::Listen(_, listener) if self.machine.is_over() => drop(listener),
            Command::Listen(id, listener) => drop(self.listeners.insert(id, listener)),
            Command::Machine(input) => {
                if let Input::Forget(id) = &input {
                    self.listeners.remove(id);
                }
                self.handle(input);
            }
        }
    }

    fn on_moved(&mut self, moved: Moved) {
        match moved {
            Moved::Linked(login) => self.handle(Input::Linked { login }),
            Moved::Input => {
                let now = Instant::now();
                let machine = &mut self.machine;
                let good = self.link.frames(|frame| machine.handle(now, Input::Frame(frame)));
                if let Err(trouble) = good {
                    self.on_trouble(trouble);
                }
            }
            Moved::Output => {}
            Moved::Ended(trouble) => self.on_trouble(trouble),
        }
    }

    fn on_trouble(&mut self, trouble: String) {
        self.status.send_modify(|status| status.trouble = Some(trouble));
        self.handle(Input::Unlinked);
    }

    /// Carries out what the machine wants.
    fn act(&mut self) {
        while let Some(output) = self.machine.poll_output() {
            match output {
                Output::Connect { server, attempt } => self.link.connect(server, attempt),
                Output::Trouble(why) => {
                    let trouble = self.link.trouble(&why);
                    self.status.send_modify(|status| status.trouble = Some(trouble));
                }
                Output::Disconnect => self.link.close(),
                Output::Probe(server) => self.probe.ask(server),
                Output::Answer(token, answer) => {
                    // The caller may have stopped waiting.
                    let _ = token.send(answer);
                }
                Output::Event(watchers, event) => {
                    for listener in watchers.iter().filter_map(|id| self.listeners.get(id)) {
                        let _ = listener.send(event.clone());
                    }
                }
                Output::State(state) => self.on_state(state),
                Output::LoggedIn => self.tell_all(&Event::LoggedIn),
            }
        }
        self.machine.take_bytes(self.link.output());
        if let Err(trouble) = self.link.flush() {
            self.on_trouble(trouble);
            // One level deep: nothing is sent on a connection that was given up.
            self.act();
        }
    }

    fn tell_all(&self, event: &Event) {
        for listener in self.listeners.values() {
            let _ = listener.send(event.clone());
        }
    }

    fn on_state(&mut self, state: State) {
        self.status.send_modify(|status| {
            status.state = state;
            status.session = self.machine.session().clone();
            if state.is_connected() {
                status.trouble = None;
            }
        });
        self.tell_all(&Event::State(state));
        if !state.is_alive() {
            // Watchers hear the end after the last event.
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
