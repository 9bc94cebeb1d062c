//! The servers, and the fixed order in which disks, messages and timers run between two actions.

use std::collections::BTreeMap;

use membership::View;
use zab::member::{Input, Settings};
use zab::wire::{FromLeader, FromLearner, PROTOCOL_VERSION};
use zab::{leader, learner};

use super::disk::Disk;
use super::server::{Environment, Server};
use crate::network::{Id, Message, server_list};

pub const VOTERS: [Id; 3] = [1, 2, 3];
pub const OBSERVER: Id = 4;

/// How long servers run after an action while they are not all serving the same tree.
const SETTLE_MS: i64 = 2500;
/// How long they may take to satisfy the properties.
const RECOVERY_MS: i64 = 90_000;

#[derive(Clone)]
pub struct Ensemble {
    pub running: BTreeMap<Id, Server>,
    pub stopped: BTreeMap<Id, Disk>,
    pub env: Environment,
    /// A server that neither sends nor reads what Oxkeeper adds to the protocol.
    pub java: Option<Id>,
}

pub fn first_view() -> View {
    View::new(server_list(&VOTERS, &[OBSERVER], 0), None)
}

impl Ensemble {
    pub fn new(servers: &[Id], java: Option<Id>) -> Ensemble {
        let stopped = servers.iter().map(|id| (*id, Disk::empty(first_view()))).collect();
        Ensemble { running: BTreeMap::new(), stopped, env: Environment::default(), java }
    }

    pub fn start(&mut self, id: Id) {
        let disk = self.stopped.remove(&id).expect("the server is stopped");
        let is_java = self.java == Some(id);
        // Unique as a random number is, but the same on all paths to a state.
        let unique = 10 * self.env.observed.epochs.len() as u64 + id as u64;
        let new_ensemble_id = if is_java { 0 } else { unique };
        let settings = Settings { new_ensemble_id, ..Settings::default() };
        self.running.insert(id, Server::start(id, disk, settings, is_java));
        self.env.network.attach(id);
    }

    pub fn crash(&mut self, id: Id) {
        let server = self.running.remove(&id).expect("the server runs");
        self.stopped.insert(id, server.disk);
        self.env.network.crash(id);
    }

    pub fn disks(&self) -> impl Iterator<Item = &Disk> {
        self.running.values().map(|server| &server.disk).chain(self.stopped.values())
    }

    pub fn serving(&self) -> impl Iterator<Item = (Id, &Server)> {
        self.running.iter().filter(|(_, it)| it.serves()).map(|(id, it)| (*id, it))
    }

    /// The leader that takes writes.
    pub fn leader(&self) -> Option<Id> {
        self.serving().find_map(|(id, server)| server.member.leader()?.next_zxid().and(Some(id)))
    }

    /// Runs until the servers are at rest and `check` passes, or the time is up.
    pub fn settle(
        &mut self,
        check: fn(&Ensemble) -> Result<(), &'static str>,
    ) -> Result<(), &'static str> {
        let deadline_ms = self.env.now_ms + RECOVERY_MS;
        self.env.observed.repairs.clear();
        loop {
            let until_ms = self.env.now_ms + SETTLE_MS;
            while self.is_busy() || (!self.is_in_agreement() && self.env.now_ms < until_ms) {
                self.step(until_ms);
                self.note_first_leader();
                self.check_always()?;
                if self.env.now_ms > deadline_ms + RECOVERY_MS {
                    return Err("the servers come to rest");
                }
            }
            self.running.values_mut().for_each(Server::checkpoint);
            self.note_trees();
            let result = check(self);
            if result.is_ok() || self.is_in_agreement() || self.env.now_ms >= deadline_ms {
                return result;
            }
        }
    }

    /// Runs until a server has done so many disk jobs, and returns whether it has.
    pub fn run_disk_jobs(&mut self, id: Id, mut count: u8) -> bool {
        let until_ms = self.env.now_ms + SETTLE_MS;
        while count > 0 && self.env.now_ms < until_ms && !self.running[&id].serves() {
            count -= u8::from(self.next_disk() == Some(id));
            self.step(until_ms);
        }
        count == 0
    }

    fn next_disk(&self) -> Option<Id> {
        self.running.iter().find(|(_, server)| server.has_disk_job()).map(|(id, _)| *id)
    }

    pub fn is_busy(&self) -> bool {
        self.next_disk().is_some() || !self.env.network.queue.is_empty()
    }

    fn is_in_agreement(&self) -> bool {
        let Some(leader) = self.leader() else { return false };
        let digest = self.running[&leader].tree.digest;
        let agrees =
            |it: &Server| it.serves() && !it.member.is_comparing() && it.tree.digest == digest;
        self.running.len() > 1 && self.running.values().all(agrees)
    }

    pub fn flush_disks(&mut self) {
        while self.next_disk().is_some() {
            self.step(self.env.now_ms);
        }
    }

    /// Disks come first, then timers that are due, then the oldest message. A step takes 1 ms.
    fn step(&mut self, until_ms: i64) {
        let env = &mut self.env;
        env.now_ms += 1;
        if let Some(server) = self.running.values_mut().find(|server| server.has_disk_job()) {
            return server.run_disk_job(env);
        }
        env.network.connect(env.now_ms);
        let mut next_ms = env.network.next_attempt_ms().unwrap_or(until_ms).min(until_ms);
        for server in self.running.values_mut() {
            let Some(due_ms) = server.member.poll_timeout() else { continue };
            if due_ms <= env.now_ms {
                return server.handle(Input::Timeout, env);
            }
            next_ms = next_ms.min(due_ms);
        }
        let Some(Message { from, to, mut input }) = env.network.queue.pop_front() else {
            env.now_ms = env.now_ms.max(next_ms);
            return;
        };
        if self.java == Some(from) || self.java == Some(to) {
            remove_extensions(&mut input);
        }
        if let Some(server) = self.running.get_mut(&to) {
            server.handle(input, env);
        }
    }
}

fn remove_extensions(input: &mut Input) {
    match input {
        Input::Notification { notification, .. } => {
            notification.status = None;
            notification.proposed = None;
        }
        Input::Learner(learner::Input::Packet(FromLeader::LeaderInfo {
            protocol_version,
            extension,
            ..
        })) => {
            *protocol_version = PROTOCOL_VERSION;
            *extension = None;
        }
        Input::Leader(leader::Input::Packets(_, packets)) => {
            if let [
                FromLearner::FollowerInfo { info, .. } | FromLearner::ObserverInfo { info, .. },
            ] = &mut packets[..]
            {
                info.protocol_version = PROTOCOL_VERSION;
                info.extension = None;
            }
        }
        _ => {}
    }
}
