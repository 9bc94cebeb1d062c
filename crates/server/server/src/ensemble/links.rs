//! Opens and closes quorum connections as the role changes.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::thread;
use std::time::{Duration, Instant};

use membership::{Membership, View};
use peer::{Input, Output};
use proto::ServerId;
use queues::Mailbox;
use quorum_net::{
    ElectionPort, LeaderEvent, LeaderLink, LearnerPort, LearnerPortError, LearnerPortSettings,
};
use tracing::{info, warn};
use zab::leader::{Item, LearnerId};
use zab::wire::{FromLeader, FromLearner, Transfer};
use zab::{learner, member};

use super::confirm::Confirmations;
use super::election::open_election_port;
use super::heartbeats::{HeartbeatRepeater, Receiver};
use super::history::History;
use super::inputs::{leader_inputs, learner_inputs};
use super::learner_names::LearnerNames;
use super::oracle::spawn_oracle_poller;
use super::pauses::spawn_pause_monitor;
use super::tls::watch_keys;
use super::topology::Topology;
use super::topology::member_settings;
use crate::clients::{self, Clients};
use crate::failure::{Failure, FailureSink};
use crate::observe::events::{EventType, Level};
use crate::observe::metrics::Basic;
use crate::pipeline::{CoreHandle, LogMessage, QuorumSink};
use crate::shared::Shared;

/// How often an observer checks for shutdown during its backoff.
const STOP_CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// The connections to the other servers.
///
/// The core calls the methods that send; they never wait. Roles begin and end in the links thread
/// ([`Links::run`]), because closing waits for the threads of the connections.
pub(crate) struct Links {
    shared: Arc<Shared>,
    core: CoreHandle,
    clients: Arc<Clients>,
    topology: Mutex<Topology>,
    history: Arc<History>,
    /// Replaced when this server's election address changes.
    election: RwLock<Arc<ElectionPort>>,
    failures: FailureSink,
    heartbeats: HeartbeatRepeater,
    confirmations: Confirmations,
    names: Arc<LearnerNames>,
    role: Mutex<Role>,
    commands: Mailbox<Command>,
}

/// The connections of the current role.
enum Role {
    None,
    Leading(LearnerPort),
    Following {
        link: LeaderLink,
        /// Open while this server is an observer master.
        observers: Option<LearnerPort>,
    },
}

impl Role {
    /// The port on which this server serves learners.
    fn learners(&self) -> Option<&LearnerPort> {
        match self {
            Role::None => None,
            Role::Leading(port) => Some(port),
            Role::Following { observers, .. } => observers.as_ref(),
        }
    }
}

/// A message to the links thread.
enum Command {
    Lead,
    Follow { leader: ServerId, backoff: Duration },
    ListenForObservers,
    Drain,
    Reconfigure(Box<View>),
    Confirm(ServerId),
    Stop,
}

impl Links {
    /// Opens the election port.
    ///
    /// # Errors
    /// When threads or sockets are exhausted.
    pub(crate) fn start(
        shared: Arc<Shared>,
        clients: Arc<Clients>,
        topology: Topology,
        history: Arc<History>,
        failures: FailureSink,
    ) -> std::io::Result<Self> {
        let core = history.core.clone();
        let election = open_election_port(&shared, &clients, &core, &topology, &failures)?;
        watch_keys(&shared, topology.tls(), &topology.hosts)?;
        spawn_oracle_poller(&shared, &core)?;
        let limits = member_settings(&shared.config).limits;
        if limits.detects_stalls() {
            spawn_pause_monitor(&shared, &core)?;
        }
        let role = Mutex::new(Role::None);
        let commands = Mailbox::default();
        let topology = Mutex::new(topology);
        let election = RwLock::new(election);
        let heartbeats = HeartbeatRepeater::new(&limits);
        let names = Arc::new(LearnerNames::new(shared.events.clone()));
        Ok(Links {
            shared,
            core,
            clients,
            topology,
            history,
            election,
            failures,
            heartbeats,
            confirmations: Confirmations::default(),
            names,
            role,
            commands,
        })
    }

    /// Ends [`Links::run`].
    pub(crate) fn stop(&self) {
        self.commands.push(Command::Stop);
    }

    /// The links thread.
    pub(crate) fn run(&self) {
        let mut commands = Vec::new();
        loop {
            self.commands.take(&mut commands, self.heartbeats.next_check());
            if commands.is_empty() {
                self.repeat_heartbeats();
            }
            for command in commands.drain(..) {
                match command {
                    Command::Lead => self.begin_leading(),
                    Command::Follow { leader, backoff } => self.begin_following(leader, backoff),
                    Command::ListenForObservers => self.begin_serving_observers(),
                    Command::Drain => {
                        self.end_role();
                        self.observer_backoff();
                        info!("LOOKING for a leader");
                        self.election().reset_backoff();
                        self.history.log_thread.push(LogMessage::Drain);
                    }
                    Command::Reconfigure(view) => self.apply_view(&view),
                    Command::Confirm(server) => {
                        let election = self.topology().election(&self.shared.config);
                        self.confirmations.ask(election, server, self.core.clone());
                    }
                    Command::Stop => {
                        // Close the election port first, so that the next election does not wait
                        // for this server's vote.
                        self.election().stop();
                        self.end_role();
                        return;
                    }
                }
            }
        }
    }

    fn repeat_heartbeats(&self) {
        for receiver in self.heartbeats.overdue() {
            match (receiver, &*self.role()) {
                (Receiver::Leader, Role::Following { link, .. }) => {
                    link.send(vec![FromLearner::Heartbeat])
                }
                (Receiver::Learner(learner), Role::Leading(port)) => {
                    port.send(learner, vec![Item::Packet(FromLeader::Heartbeat)]);
                }
                _ => {}
            }
        }
    }

    /// Waits a random part of the configured delay, so that observers do not all reconnect at once.
    /// Source: `Observer.waitForReconnectDelay`, `waitForObserverElectionDelay`.
    fn observer_backoff(&self) {
        let backoff_max = self.topology().observer_backoff_max(&self.shared.config);
        // In a leader transfer it goes on serving, and its clients wait.
        if backoff_max.is_zero() || self.shared.status.is_serving() {
            return;
        }
        let part = getrandom::u32().unwrap_or(u32::MAX);
        let delay = backoff_max.mul_f64(f64::from(part) / f64::from(u32::MAX));
        info!("Observer backoff: waiting {} ms before looking for a leader", delay.as_millis());
        let end = Instant::now() + delay;
        while Instant::now() < end && !self.shared.status.is_stopping() {
            thread::sleep(STOP_CHECK_INTERVAL.min(end.saturating_duration_since(Instant::now())));
        }
    }

    /// Applies a new membership to the election port and the client port.
    fn apply_view(&self, view: &View) {
        let mut topology = self.topology();
        let has_moved = topology.reconfigure(view);
        let changed = if has_moved {
            self.reopen_election_port(&topology)
        } else {
            self.election().set_members(&topology.election_peers())
        };
        let me = topology.me;
        drop(topology);
        if let Err(error) = changed {
            let what = format!("cannot apply the new membership to the election port: {error}");
            self.failures.report(Failure::ElectionPort(what));
        }
        let before = self.shared.status.members();
        self.shared.status.set_members(view.committed().list());
        if let Some(change) = change_text(&before, &self.shared.status.members()) {
            self.shared.events.record(EventType::Reconfiguration, Level::Info, change);
        }
        if let Some(own) = self.shared.status.members().members.get(&me)
            && before.members.get(&me).is_none_or(|old| old != own)
        {
            clients::report_unapplied_ports(&self.shared.config, before.members.get(&me), own);
        }
        clients::rebind(&self.clients, &self.shared.status.members(), me);
    }

    /// Closes the old port first, because it may hold one of the new addresses.
    fn reopen_election_port(&self, topology: &Topology) -> std::io::Result<()> {
        self.election().stop();
        let new =
            open_election_port(&self.shared, &self.clients, &self.core, topology, &self.failures)?;
        *self.election.write().unwrap_or_else(PoisonError::into_inner) = new;
        Ok(())
    }

    /// Holds the role lock until the port is stored, so that replies to early learners are not
    /// lost.
    fn begin_leading(&self) {
        let settings = self.topology().learner_port(&self.shared.config, self.shared.limits);
        let mut role = self.role();
        match self.serve_learners(settings) {
            Ok(port) => *role = Role::Leading(port),
            // No learner can connect, so the leader times out and a new election starts.
            Err(error) => warn!("Cannot lead: {error}"),
        }
    }

    fn begin_serving_observers(&self) {
        let settings = self.topology().observer_port(&self.shared.config, self.shared.limits);
        let (Some(settings), Role::Following { observers, .. }) = (settings, &mut *self.role())
        else {
            return;
        };
        match self.serve_learners(settings) {
            Ok(port) => *observers = Some(port),
            Err(error) => warn!("Cannot serve observers on observerMasterPort: {error}"),
        }
    }

    fn serve_learners(
        &self,
        mut settings: LearnerPortSettings,
    ) -> Result<LearnerPort, LearnerPortError> {
        settings.reactor = Some(self.clients.clone());
        let shared = self.shared.clone();
        let core = self.core.clone();
        let names = self.names.clone();
        let events = move |event| {
            names.observe(&event);
            shared.metrics.learner_event(&event, &shared.clock);
            core.post_all(learner_inputs(event));
        };
        self.shared.metrics.forget_learners();
        LearnerPort::start(settings, self.history.clone(), Arc::new(events))
    }

    fn begin_following(&self, leader: ServerId, backoff: Duration) {
        let config = &self.shared.config;
        self.shared.status.set_leader(leader);
        let mut role = self.role();
        let masters = self.topology().masters(config, leader);
        let settings = self.topology().leader_link(config, leader);
        let started = match settings {
            Some(mut settings) => {
                settings.masters = masters.iter().flat_map(|(_, at)| at.clone()).collect();
                settings.reactor = Some(self.clients.clone());
                settings.backoff = backoff;
                if !settings.backoff.is_zero() {
                    let ms = settings.backoff.as_millis();
                    info!("Repeatedly failed to follow server {leader}; retrying in {ms} ms");
                }
                let status = self.shared.status.clone();
                let core = self.core.clone();
                let events = move |event| {
                    if let LeaderEvent::Connected(address) = &event {
                        let master = masters.iter().find(|(_, at)| at.contains(address));
                        status.set_learner_master(master.map_or(leader, |(master, _)| *master));
                    }
                    core.post_all(leader_inputs(event));
                };
                LeaderLink::connect(settings, self.history.clone(), Arc::new(events))
                    .map_err(|error| error.to_string())
            }
            None => Err("it is not in the server list".to_owned()),
        };
        match started {
            Ok(link) => *role = Role::Following { link, observers: None },
            Err(error) => {
                drop(role);
                warn!("Cannot follow server {leader}: {error}");
                let gone = member::Input::Learner(learner::Input::Disconnected);
                self.core.post(Input::Member(gone));
            }
        }
    }

    /// Closes the connections of the role without holding its lock, which the exiting threads may
    /// need to send.
    fn end_role(&self) {
        let role = std::mem::replace(&mut *self.role(), Role::None);
        match role {
            Role::None => {}
            Role::Leading(port) => port.stop(),
            Role::Following { link, observers } => {
                if let Some(port) = observers {
                    port.stop();
                }
                let began_ms = self.shared.clock.monotonic_ms();
                link.stop();
                let took_ms = self.shared.clock.monotonic_ms() - began_ms;
                self.shared.metrics.basic(Basic::SocketClosingTime).add(took_ms);
            }
        }
        self.heartbeats.clear();
        self.names.clear();
    }

    fn election(&self) -> Arc<ElectionPort> {
        self.election.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn topology(&self) -> MutexGuard<'_, Topology> {
        self.topology.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn role(&self) -> MutexGuard<'_, Role> {
        self.role.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl QuorumSink for Links {
    fn send_to_learner(&self, to: LearnerId, items: Vec<Item>) {
        for item in &items {
            match item {
                Item::Packet(
                    FromLeader::Heartbeat | FromLeader::Unheard | FromLeader::Uncommitted,
                ) => self.heartbeats.sent(Receiver::Learner(to)),
                Item::Packet(FromLeader::UpToDate) => {
                    self.names.joined(to, &self.shared.status.members())
                }
                Item::Packet(FromLeader::Transfer(Transfer::HandOver(_))) => {
                    self.names.dismiss_all()
                }
                _ => {}
            }
        }
        if let Some(port) = self.role().learners() {
            self.shared.metrics.to_learner(to, &items, &self.shared.clock);
            port.send(to, items);
        }
    }

    fn send_to_leader(&self, packets: Vec<FromLearner>) {
        if packets.iter().any(|packet| matches!(packet, FromLearner::Heartbeat)) {
            self.heartbeats.sent(Receiver::Leader);
        }
        if let Role::Following { link, .. } = &*self.role() {
            link.send(packets);
        }
    }

    fn control(&self, output: Output) {
        match output {
            Output::Notify { to, notification } => self.election().notify(to, notification),
            Output::Reconnect => self.election().reconnect(),
            Output::RenewElectionLinks => self.election().renew_links(),
            Output::Confirm(server) => self.commands.push(Command::Confirm(server)),
            Output::Lead => self.commands.push(Command::Lead),
            Output::Follow { leader, backoff_ms } => {
                let backoff = Duration::from_millis(backoff_ms.unsigned_abs());
                self.commands.push(Command::Follow { leader, backoff });
            }
            Output::ListenForObservers => self.commands.push(Command::ListenForObservers),
            Output::Drain => {
                self.names.dismiss_all();
                self.commands.push(Command::Drain);
            }
            Output::Reconfigured(view) => self.commands.push(Command::Reconfigure(Box::new(view))),
            Output::CloseLearner(learner, why) => {
                warn!("Closing the connection from {}: {why}", self.names.of(learner));
                self.names.lost(learner, &why);
                if let Some(port) = self.role().learners() {
                    port.close(learner);
                }
            }
            _ => {}
        }
    }
}

/// Describes a change of the server list; `None` if both lists have the same servers.
fn change_text(before: &Membership, after: &Membership) -> Option<String> {
    let line = |list: &Membership, id| list.members.get(id).map(ToString::to_string);
    let changed = after.members.iter().filter(|(id, _)| line(before, *id) != line(after, *id));
    let removed = before.members.keys().filter(|id| !after.members.contains_key(id));
    let mut changes = Vec::from_iter(removed.map(|id| format!("server {id} is removed")));
    changes.extend(changed.map(|(id, member)| format!("server.{id}={member}")));
    (!changes.is_empty()).then(|| format!("The server list has changed: {}", changes.join(", ")))
}
