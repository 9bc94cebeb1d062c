//! The core: the peer, and the code that feeds it and dispatches its output.
//!
//! One rule says who runs it. An I/O thread or the log thread that has a small batch for the core
//! runs it if it is idle ([`CoreHandle::run`]). The core thread runs it for everything else: large
//! batches, timers, and the messages of all other threads ([`CoreHandle::post`]).

use std::sync::Arc;

use peer::{ConnId, Input, Peer};
use queues::{Combiner, Turn};

use super::messages::CoreMessage;
use super::outputs::Outputs;
use crate::access::report;
use crate::shared::Shared;

/// A batch of more requests or transactions goes to the core thread: working in parallel with it
/// then gains more than the two context switches cost.
const INLINE_BATCH_MAX: usize = 64;

/// The least time between two searches for connections with too many watches.
const EVICT_INTERVAL_MS: i64 = 10;

type CoreTurn<'a> = Turn<'a, CoreMessage, Core>;

/// The queue into the core. Messages wait until [`CoreHandle::open`].
#[derive(Clone, Default)]
pub(crate) struct CoreHandle(Arc<Combiner<CoreMessage, Core>>);

impl CoreHandle {
    pub(crate) fn open(&self, core: Core) {
        self.0.open(core);
    }

    /// Queues an input. The caller may hold locks.
    pub(crate) fn post(&self, input: Input) {
        self.0.post(CoreMessage::Input(input));
    }

    /// Queues inputs that arrived together.
    pub(crate) fn post_all(&self, inputs: Vec<Input>) {
        if !inputs.is_empty() {
            self.0.post(CoreMessage::Inputs(inputs));
        }
    }

    /// Queues a query, in order with the inputs.
    pub(crate) fn inspect(&self, query: impl FnOnce(&Peer) + Send + 'static) {
        self.0.post(CoreMessage::Inspect(Box::new(query)));
    }

    /// Queues an input for `batch_size` requests or transactions. If they are few and the core is
    /// idle, runs it. The caller holds no lock.
    pub(crate) fn run(&self, batch_size: usize, input: Input) {
        self.run_after(batch_size, || self.post(input));
    }

    /// As [`CoreHandle::run`], for all that `gather` posts. Reserving the core first keeps those
    /// posts from waking the core thread.
    pub(crate) fn run_after(&self, batch_size: usize, gather: impl FnOnce()) {
        let try_turn = || (batch_size <= INLINE_BATCH_MAX).then(|| self.0.try_turn()).flatten();
        let turn = try_turn();
        gather();
        if let Some(turn) = turn.or_else(try_turn) {
            run_briefly(turn);
        }
    }

    /// Gives `change` the peer if the core is idle.
    pub(super) fn try_with_peer<T>(&self, change: impl FnOnce(&mut Peer) -> T) -> Option<T> {
        let mut turn = self.0.try_turn()?;
        let result = change(&mut turn.peer);
        update_deadline(&mut turn);
        Some(result)
    }

    /// The body of the core thread; returns after [`CoreHandle::stop`].
    pub(crate) fn run_thread(&self) {
        loop {
            let mut turn = self.0.wait_for_turn();
            take_messages(&mut turn);
            turn.round();
            if turn.is_last() {
                return turn.into_worker().finish();
            }
            update_deadline(&mut turn);
        }
    }

    /// Lets the core thread process what is queued, and end.
    pub(crate) fn stop(&self) {
        self.0.close();
    }
}

/// One round for the caller's batch and one for what arrived meanwhile; then the caller has its own
/// work to do.
fn run_briefly(mut turn: CoreTurn<'_>) {
    for _ in 0..2 {
        if !take_messages(&mut turn) {
            break;
        }
        turn.round();
    }
    update_deadline(&mut turn);
}

fn take_messages(turn: &mut CoreTurn<'_>) -> bool {
    let mut messages = std::mem::take(&mut turn.messages);
    turn.take(&mut messages);
    turn.messages = messages;
    !turn.messages.is_empty()
}

fn update_deadline(turn: &mut CoreTurn<'_>) {
    let deadline = turn.peer.poll_timeout().map(|at_ms| turn.shared.clock.instant(at_ms));
    turn.set_deadline(deadline);
}

/// The peer and its outputs. Nothing here waits for a disk or a socket.
pub(crate) struct Core {
    peer: Peer,
    shared: Arc<Shared>,
    messages: Vec<CoreMessage>,
    outputs: Outputs,
    evicted_ms: i64,
    users: AnnouncedUsers,
}

/// The users and roles that the I/O threads were last told of.
#[derive(Default)]
struct AnnouncedUsers {
    table: Arc<rbac::Table>,
    generation: u64,
}

impl Core {
    pub(crate) fn new(peer: Peer, shared: Arc<Shared>, outputs: Outputs) -> Self {
        shared.history.publish(peer.commit_state(&shared.tree()), std::iter::empty());
        Core {
            peer,
            shared,
            messages: Vec::new(),
            outputs,
            evicted_ms: 0,
            users: AnnouncedUsers::default(),
        }
    }

    fn round(&mut self) {
        self.handle_messages();
        // Appends go out first: the disk is the slowest step.
        self.outputs.dispatch(&mut self.peer, &self.shared);
        self.outputs.flush();
        while self.peer.wants_apply() {
            self.apply();
            self.outputs.flush();
        }
        if self.shared.memory.are_watches_crowded() {
            self.evict_watchers();
        }
        // Passwords expire, and trees are loaded, without a transaction.
        announce_users(&mut self.users, &self.shared, &self.outputs);
    }

    fn evict_watchers(&mut self) {
        let now_ms = self.shared.clock.monotonic_ms();
        if now_ms - self.evicted_ms < EVICT_INTERVAL_MS {
            return;
        }
        self.evicted_ms = now_ms;
        let mut watches = self.shared.watches();
        self.shared.memory.update_watches(&mut watches);
        for (watcher, bytes) in watches.evict() {
            self.outputs.clients.close_for_watches(ConnId(watcher.0), bytes);
        }
    }

    fn handle_messages(&mut self) {
        let shared = &*self.shared;
        shared.metrics.round_started(&shared.clock);
        let now = shared.clock.now();
        let tree = shared.tree();
        self.peer.set_memory_limit(shared.memory.limit(), shared.memory.reserved());
        self.peer.set_driver_memory(shared.memory.outside_peer());
        self.peer.prefetch(self.messages.iter().flat_map(CoreMessage::inputs), &tree);
        for message in self.messages.drain(..) {
            match message {
                CoreMessage::Input(input) => {
                    shared.metrics.arrived(&input, &shared.clock);
                    self.peer.handle(now, input, &tree);
                }
                CoreMessage::Inputs(inputs) => {
                    inputs.into_iter().for_each(|input| self.peer.handle(now, input, &tree));
                }
                CoreMessage::Inspect(query) => query(&self.peer),
            }
        }
        if self.peer.poll_timeout().is_some_and(|at_ms| at_ms <= now.monotonic_ms) {
            self.peer.handle(now, Input::Timeout, &tree);
        }
        shared.history.publish(self.peer.commit_state(&tree), std::iter::empty());
        // A tree that was loaded or restored brings its limits without a transaction.
        if self.outputs.clients.are_limits_outdated(&tree) {
            drop(tree);
            self.outputs.clients.reload_limits(&mut shared.tree_mut(), &mut shared.watches());
        }
    }

    /// Applies the committed transactions. Events are queued before the tree is unlocked, so a
    /// reader that sees the new state finds them in its inbox.
    fn apply(&mut self) {
        let shared = &*self.shared;
        let began_ms = shared.clock.monotonic_ms();
        // Declared before the locks, so that it is freed after them.
        let _evicted;
        let mut tree = shared.tree_mut();
        let mut watches = shared.watches();
        self.peer.record_applied(shared.history.is_recording());
        self.peer.apply(&mut tree, &mut watches);
        announce_users(&mut self.users, shared, &self.outputs);
        shared.memory.update_tree(&tree);
        shared.memory.update_watches(&mut watches);
        shared.memory.update_events(self.peer.memory().events);
        shared.history.set_room(shared.memory.left());
        if self.outputs.clients.are_limits_outdated(&tree) {
            self.outputs.clients.reload_limits(&mut tree, &mut watches);
        }
        _evicted = shared.history.publish(self.peer.commit_state(&tree), self.peer.take_applied());
        shared.metrics.applied(tree.last_processed(), began_ms, &shared.clock);
        self.outputs.dispatch(&mut self.peer, shared);
    }

    fn finish(self) {
        self.outputs.finish(self.peer.committed_upto());
    }
}

/// Tells the log and the I/O threads if the table of users and roles is no longer the `known` one.
fn announce_users(known: &mut AnnouncedUsers, shared: &Shared, outputs: &Outputs) {
    let generation = shared.rules.access.generation();
    if generation != known.generation {
        let table = shared.rules.access.table();
        report::log_change(&known.table, &table);
        *known = AnnouncedUsers { table, generation };
        outputs.clients.users_changed();
    }
}
