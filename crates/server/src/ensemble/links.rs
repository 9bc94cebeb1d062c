use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::thread;
use std::time::{Duration, Instant};

use membership::View;
use net::Mailbox;
use peer::Input;
use proto::ServerId;
use quorum_net::{
    Borrower, ElectionEvent, ElectionPort, LeaderEvent, LeaderLink, LearnerEvent, LearnerPort,
    LearnerPortError, LearnerPortSettings,
};
use tracing::{info, warn};
use zab::leader::{Item, LearnerId};
use zab::wire::{FromLeader, FromLearner, Notification};
use zab::{leader, learner, member};

use super::heartbeats::{HeartbeatRepeater, Receiver};
use super::learner_names::LearnerNames;
use super::oracle::listen_to_oracle;
use super::rebuffs::Rebuffs;
use super::settings::{init_limit, member_settings};
use super::tls::watch_keys;
use super::{History, Place};
use crate::client_ports;
use crate::failure::{Failure, FailureSink};
use crate::io::FirstIoThread;
use crate::log_thread::LogMessage;
use crate::metrics::Basic;
use crate::shared::{CoreMessage, Shared};

/// How soon a resting observer notices that the server stops.
const REST_STEP: Duration = Duration::from_millis(20);

/// The connections to the other servers.
///
/// The core calls the methods that send; they never wait. Roles begin and end in the links thread
/// ([`Links::run`]), because closing waits for the threads of the connections.
pub(crate) struct Links {
    shared: Arc<Shared>,
    place: Mutex<Place>,
    history: Arc<History>,
    /// Another one when this server's own election address changes.
    election: RwLock<Arc<ElectionPort>>,
    failures: FailureSink,
    rebuffs: Rebuffs,
    heartbeats: HeartbeatRepeater,
    names: Arc<LearnerNames>,
    role: Mutex<Role>,
    commands: Mailbox<Command>,
}

/// The connections of the present role.
enum Role {
    None,
    Leading(LearnerPort),
    Following {
        link: LeaderLink,
        /// Where observers learn from this server.
        observers: Option<LearnerPort>,
    },
}

impl Role {
    /// Where others learn from this server.
    fn learners(&self) -> Option<&LearnerPort> {
        match self {
            Role::None => None,
            Role::Leading(port) => Some(port),
            Role::Following { observers, .. } => observers.as_ref(),
        }
    }
}

/// What the links thread is asked to do.
enum Command {
    Lead,
    Follow(ServerId),
    FeedObservers,
    Drain,
    Reconfigure(Box<View>),
    Stop,
}

impl Links {
    /// Opens the election port.
    ///
    /// # Errors
    /// When the system has no threads or sockets left.
    pub(crate) fn start(
        shared: Arc<Shared>,
        place: Place,
        history: Arc<History>,
        failures: FailureSink,
    ) -> std::io::Result<Self> {
        let election = open_election_port(&shared, &place, &failures)?;
        watch_keys(&shared, place.tls())?;
        listen_to_oracle(&shared)?;
        let (role, commands) = (Mutex::new(Role::None), Mailbox::new());
        let (place, election) = (Mutex::new(place), RwLock::new(Arc::new(election)));
        let rebuffs = Rebuffs::new(init_limit(&shared.config));
        let heartbeats = HeartbeatRepeater::new(&member_settings(&shared.config).limits);
        let names = Arc::default();
        Ok(Links {
            shared,
            place,
            history,
            election,
            failures,
            rebuffs,
            heartbeats,
            names,
            role,
            commands,
        })
    }

    pub(crate) fn notify(&self, to: ServerId, notification: Notification) {
        self.election().notify(to, notification);
    }

    pub(crate) fn reconnect(&self) {
        self.election().reconnect();
    }

    /// The server list has changed, or is about to.
    pub(crate) fn reconfigure(&self, view: View) {
        self.commands.push(Command::Reconfigure(Box::new(view)));
    }

    pub(crate) fn lead(&self) {
        self.commands.push(Command::Lead);
    }

    pub(crate) fn follow(&self, leader: ServerId) {
        self.commands.push(Command::Follow(leader));
    }

    /// This server has found its place under a leader.
    pub(crate) fn established(&self) {
        self.rebuffs.end();
    }

    /// Lets observers learn from this follower.
    pub(crate) fn feed_observers(&self) {
        self.commands.push(Command::FeedObservers);
    }

    /// Ends the role; the log thread has the last word.
    pub(crate) fn drain(&self) {
        self.commands.push(Command::Drain);
    }

    pub(crate) fn to_learner(&self, to: LearnerId, items: Vec<Item>) {
        if items.iter().any(|item| matches!(item, Item::Say(FromLeader::Heartbeat))) {
            self.heartbeats.sent(Receiver::Learner(to));
        }
        if let Some(port) = self.role().learners() {
            self.shared.metrics.to_learner(to, &items, &self.shared.clock);
            port.send(to, items);
        }
    }

    pub(crate) fn close_learner(&self, learner: LearnerId, why: &leader::Closed) {
        warn!("Closing the connection from {}: {why}", self.names.of(learner));
        if let Some(port) = self.role().learners() {
            port.close(learner);
        }
    }

    pub(crate) fn to_leader(&self, messages: Vec<FromLearner>) {
        if messages.iter().any(|message| matches!(message, FromLearner::Heartbeat)) {
            self.heartbeats.sent(Receiver::Leader);
        }
        if let Role::Following { link, .. } = &*self.role() {
            link.send(messages);
        }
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
                    Command::Follow(leader) => self.begin_following(leader),
                    Command::FeedObservers => self.begin_feeding(),
                    Command::Drain => {
                        self.end_role();
                        self.rest_as_observer();
                        info!("LOOKING for a leader");
                        self.history.log_thread.push(LogMessage::Drain);
                    }
                    Command::Reconfigure(view) => self.take_view(&view),
                    Command::Stop => {
                        // Votes first: when the others notice that their leader is gone, nobody
                        // waits for its vote.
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
                    port.send(learner, vec![Item::Say(FromLeader::Heartbeat)]);
                }
                _ => {}
            }
        }
    }

    /// Not all observers look for a new leader at once: each rests for a part of the time that is
    /// configured. Source: `Observer.waitForReconnectDelay`, `waitForObserverElectionDelay`.
    fn rest_as_observer(&self) {
        let rest_max = self.place().observer_rest_max(&self.shared.config);
        if rest_max.is_zero() {
            return;
        }
        let part = getrandom::u32().unwrap_or(u32::MAX);
        let rest = rest_max.mul_f64(f64::from(part) / f64::from(u32::MAX));
        info!("resting {} ms before looking for a leader", rest.as_millis());
        let end = Instant::now() + rest;
        while Instant::now() < end && !self.shared.is_stopping() {
            thread::sleep(REST_STEP.min(end.saturating_duration_since(Instant::now())));
        }
    }

    /// Follows the servers to where they are now, this one included.
    fn take_view(&self, view: &View) {
        let mut place = self.place();
        let has_moved = place.reconfigure(view);
        let changed = match has_moved {
            true => self.reopen_election_port(&place),
            false => self.election().set_members(&place.voices()),
        };
        let me = place.me;
        drop(place);
        if let Err(error) = changed {
            let what = format!("the votes of a new server list ({error})");
            self.failures.report(Failure::ElectionPort(what));
        }
        self.shared.take_members(view.committed().list());
        client_ports::follow(&self.shared, me);
    }

    /// The old one first: it may have one of the new addresses.
    fn reopen_election_port(&self, place: &Place) -> std::io::Result<()> {
        self.election().stop();
        let new = Arc::new(open_election_port(&self.shared, place, &self.failures)?);
        *self.election.write().unwrap_or_else(PoisonError::into_inner) = new;
        Ok(())
    }

    /// The lock is held until the port is in its place: whoever connects is answered through it.
    fn begin_leading(&self) {
        let settings = self.place().learner_port(&self.shared.config, self.shared.limits);
        let mut role = self.role();
        match self.serve_learners(settings) {
            Ok(port) => *role = Role::Leading(port),
            // Nobody comes, so the leader gives up in time and another one is elected.
            Err(error) => warn!("cannot lead: {error}"),
        }
    }

    fn begin_feeding(&self) {
        let settings = self.place().observer_port(&self.shared.config, self.shared.limits);
        let (Some(settings), Role::Following { observers, .. }) = (settings, &mut *self.role())
        else {
            return;
        };
        match self.serve_learners(settings) {
            Ok(port) => *observers = Some(port),
            Err(error) => warn!("no observer can learn from this server: {error}"),
        }
    }

    fn serve_learners(
        &self,
        mut settings: LearnerPortSettings,
    ) -> Result<LearnerPort, LearnerPortError> {
        settings.borrower = self.borrower();
        let (core, names) = (self.shared.clone(), self.names.clone());
        let events = move |event| {
            names.observe(&event);
            core.metrics.learner_event(&event, &core.clock);
            tell(&core, learner_inputs(event));
        };
        self.shared.metrics.forget_learners();
        LearnerPort::start(settings, self.history.clone(), Arc::new(events))
    }

    fn begin_following(&self, leader: ServerId) {
        let config = &self.shared.config;
        let mut role = self.role();
        let masters = self.place().masters(config, leader);
        let settings = self.place().leader_link(config, self.shared.limits, leader);
        let started = match settings {
            Some(mut settings) => {
                settings.masters = masters.iter().flat_map(|(_, at)| at.clone()).collect();
                settings.borrower = self.borrower();
                settings.rest = self.rebuffs.rest_before(leader);
                if !settings.rest.is_zero() {
                    let ms = settings.rest.as_millis();
                    info!(
                        "attempts to follow server {leader} have failed: the next begins in {ms} ms"
                    );
                }
                let core = self.shared.clone();
                let events = move |event| {
                    if let LeaderEvent::Connected(address) = &event {
                        let master = masters.iter().find(|(_, at)| at.contains(address));
                        core.learns_from(master.map_or(leader, |(master, _)| *master));
                    }
                    tell(&core, leader_inputs(event));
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
                warn!("cannot follow server {leader}: {error}");
                let gone = member::Input::Learner(learner::Input::Disconnected);
                tell(&self.shared, vec![Input::Member(gone)]);
            }
        }
    }

    /// Who reads the connections to leader and learners, if not their own threads.
    fn borrower(&self) -> Option<Arc<dyn Borrower>> {
        let borrower = || Arc::new(FirstIoThread(Arc::downgrade(&self.shared))) as _;
        self.shared.is_cramped().then(borrower)
    }

    /// Closes without the lock: the threads that end may want to send something first.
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

    fn place(&self) -> MutexGuard<'_, Place> {
        self.place.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn role(&self) -> MutexGuard<'_, Role> {
        self.role.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn open_election_port(
    shared: &Arc<Shared>,
    place: &Place,
    failures: &FailureSink,
) -> std::io::Result<ElectionPort> {
    let (core, failures) = (shared.clone(), failures.clone());
    let events = move |event| {
        let input = match event {
            ElectionEvent::Notification { from, notification } => {
                member::Input::Notification { from, notification }
            }
            ElectionEvent::LinkUp(server) => member::Input::LinkUp(server),
            ElectionEvent::LinkDown(server) => member::Input::LinkDown(server),
            ElectionEvent::PortFailed(error) => {
                return failures.report(Failure::ElectionPort(error.to_string()));
            }
        };
        tell(&core, vec![Input::Member(input)]);
    };
    ElectionPort::start(place.election(&shared.config), Arc::new(events))
}

/// Gives the core what arrived together, and lets it work on the spot if it is free.
fn tell(shared: &Shared, inputs: Vec<Input>) {
    if !inputs.is_empty() {
        shared.core.push_and_run(CoreMessage::Inputs(inputs), shared);
    }
}

fn learner_inputs(event: LearnerEvent) -> Vec<Input> {
    let one = |input| vec![Input::Member(member::Input::Leader(input))];
    match event {
        LearnerEvent::Connected(learner, _) => one(leader::Input::Connected(learner)),
        LearnerEvent::Packets(learner, packets) => {
            let mut inputs = Vec::with_capacity(packets.len());
            let said = without_surpassed_acks(packets)
                .map(|packet| leader::Input::Packet(learner, packet));
            inputs.extend(said.map(|input| Input::Member(member::Input::Leader(input))));
            inputs
        }
        LearnerEvent::Leaving { .. } => Vec::new(),
        LearnerEvent::Progress(learner) => one(leader::Input::TransferProgress(learner)),
        LearnerEvent::EntriesSent(learner) => one(leader::Input::EntriesSent(learner)),
        LearnerEvent::Disconnected(learner, _) => one(leader::Input::Disconnected(learner)),
    }
}

/// An ACK says how far a disk is: of several in a row the last says it all.
fn without_surpassed_acks(packets: Vec<FromLearner>) -> impl Iterator<Item = FromLearner> {
    let mut packets = packets.into_iter().peekable();
    std::iter::from_fn(move || {
        let mut packet = packets.next()?;
        while let Some(next) = packets.next_if(|next| surpasses(next, &packet)) {
            packet = next;
        }
        Some(packet)
    })
}

/// Not those of NEWLEADER and UPTODATE, which have the counter 0 and are waited for.
fn surpasses(next: &FromLearner, packet: &FromLearner) -> bool {
    let (FromLearner::Ack { zxid: next }, FromLearner::Ack { zxid }) = (next, packet) else {
        return false;
    };
    zxid.counter() > 0 && next.epoch() == zxid.epoch() && next > zxid
}

fn leader_inputs(event: LeaderEvent) -> Vec<Input> {
    let one = |input| vec![Input::Member(member::Input::Learner(input))];
    match event {
        LeaderEvent::Connected(_) => one(learner::Input::Connected),
        LeaderEvent::Packets(packets) => packets
            .into_iter()
            .map(|packet| Input::Member(member::Input::Learner(learner::Input::Packet(packet))))
            .collect(),
        LeaderEvent::Progress => one(learner::Input::TransferProgress),
        LeaderEvent::SnapshotReceived => one(learner::Input::SnapshotReceived),
        LeaderEvent::Disconnected(why) => {
            warn!("No connection to the leader: {why}");
            one(learner::Input::Disconnected)
        }
    }
}

#[cfg(test)]
mod tests {
    use proto::Zxid;

    use super::*;

    fn ack(zxid: i64) -> FromLearner {
        FromLearner::Ack { zxid: Zxid(zxid) }
    }

    #[test]
    fn the_last_ack_stands_for_those_before_it() {
        let touched = Default::default();
        let ping = FromLearner::Ping { zxid: Zxid(0), touched };
        let packets = vec![ack(7 << 32), ack(7 << 32 | 1), ack(7 << 32 | 2), ping.clone()];
        let more = vec![ack(7 << 32 | 3), ack(8 << 32), ack(8 << 32 | 5)];
        let kept: Vec<_> = without_surpassed_acks([packets, more].concat()).collect();
        let expected = [
            ack(7 << 32),
            ack(7 << 32 | 2),
            ping,
            ack(7 << 32 | 3),
            ack(8 << 32),
            ack(8 << 32 | 5),
        ];
        assert_eq!(kept, expected);
    }
}
