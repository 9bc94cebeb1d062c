//! Server starts and crashes.

use std::sync::Arc;

use peer::auth::Rules;
use peer::{EnsembleSettings, Input, LocalSessions, Peer, Settings};
use persistence::{ExecuteError, Loaded};
use proto::ServerId;
use proto::clickhouse::Dialect;
use tree::Watches;
use zab::integrity::Recovered;
use zab::{Limits, election, member};

use super::World;
use super::event::Event;
use super::reconfig::RULES;
use crate::client::rules;
use crate::drive::{EPHEMERAL, Found, Refused};
use crate::machine::Server;

/// How often a leader looks for empty containers and nodes whose time is over.
const SWEEP_EVERY_MS: i64 = 500;
/// The delay before a failed start is retried.
const START_AGAIN_MS: i64 = 200;

impl World {
    pub(super) fn start(&mut self, id: ServerId) {
        if self.machines[&id].server.is_some() || self.left_down.contains(&id) {
            return;
        }
        if self.faulty && self.rng.chance(50) {
            return self.start_and_stop(id);
        }
        let Found { loaded, recovered } = match self.machine(id).disk.start() {
            Ok(found) => found,
            Err(Refused::Full) => {
                self.note(format_args!("{id} cannot start, its disk is full"));
                return self.schedule(START_AGAIN_MS, Event::Start(id));
            }
            Err(Refused::Broken(why) | Refused::Wrong(why)) => {
                return self.violated("L9 restart", format!("server {id}: {why}"));
            }
        };
        let Loaded { tree, restored, .. } = loaded;
        self.note(format_args!(
            "{id} starts with {}, {:?}",
            restored.last_zxid, recovered.integrity
        ));
        if self.knobs.damage && self.rng.chance(300) {
            self.machine(id).disk.keep_image();
        }
        let now = self.machines[&id].now(self.now_ms);
        let first_session = proto::session::first_id(id, now.wall_ms);
        let (settings, ensemble) = (self.settings(id), self.ensemble(id, recovered));
        // Any client may reconfigure.
        let rules = Arc::new(Rules { skip_acl: self.knobs.reconfig, ..rules() });
        self.install_access_control(id, &rules);
        let peer = Peer::in_ensemble(settings, ensemble, rules, restored, first_session, now);
        let machine = self.machine(id);
        machine.incarnation += 1;
        machine.server = Some(Box::new(Server {
            peer,
            tree,
            watches: Watches::with_seed(1),
            is_serving: false,
            serves_since_ms: 0,
            reconnects_ms: Default::default(),
            paused_since_ms: None,
            has_left_early: false,
            is_draining: true,
            is_listening: false,
            is_observer_master: false,
            upstream: None,
            serve_from: proto::Zxid::ZERO,
            announced_commit: proto::Zxid::ZERO,
            client_conns: Default::default(),
            barriers: Default::default(),
            leaving: Default::default(),
            reported_ms: 0,
            timer_ms: None,
        }));
        let incarnation = machine.incarnation;
        self.tree_loaded(id);
        self.schedule(0, Event::Drained(id, incarnation));
        self.feed_later(0, id, Input::SnapshotWanted);
        for other in self.running() {
            if other != id {
                self.link_up(id, other);
            }
        }
    }

    /// The machine stops again before the server runs.
    fn start_and_stop(&mut self, id: ServerId) {
        self.note(format_args!("{id} stops while it starts"));
        let mut rng = self.rng.clone();
        self.machine(id).disk.start_and_stop(&mut rng);
        self.rng = rng;
        self.schedule(START_AGAIN_MS, Event::Start(id));
    }

    /// A server exits on a fatal error and is restarted.
    pub(super) fn server_ends(&mut self, id: ServerId, why: &ExecuteError) {
        self.note(format_args!("{id} cannot go on: {why}"));
        if !why.is_disk_full() {
            return self.violated("L9 restart", format!("server {id} ends: {why}"));
        }
        self.crash(id, false, START_AGAIN_MS);
    }

    fn settings(&self, id: ServerId) -> Settings {
        let knobs = &self.knobs;
        Settings {
            server: id,
            tick_ms: knobs.tick_ms,
            linearizable_reads: knobs.linearizable_reads.clone(),
            session_timeout_min_ms: 2 * knobs.tick_ms as i32,
            session_timeout_max_ms: 20 * knobs.tick_ms as i32,
            snap_count: knobs.snap_count,
            snap_size_bytes: None,
            close_session_txn: knobs.close_session_txn,
            local_sessions: if knobs.local_sessions {
                LocalSessions::Upgrading
            } else {
                LocalSessions::Off
            },
            dialect: if knobs.clickhouse { Dialect::ClickHouse } else { Dialect::ZooKeeper },
            reconfig: self.knobs.reconfig.then_some(RULES),
            ephemeral: EPHEMERAL,
            container_check_ms: SWEEP_EVERY_MS,
            memory_limit_bytes: knobs.memory_limit_bytes,
            memory_reserved_bytes: super::memory::RESERVED_BYTES,
            shared_min_bytes: self.shared_min_bytes(),
            seed: self.seed.wrapping_add(id.0 as u64),
            ..Settings::default()
        }
    }

    fn ensemble(&self, id: ServerId, recovered: Recovered) -> EnsembleSettings {
        let limits = Limits {
            tick_ms: self.knobs.tick_ms,
            counter_max: self.knobs.counter_max,
            heartbeat_timeout_ms: self.knobs.heartbeat_timeout_ms,
            stall_detection: self.knobs.stall_detection
                && !(self.knobs.java_like && id == ServerId(1)),
            backlog_max_bytes: self.knobs.backlog_max_bytes,
            force_snapshot: self.knobs.force_snapshot,
            epoch_wait_max_ms: self.knobs.epoch_wait_max_ms,
            keeps_clients: self.knobs.keep_clients && !(self.knobs.java_like && id == ServerId(1)),
            ..Limits::default()
        };
        EnsembleSettings {
            me: id,
            member: member::Settings {
                election: election::Settings::default(),
                limits,
                is_observer_master: self.knobs.observer_masters,
                new_ensemble_id: self.new_ensemble_id(id),
                ..member::Settings::default()
            },
            quorums: self.quorums.clone(),
            config: self.founding_list().text().clone(),
            view: self.knobs.reconfig.then(|| self.view_of(id)),
            former_members: Vec::new(),
            recovered,
            read_only_after_ms: self.knobs.read_only_after_ms,
        }
    }

    /// Configurations that share only a Java-like server could each assign an id.
    fn new_ensemble_id(&self, id: ServerId) -> u64 {
        if self.knobs.java_like && self.knobs.reconfig {
            0
        } else {
            (self.scheduled << 8) | id.0 as u64
        }
    }

    pub(super) fn crash(&mut self, id: ServerId, power: bool, down_ms: i64) {
        if self.machines[&id].server.is_none() {
            return;
        }
        self.note(format_args!("{id} {}", if power { "loses power" } else { "is killed" }));
        self.crashes += 1;
        for link in self.network.links_of(id) {
            self.close_link(link);
        }
        self.network.votes.retain(|(from, _), _| *from != id);
        self.close_client_conns(id);
        let mut rng = self.rng.clone();
        let clock_jumps = self.knobs.clock_jumps;
        let machine = self.machine(id);
        machine.server = None;
        machine.incarnation += 1;
        machine.role += 1;
        machine.paused_until_ms = 0;
        if power {
            machine.disk.lose_power(&mut rng);
            machine.monotonic_ahead_ms = rng.between(0, 1_000_000);
        } else {
            machine.disk.kill(&mut rng);
        }
        if clock_jumps {
            machine.wall_ahead_ms = rng.between(-3_600_000, 3_600_000);
        }
        self.rng = rng;
        self.schedule(down_ms, Event::Start(id));
    }

    pub(super) fn link_up(&mut self, a: ServerId, b: ServerId) {
        if self.network.linked(a, b) {
            let delay_ms = self.rng.between(0, 50);
            self.feed_later(delay_ms, a, Input::Member(member::Input::LinkUp(b)));
            self.feed_later(delay_ms, b, Input::Member(member::Input::LinkUp(a)));
        }
    }
}
