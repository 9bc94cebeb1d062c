use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, TryLockError, mpsc};

use net::Mailbox;
use peer::{DiskDuty, Input, Notice, Output, Peer, take_leaving_room};
use tracing::{debug, error, info, warn};
use zab::ServerState;
use zab::leader::{Item, LearnerId};
use zab::wire::FromLearner;

use crate::ensemble::{Links, role_log};
use crate::io::IoMessage;
use crate::log_thread::LogMessage;
use crate::metrics::{Counter, KeyedCounter, namespace};
use crate::shared::{CoreMessage, Shared, State};
use crate::snapshot_thread::SnapshotThread;

/// Whoever has at most so many requests or transactions for the core runs it on the spot. With
/// more, two threads at work are better than two wake-ups saved, unless the server
/// [is cramped](Shared::is_cramped).
pub(crate) const RUN_HERE_MAX: usize = 8;

/// One round for what a thread brings, and one for what came meanwhile. Then its own work goes on.
const ROUNDS_HERE_MAX: usize = 2;

/// What a busy leader sends a learner at once, about.
const USUAL_ITEMS: usize = 32;

/// The peer, and the ways out of it.
///
/// One round: take everything that has arrived, let the peer see it, apply what is committed,
/// hand out what the peer wants. Nothing here waits for a disk or a socket.
pub(crate) struct Core {
    peer: Peer,
    log: Arc<Mailbox<LogMessage>>,
    snapshots: SnapshotThread,
    /// The other servers of an ensemble.
    links: Option<Arc<Links>>,
    /// What goes to learners, gathered so that each gets it at once.
    to_learners: Vec<(LearnerId, Vec<Item>)>,
    to_leader: Vec<FromLearner>,
    /// I/O threads with new messages.
    to_wake: Vec<u16>,
    messages: Vec<CoreMessage>,
    is_stopping: bool,
}

/// The way to the core.
///
/// A core round needs no thread of its own: whoever has something for the core may run it if it
/// is free. That saves the two wake-ups that cost a single request most of its time. Whoever has
/// much for it leaves it to the core thread, which also minds the timers.
///
/// Who finds the core busy wakes nobody. So whoever lets go of it looks into the inbox afterwards.
pub(crate) struct CoreGate {
    inbox: Mailbox<CoreMessage>,
    core: Mutex<Option<Core>>,
    /// When the core thread looks at the timers next, on the monotonic clock.
    sleeps_until_ms: AtomicI64,
}

impl CoreGate {
    /// Closed until [`CoreGate::open`]; messages wait.
    pub(crate) fn new() -> Self {
        CoreGate {
            inbox: Mailbox::new(),
            core: Mutex::new(None),
            sleeps_until_ms: AtomicI64::new(i64::MAX),
        }
    }

    pub(crate) fn open(&self, core: Core) {
        *self.lock() = Some(core);
    }

    /// For the core thread.
    pub(crate) fn push(&self, message: CoreMessage) {
        self.inbox.push(message);
    }

    /// Runs a round with `message` here if the core is free. The caller holds no lock.
    pub(crate) fn push_and_run(&self, message: CoreMessage, shared: &Shared) {
        self.inbox.push_quietly(message);
        self.run_here(shared);
    }

    /// As [`CoreGate::push_and_run`], with one round for all that `gather` gives to that: the core is
    /// busy meanwhile.
    pub(crate) fn gather_and_run(&self, shared: &Shared, gather: impl FnOnce()) {
        let gate = self.core.try_lock();
        gather();
        drop(gate);
        if !self.inbox.is_empty() {
            self.run_here(shared);
        }
    }

    fn run_here(&self, shared: &Shared) {
        for _ in 0..ROUNDS_HERE_MAX {
            let mut gate = match self.core.try_lock() {
                Ok(gate) => gate,
                Err(TryLockError::WouldBlock) => return,
                // The core thread ends the process.
                Err(TryLockError::Poisoned(_)) => break,
            };
            let Some(core) = gate.as_mut() else { break };
            core.round(shared);
            if core.deadline_ms() < self.sleeps_until_ms.load(Relaxed) || core.is_stopping {
                break;
            }
            drop(gate);
            if self.inbox.is_empty() {
                return;
            }
        }
        self.inbox.nudge();
    }

    /// Lets `change` have the peer while nobody else has it; `None` if there is none.
    pub(crate) fn with_peer<T>(&self, change: impl FnOnce(&mut Peer) -> T) -> Option<T> {
        let changed = self.lock().as_mut().map(|core| change(&mut core.peer));
        if !self.inbox.is_empty() {
            self.inbox.nudge();
        }
        changed
    }

    /// The core thread: runs until it is told to stop.
    pub(crate) fn run(&self, shared: &Shared) {
        loop {
            let until_ms = self.sleeps_until_ms.load(Relaxed);
            let deadline = (until_ms != i64::MAX).then(|| shared.clock.instant(until_ms));
            self.inbox.wait(deadline);
            let mut gate = self.lock();
            let Some(core) = gate.as_mut() else { return };
            core.round(shared);
            if core.is_stopping {
                let core = gate.take();
                drop(gate);
                core.into_iter().for_each(Core::finish);
                return;
            }
            self.sleeps_until_ms.store(core.deadline_ms(), Relaxed);
        }
    }

    /// A core that panicked in the middle of a round is not to be used: the process ends then.
    fn lock(&self) -> MutexGuard<'_, Option<Core>> {
        self.core.lock().expect("no round of the core was cut short")
    }
}

impl Core {
    pub(crate) fn new(
        peer: Peer,
        log: Arc<Mailbox<LogMessage>>,
        snapshots: SnapshotThread,
        links: Option<Arc<Links>>,
    ) -> Self {
        Core {
            peer,
            log,
            snapshots,
            links,
            to_learners: Vec::new(),
            to_leader: Vec::new(),
            to_wake: Vec::new(),
            messages: Vec::new(),
            is_stopping: false,
        }
    }

    fn round(&mut self, shared: &Shared) {
        shared.core.inbox.drain(&mut self.messages);
        self.handle(shared);
        self.apply(shared);
        self.wake(shared);
    }

    fn deadline_ms(&self) -> i64 {
        self.peer.poll_timeout().unwrap_or(i64::MAX)
    }

    fn handle(&mut self, shared: &Shared) {
        shared.metrics.round_started(&shared.clock);
        let now = shared.clock.now();
        let tree = shared.tree();
        self.peer.foresee(self.messages.iter().flat_map(CoreMessage::inputs), &tree);
        for message in self.messages.drain(..) {
            match message {
                CoreMessage::Input(input) => {
                    shared.metrics.arrived(&input, &shared.clock);
                    self.peer.handle(now, input, &tree);
                }
                CoreMessage::Inputs(inputs) => {
                    inputs.into_iter().for_each(|input| self.peer.handle(now, input, &tree));
                }
                CoreMessage::Inspect(look) => look(&self.peer),
                CoreMessage::Stop => self.is_stopping = true,
            }
        }
        if self.deadline_ms() <= now.monotonic_ms {
            self.peer.handle(now, Input::Timeout, &tree);
        }
    }

    /// After the last round: the log writes what it has, a snapshot is given up.
    fn finish(mut self) {
        self.log.push(LogMessage::Stop { committed: self.peer.committed_upto() });
        self.snapshots.stop();
    }

    /// What the peer wants goes out while the tree is still held: whoever sees the new state
    /// finds the events about it in its mailbox.
    ///
    /// What the log has to write goes first: the disk is the slowest.
    ///
    /// Other servers are written to on the spot, which nobody waits for who wants to read.
    fn apply(&mut self, shared: &Shared) {
        self.hand_out(shared);
        self.send_to_servers();
        while self.peer.wants_apply() {
            let began_ms = shared.clock.monotonic_ms();
            let mut tree = shared.tree_mut();
            let mut watches = shared.watches();
            self.peer.apply(&mut tree, &mut watches);
            shared.metrics.applied(tree.last_processed(), began_ms, &shared.clock);
            self.hand_out(shared);
            drop((tree, watches));
            self.wake(shared);
            self.send_to_servers();
        }
    }

    fn hand_out(&mut self, shared: &Shared) {
        while let Some(output) = self.peer.poll_output() {
            if self.links.is_some() {
                shared.metrics.member_wants(&output, &shared.clock);
            }
            match output {
                Output::Append(batch) => {
                    shared.metrics.proposed(&batch, &shared.clock);
                    self.log.push(LogMessage::Append(batch));
                }
                Output::ToIo { io, batch } => {
                    shared.metrics.sending(&batch);
                    shared.io[usize::from(io)].push(IoMessage::Batch(batch));
                    self.to_wake.push(io);
                }
                Output::Snapshot(snapshot) => {
                    let (done, is_logged) = mpsc::channel();
                    self.log.push(LogMessage::Roll(done));
                    self.snapshots.begin(snapshot, is_logged);
                }
                Output::SnapshotEnded(ended) => self.snapshots.discard(ended),
                Output::Notice(notice) => {
                    // Also for a repaired server, which reconnects once before it serves.
                    if let (Notice::Established { .. }, Some(links)) = (&notice, &self.links) {
                        links.established();
                    }
                    note(&notice, shared);
                }
                Output::ToLearner(learner, item) => self.gather(learner, item),
                Output::ToLeader(message) => self.to_leader.push(message),
                Output::Disk(duty) => self.duty(duty),
                Output::KeepView(view) => self.log.push(LogMessage::KeepView(Box::new(view))),
                Output::Checkpoint { committed } => {
                    self.log.push(LogMessage::Checkpoint { committed })
                }
                Output::Serve(state) => {
                    if state == ServerState::Looking {
                        // Tools wait for the first words.
                        info!("Read-only server started: no leader is found, reads are answered");
                    } else if self.links.is_some() {
                        let config = self.peer.member_of().map(|member| member.config().as_str());
                        shared.metrics.config_written(config.map_or(0, str::len));
                    }
                    shared.serve(state);
                }
                Output::HangUp => {
                    shared.set_state(State::Electing);
                    shared.io.iter().for_each(|io| io.send(IoMessage::HangUp));
                }
                other => self.change_links(other),
            }
        }
    }

    fn duty(&mut self, duty: DiskDuty) {
        let snapshot = if duty.replaces_tree() { self.snapshots.give_up() } else { None };
        self.log.push(LogMessage::Duty(duty, snapshot));
    }

    fn gather(&mut self, learner: LearnerId, item: Item) {
        match self.to_learners.iter_mut().find(|(to, _)| *to == learner) {
            Some((_, items)) => items.push(item),
            None => {
                let mut items = Vec::with_capacity(USUAL_ITEMS);
                items.push(item);
                self.to_learners.push((learner, items));
            }
        }
    }

    fn send_to_servers(&mut self) {
        let Some(links) = &self.links else { return };
        for (learner, items) in self.to_learners.drain(..) {
            links.to_learner(learner, items);
        }
        if !self.to_leader.is_empty() {
            links.to_leader(take_leaving_room(&mut self.to_leader));
        }
    }

    /// Votes, and connections that come and go.
    fn change_links(&mut self, output: Output) {
        // In order with what is to be sent.
        self.send_to_servers();
        let Some(links) = &self.links else { return };
        match output {
            Output::Notify { to, notification } => links.notify(to, notification),
            Output::Reconnect => links.reconnect(),
            Output::Lead => links.lead(),
            Output::Follow { leader } => links.follow(leader),
            Output::FeedObservers => links.feed_observers(),
            Output::CloseLearner(learner, why) => links.close_learner(learner, &why),
            Output::Drain => links.drain(),
            Output::Reconfigured(view) => links.reconfigure(view),
            _ => {}
        }
    }

    fn wake(&mut self, shared: &Shared) {
        for io in self.to_wake.drain(..) {
            shared.io[usize::from(io)].wake();
        }
    }
}

fn note(notice: &Notice, shared: &Shared) {
    match notice {
        Notice::DigestMismatch { zxid, count } => {
            shared.metrics.count(Counter::DigestMismatchesCount, 1);
            // Every later transaction is likely to have one, too.
            if count.is_power_of_two() {
                error!(
                    "digest mismatch on txn {zxid}, {count} so far: the tree here is not the \
                     leader's. The servers compare their digests, and the one that differs from a \
                     quorum is repaired"
                );
            }
        }
        Notice::SessionExpired { session, timeout_ms } => {
            shared.metrics.count(Counter::StaleSessionsExpired, 1);
            info!("Expiring session {session}, timeout of {timeout_ms}ms exceeded");
        }
        Notice::QuotaExceeded { prefix, what, current, limit, is_hard } => {
            if let Some(namespace) = namespace(prefix).filter(|_| *is_hard) {
                let errors = KeyedCounter::QuotaExceededErrorPerNamespace;
                shared.metrics.count_keyed(errors, namespace, 1);
            }
            let limit_name = match (*is_hard, *what) {
                (true, "count") => "hardCountLimit",
                (true, _) => "hardByteLimit",
                (false, "count") => "softCountLimit",
                (false, _) => "softByteLimit",
            };
            warn!("Quota exceeded: {prefix} [current {what}={current}, {limit_name}={limit}]");
        }
        Notice::ContainerSwept { path } => {
            info!("Attempting to delete candidate container: {path}");
        }
        Notice::Established { epoch, state, leader } => {
            role_log::established(shared, *state, *leader, *epoch)
        }
        Notice::Repair(notice) => role_log::repair(shared, notice),
        Notice::LeadingEnded(why) => warn!("Leader shutting down: {why}"),
        Notice::DecidesAlone(true) => warn!(
            "the other voter is away and the oracle lets this server decide alone: what is written from \
             now on is on this disk only"
        ),
        Notice::DecidesAlone(false) => info!("this server decides alone no more"),
        Notice::FollowingEnded(why) => warn!("Stopped following the leader: {why}"),
        Notice::UnreadableTxn { zxid, reason } => warn!(
            "the leader sent transaction {zxid}, which cannot be read ({reason}); the connection \
             is closed"
        ),
        Notice::ConfigurationIgnored { zxid } => warn!(
            "the ensemble has a new server list since {zxid}, which this server does not take: set \
             reconfigEnabled=true here as on the others, and restart it"
        ),
        Notice::SessionRefused { conn, session } => {
            debug!(
                "connection {:x} named session {session}, which is gone, or a wrong \
                    password",
                conn.0
            );
        }
    }
}
