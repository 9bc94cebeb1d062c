//! Three members, at most one of them sick, and the passing of time.

use std::collections::{BTreeMap, BTreeSet};

use proto::Zxid;
use zab::member::Input;
use zab::wire::FromLeader;
use zab::{Epoch, leader, learner};

use super::server::{Files, SERVERS, Server};
use crate::network::{Id, Message, Network};

pub const STEP_MS: i64 = 100;
/// A starved server runs for one step in this time.
const STARVED_PERIOD_MS: i64 = 1000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Gray {
    HungDisk,
    /// Its connections stall at the first proposal.
    SmallMtu,
    BlockedPort,
    Starved,
}

#[derive(Clone, Default)]
pub struct Ensemble {
    pub servers: BTreeMap<Id, Server>,
    pub stopped: BTreeMap<Id, Files>,
    pub sick: Option<(Id, Gray)>,
    pub are_disks_stalled: bool,
    pub now_ms: i64,
    network: Network,
}

impl Ensemble {
    /// Server 3 leads, and all have one write.
    pub fn established() -> Ensemble {
        let mut ensemble = Ensemble::default();
        SERVERS.into_iter().for_each(|id| ensemble.start(id));
        ensemble.run(900);
        ensemble.propose();
        ensemble.step();
        assert_eq!(ensemble.leader().map(|(id, _)| id), Some(3));
        ensemble
    }

    pub fn start(&mut self, id: Id) {
        let files = self.stopped.remove(&id).unwrap_or_default();
        self.servers.insert(id, Server::start(id, files));
        self.network.attach(id);
    }

    pub fn crash(&mut self, id: Id) {
        self.stopped.insert(id, self.servers.remove(&id).unwrap().files);
        self.network.crash(id);
    }

    /// The established leader with the highest epoch.
    pub fn leader(&self) -> Option<(Id, Epoch)> {
        let epoch_of = |(id, it): (&Id, &Server)| Some((*id, it.member.leader()?.established()?));
        self.servers.iter().filter_map(epoch_of).max_by_key(|(_, epoch)| *epoch)
    }

    /// The last commit of any leader that runs.
    pub fn committed(&self) -> Zxid {
        self.servers.values().map(|server| server.committed).max().unwrap_or_default()
    }

    /// Returns the zxid, unless there is no leader to propose.
    pub fn propose(&mut self) -> Option<Zxid> {
        let (id, _) = self.leader()?;
        let zxid = self.servers[&id].member.leader()?.next_zxid()?;
        self.feed(id, Input::Leader(leader::Input::Propose { zxid, record: vec![0].into() }));
        Some(zxid)
    }

    pub fn pause_all(&mut self, paused_ms: i64) {
        self.now_ms += paused_ms;
        self.ids().into_iter().for_each(|id| self.feed(id, Input::Paused { paused_ms }));
    }

    pub fn run(&mut self, ms: i64) {
        (0..ms / STEP_MS).for_each(|_| self.step());
    }

    pub fn step(&mut self) {
        self.now_ms += STEP_MS;
        let awake: Vec<Id> = self.ids().into_iter().filter(|id| self.is_awake(*id)).collect();
        for id in awake.iter().copied() {
            if self.has(id, Gray::Starved) {
                self.feed(id, Input::Paused { paused_ms: STARVED_PERIOD_MS - STEP_MS });
            }
            let due_ms = self.servers[&id].member.poll_timeout();
            if due_ms.is_some_and(|due_ms| due_ms <= self.now_ms) {
                self.feed(id, Input::Timeout);
            }
        }
        loop {
            for id in awake.iter().copied() {
                if !self.are_disks_stalled && !self.has(id, Gray::HungDisk) {
                    self.servers.get_mut(&id).unwrap().run_disk(self.now_ms, &mut self.network);
                }
                if let Some(input) = self.servers[&id].transfer_step() {
                    self.feed(id, input);
                }
            }
            self.network.connect(self.now_ms);
            let Some(at) = self.next_message() else { return };
            let Message { to, input, .. } = self.network.queue.remove(at).unwrap();
            self.feed(to, input);
        }
    }

    /// The place of the oldest message that can pass. One that cannot holds up its connection.
    fn next_message(&self) -> Option<usize> {
        let mut stalled = BTreeSet::new();
        self.network.queue.iter().position(|message| {
            let Message { from, to, input } = message;
            let leader = match input {
                Input::Leader(_) => *to,
                Input::Learner(_) => *from,
                _ => return self.is_awake(*to),
            };
            let is_large =
                matches!(input, Input::Learner(learner::Input::Packet(FromLeader::Proposal(_))));
            let has_small_mtu = self.has(*from, Gray::SmallMtu) || self.has(*to, Gray::SmallMtu);
            if self.has(leader, Gray::BlockedPort) || (is_large && has_small_mtu) {
                stalled.insert((*from, *to));
            }
            self.is_awake(*to) && !stalled.contains(&(*from, *to))
        })
    }

    fn has(&self, id: Id, gray: Gray) -> bool {
        self.sick == Some((id, gray))
    }

    fn is_awake(&self, id: Id) -> bool {
        !self.has(id, Gray::Starved) || self.now_ms % STARVED_PERIOD_MS == 0
    }

    fn ids(&self) -> Vec<Id> {
        self.servers.keys().copied().collect()
    }

    fn feed(&mut self, id: Id, input: Input) {
        if let Some(server) = self.servers.get_mut(&id) {
            server.handle(self.now_ms, input, &mut self.network);
        }
    }
}
