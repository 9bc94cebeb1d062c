//! The simulated world: machines, network, clients and the event queue.

mod access_control;
mod client_conns;
mod client_output;
mod clients;
mod conditions;
mod damage;
mod disputes;
mod event;
mod faults;
mod files;
mod gray;
mod holds;
mod joiners;
mod kept_clients;
mod lifecycle;
mod linearizable;
mod links;
mod memory;
mod oracle;
mod outputs;
mod phases;
mod play;
mod reconfig;
mod state_checks;
mod step;

use std::collections::{BTreeMap, BTreeSet};

use membership::Configuration;
use membership::quorum::{Group, Quorums, Verifier};
use peer::LinearizableReads;
use proto::{ServerId, Zxid};

use crate::client::{Client, user};
use crate::history::History;
use crate::invariants::Invariants;
use crate::machine::Machine;
use crate::network::Network;
use crate::rng::Rng;
use crate::trace::Trace;
use crate::{Knobs, Report};
use event::Event;
pub(crate) use gray::Gray;
use holds::Holds;
pub(crate) use holds::Point;
pub use memory::run_filling_memory;
use oracle::Grant;

/// One run.
pub(crate) struct World {
    seed: u64,
    knobs: Knobs,
    rng: Rng,
    now_ms: i64,
    /// What will happen: by time, then by order of scheduling.
    queue: BTreeMap<(i64, u64), Event>,
    scheduled: u64,
    events: u64,
    machines: BTreeMap<ServerId, Machine>,
    clients: Vec<Client>,
    network: Network,
    /// What is in force, wherever it is known first.
    quorums: Quorums,
    /// Every server list that was in force, by its version.
    lists: BTreeMap<i64, Configuration>,
    invariants: Invariants,
    history: History,
    trace: Trace,
    /// Whether faults go on.
    faulty: bool,
    /// How many there were, and the numbers of those that are left out.
    faults: u32,
    without: BTreeSet<u32>,
    /// Whether clients only keep their sessions alive.
    clients_are_idle: bool,
    crashes: u64,
    /// Connections that were kept through an election.
    kept: usize,
    syncs: [u64; 3],
    /// What was committed when a leader sent UPTODATE on a link.
    uptodate: BTreeMap<u64, Zxid>,
    /// Servers that do not start by themselves.
    left_down: Vec<ServerId>,
    /// `None` until a schedule switches access control.
    is_access_enabled: Option<bool>,
    /// What a schedule holds back.
    holds: Holds,
    /// The oracle's last grant.
    grant: Option<Grant>,
    /// Servers whose tree is not what the transactions give.
    diverged: BTreeSet<ServerId>,
    /// Whether one ever was.
    has_wrong_digests: bool,
    /// The zxid and digest of the latest right tree that a snapshot has replaced since a tree diverged.
    last_right_tree: Option<(Zxid, i64)>,
}

/// Runs one seed.
pub fn run(seed: u64) -> Report {
    run_without(seed, &BTreeSet::new())
}

/// Runs one seed again and keeps what happened, line by line.
pub fn replay(seed: u64) -> Report {
    replay_without(seed, &BTreeSet::new())
}

/// As [`run`], but the faults with these numbers do not happen.
pub fn run_without(seed: u64, faults: &BTreeSet<u32>) -> Report {
    World { without: faults.clone(), ..World::new(seed, false) }.run()
}

/// As [`replay`], but the faults with these numbers do not happen.
pub fn replay_without(seed: u64, faults: &BTreeSet<u32>) -> Report {
    World { without: faults.clone(), ..World::new(seed, true) }.run()
}

/// As [`run`], but all reads must be linearizable, and the servers' setting is on or off.
pub fn run_strict(seed: u64, is_setting_on: bool) -> Report {
    let mut world = World::new(seed, false);
    world.knobs.strict_reads = LinearizableReads::All;
    world.knobs.linearizable_reads =
        if is_setting_on { LinearizableReads::All } else { LinearizableReads::Off };
    world.run()
}

impl World {
    fn new(seed: u64, keep_trace: bool) -> Self {
        let mut rng = Rng::new(seed);
        let mut knobs = Knobs::draw(&mut rng);
        // A separate random stream, so that the other draws do not change.
        let mut more = Rng::new(!seed);
        knobs.reconfig = !knobs.hierarchical && more.chance(150);
        knobs.joiners = knobs.reconfig && Rng::new(seed.rotate_left(16)).chance(400);
        knobs.java_like = more.chance(300);
        knobs.observer_masters = more.chance(500);
        knobs.local_sessions = more.chance(100);
        if more.chance(150) {
            knobs.read_only_after_ms = Some(more.between(1, 10) * knobs.tick_ms);
            knobs.read_only_clients = true;
        }
        if !knobs.hierarchical && more.chance(60) {
            (knobs.oracle, knobs.voters) = (true, 2);
            // A single voter takes a second to elect itself: there would be no leader most of the
            // time.
            knobs.counter_max = u32::MAX - 1;
        }
        knobs.acls = !knobs.reconfig && more.chance(300);
        knobs.memory_limit_bytes = memory::draw_limit(seed);
        knobs.fills_memory = knobs.memory_limit_bytes.is_some();
        knobs.clickhouse = Rng::new(seed.rotate_left(32)).chance(300);
        knobs.backlog_max_bytes = more.one_of(&[usize::MAX, usize::MAX, 50, 300]);
        // Without it, an empty server never votes.
        knobs.autocreate = more.chance(500) || knobs.joiners;
        knobs.damage = more.chance(300);
        knobs.wipes |= knobs.damage && more.chance(500);
        knobs.divergence = !knobs.damage && !knobs.wipes && !knobs.reconfig && more.chance(150);
        knobs.gray = Rng::new(seed.rotate_left(48)).chance(250);
        if more.chance(300) || knobs.gray {
            knobs.heartbeat_timeout_ms = 3 * knobs.tick_ms + 2 * knobs.delay_max_ms;
        }
        knobs.sliced_output = more.chance(500);
        knobs.transfers = more.chance(400);
        knobs.linearizable_reads = match more.between(0, 9) {
            0..3 => LinearizableReads::All,
            3 => LinearizableReads::Subtrees(vec!["/n0".to_owned(), "/n1/c1".to_owned()]),
            _ => LinearizableReads::Off,
        };
        knobs.strict_reads = knobs.linearizable_reads.clone();
        knobs.keep_clients = more.chance(900);
        knobs.reuses_xids = more.chance(500);
        knobs.races_early_commit =
            knobs.linearizable_reads == LinearizableReads::All && more.chance(700);
        knobs.prefers_tree = more.chance(500);
        knobs.kept_bytes = [0, 0, 1000, 4 << 20][more.index(4)];
        World::with(seed, rng, knobs, keep_trace)
    }

    fn with(seed: u64, mut rng: Rng, knobs: Knobs, keep_trace: bool) -> Self {
        let ids = (1..=knobs.voters + knobs.observers).map(ServerId);
        let ticks = knobs.tick_ms as i32;
        let client = |number| {
            // At least one client has to write.
            let only_reads = number > 0 && rng.chance(300);
            let ids = if knobs.acls { user(number) } else { [].into() };
            let drawn_ms = ticks * rng.between(4, 16) as i32;
            Client::new(knobs.session_timeout_ms.unwrap_or(drawn_ms), only_reads, ids)
        };
        let clients = (0..knobs.clients).map(client).collect();
        let mut world = World {
            seed,
            rng,
            now_ms: 0,
            queue: BTreeMap::new(),
            scheduled: 0,
            events: 0,
            machines: ids.map(|id| (id, Machine::new(id, &knobs))).collect(),
            clients,
            network: Network::default(),
            quorums: quorums(&knobs),
            lists: BTreeMap::new(),
            invariants: Invariants::default(),
            history: History::default(),
            trace: Trace::new(keep_trace),
            faulty: true,
            faults: 0,
            without: BTreeSet::new(),
            clients_are_idle: false,
            crashes: 0,
            kept: 0,
            syncs: [0; 3],
            uptodate: BTreeMap::new(),
            left_down: Vec::new(),
            is_access_enabled: None,
            holds: Holds::default(),
            grant: None,
            diverged: BTreeSet::new(),
            last_right_tree: None,
            has_wrong_digests: false,
            knobs,
        };
        if world.knobs.oracle {
            world.schedule(0, Event::Oracle);
        }
        world
    }

    fn schedule(&mut self, in_ms: i64, event: Event) {
        self.scheduled += 1;
        self.queue.insert((self.now_ms + in_ms, self.scheduled), event);
    }

    fn note(&mut self, what: std::fmt::Arguments<'_>) {
        self.trace.note(self.now_ms, what);
    }

    fn violated(&mut self, rule: &'static str, what: String) {
        self.note(format_args!("BROKEN {rule}: {what}"));
        self.invariants.violated(self.now_ms, rule, what);
    }

    fn ids(&self) -> Vec<ServerId> {
        self.machines.keys().copied().collect()
    }

    /// The machines on which a server runs.
    fn running(&self) -> Vec<ServerId> {
        self.machines.values().filter(|m| m.server.is_some()).map(|m| m.id).collect()
    }

    fn machine(&mut self, id: ServerId) -> &mut Machine {
        self.machines.get_mut(&id).expect("machines are never removed")
    }

    fn delay(&mut self) -> i64 {
        self.rng.between(0, self.knobs.delay_max_ms)
    }

    fn report(self) -> Report {
        Report {
            seed: self.seed,
            trace_hash: self.trace.hash(),
            events: self.events,
            committed: self.invariants.committed.len(),
            answers: self.history.calls.iter().filter(|call| call.answer.is_some()).count(),
            epochs: self.invariants.established.len(),
            faults: self.faults,
            crashes: self.crashes,
            kept: self.kept,
            syncs: self.syncs,
            violation: self.invariants.violation,
            knobs: self.knobs,
            trace: self.trace.into_lines(),
        }
    }
}

/// A majority, or a group in which one server has more weight.
fn quorums(knobs: &Knobs) -> Quorums {
    let voters: Vec<_> = (1..=knobs.voters).map(ServerId).collect();
    let verifier = if knobs.hierarchical {
        let groups = [Group { id: 1, members: voters.clone() }];
        let weights: Vec<_> = voters.iter().map(|s| (*s, if s.0 == 1 { 2 } else { 1 })).collect();
        Verifier::hierarchical(voters, &groups, &weights)
    } else {
        Verifier::majority(voters)
    };
    Quorums::new(verifier.expect("the knobs make a quorum system"))
}
