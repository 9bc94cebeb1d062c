//! What the steps have done to each server, and which refusals that justifies.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use testkit::ensemble::MyId;
use testkit::java::ServerKind;

use super::observation::{Exception, Observation, Writes};
use super::steps::{Action, Procedure, SERVERS, Step};

#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
enum Files {
    /// New or wiped, and the server has not served since.
    #[default]
    Blank,
    /// The log is from an earlier moment than the other files.
    ShortLog,
    Whole,
}

#[derive(Debug, Default, Clone)]
struct Disk {
    files: Files,
    /// What was last served from it.
    writes: Writes,
    /// A disk that has never had a node belongs to none.
    ensemble: Option<u32>,
    /// It is empty, and has met a voter with data since it last served. It remembers that.
    has_met_data: bool,
    /// It was empty when it was started standalone, and has served with no other server since.
    has_only_run_standalone: bool,
    /// `oxkeeper restore` has filled it, and it has not served since.
    is_restored: bool,
    /// It is restored, and has stayed out of another ensemble. It remembers that too.
    has_stayed_out: bool,
}

#[derive(Debug, Clone)]
struct Server {
    kind: ServerKind,
    /// The voters that it was started with; none while it is stopped.
    voters: Vec<MyId>,
    disk: Disk,
    copy: Option<Disk>,
}

#[derive(Debug, Clone)]
pub struct Model {
    servers: BTreeMap<MyId, Server>,
    /// The list that a server gets at its next start.
    voters: Vec<MyId>,
    last_ensemble: u32,
}

impl Model {
    /// Before the first step.
    pub fn new(procedure: &Procedure) -> Self {
        let server = |kind| Server { kind, voters: Vec::new(), disk: Disk::default(), copy: None };
        let servers = SERVERS.map(|id| (id, server(procedure.kind(id)))).into();
        Model { servers, voters: vec![1, 2, 3], last_ensemble: 0 }
    }

    pub fn voters(&self) -> &[MyId] {
        &self.voters
    }

    pub fn voters_of(&self, id: MyId) -> &[MyId] {
        &self.servers[&id].voters
    }

    pub fn is_running(&self, id: MyId) -> bool {
        !self.voters_of(id).is_empty()
    }

    pub fn running(&self) -> Vec<MyId> {
        SERVERS.into_iter().filter(|id| self.is_running(*id)).collect()
    }

    pub fn has_java(&self) -> bool {
        self.servers.values().any(|server| server.kind == ServerKind::Java)
    }

    pub fn has_copy(&self, id: MyId) -> bool {
        self.servers[&id].copy.is_some()
    }

    pub fn writes_of(&self, id: MyId) -> &Writes {
        &self.servers[&id].disk.writes
    }

    /// Whether `oxkeeper restore` fills this server from the copy of `source`. Java has no such
    /// command, and an empty or short copy is no backup: then the server gets the copy's files.
    pub fn uses_restore_command(&self, id: MyId, source: MyId) -> bool {
        let is_backup = |copy: &Disk| copy.files == Files::Whole && !copy.writes.is_empty();
        self.servers[&id].kind == ServerKind::Ox
            && self.servers[&source].copy.as_ref().is_some_and(is_backup)
    }

    /// Takes a step, or fails without a change if it is not possible now.
    pub fn apply(&mut self, step: &Step) -> Result<()> {
        step.servers.iter().try_for_each(|id| self.check(step, *id))?;
        match step.action {
            Action::Voters => self.voters = step.servers.clone(),
            Action::Reconfig => self.reconfig(&step.servers),
            Action::Restore => self.restore(&step.servers),
            action => step.servers.iter().for_each(|id| self.change(action, *id)),
        }
        Ok(())
    }

    fn check(&self, step: &Step, id: MyId) -> Result<()> {
        let is_stopped = !self.is_running(id);
        let needs_copy = "a stopped server and a saved copy";
        let (is_possible, need) = match step.action {
            Action::Start => (is_stopped && self.voters.contains(&id), "a stopped voter"),
            Action::Standalone | Action::Wipe | Action::Move => (is_stopped, "a stopped server"),
            Action::Stop | Action::Kill => (!is_stopped, "a running server"),
            Action::Reconfig => (self.voters_of(id).len() > 1, "running members of an ensemble"),
            Action::Return => (is_stopped && self.has_copy(id), needs_copy),
            Action::Restore => (is_stopped && self.has_copy(step.servers[0]), needs_copy),
            _ => return Ok(()),
        };
        ensure!(is_possible, "'{step}' needs {need}");
        Ok(())
    }

    fn change(&mut self, action: Action, id: MyId) {
        let server = self.servers.get_mut(&id).expect("steps name known servers");
        match action {
            Action::Start => server.voters = self.voters.clone(),
            Action::Standalone => {
                server.voters = vec![id];
                server.disk.has_only_run_standalone |= server.disk.files == Files::Blank;
            }
            Action::Stop | Action::Kill => server.voters.clear(),
            Action::Wipe => server.disk = Disk::default(),
            Action::SaveLogFirst if !server.voters.is_empty() => {
                server.copy = Some(Disk { files: Files::ShortLog, ..server.disk.clone() });
            }
            Action::Save | Action::SaveLogFirst | Action::SaveLogLast => {
                server.copy = Some(server.disk.clone());
            }
            Action::Return => server.disk = server.copy.clone().unwrap_or_default(),
            _ => {}
        }
    }

    fn reconfig(&mut self, ids: &[MyId]) {
        self.voters = ids.to_vec();
        for id in SERVERS {
            self.change(if ids.contains(&id) { Action::Start } else { Action::Stop }, id);
        }
    }

    fn restore(&mut self, ids: &[MyId]) {
        let ensemble = self.new_ensemble();
        for id in ids {
            let mut disk = self.servers[&ids[0]].copy.clone().unwrap_or_default();
            if self.uses_restore_command(*id, ids[0]) {
                disk = Disk {
                    ensemble: Some(ensemble),
                    is_restored: true,
                    has_stayed_out: false,
                    has_only_run_standalone: false,
                    ..disk
                };
            }
            *self.disk_mut(*id) = disk;
        }
    }

    /// Notes what the servers have served after a step.
    pub fn observe(&mut self, observation: &Observation) {
        for (id, tree) in observation.trees() {
            let peers = self.voters_of(id).iter().filter(|peer| observation.serves(**peer));
            let of_peers = peers.filter_map(|peer| self.disk(*peer).ensemble).next();
            let mut ensemble = self.disk(id).ensemble;
            if ensemble.is_none() && !tree.is_empty() {
                ensemble = Some(of_peers.unwrap_or_else(|| self.new_ensemble()));
            }
            let writes = tree.clone();
            let has_only_run_standalone =
                self.disk(id).has_only_run_standalone && self.voters_of(id) == [id];
            *self.disk_mut(id) = Disk {
                files: Files::Whole,
                writes,
                ensemble,
                has_only_run_standalone,
                ..Disk::default()
            };
        }
        for id in self.running() {
            let has_data = |voter: &MyId| !self.writes_of(*voter).is_empty();
            if !has_data(&id) && self.present(id, observation).iter().any(has_data) {
                self.disk_mut(id).has_met_data = true;
            }
            if self.disk(id).is_restored && observation.names(id, Exception::OtherEnsemble) {
                self.disk_mut(id).has_stayed_out = true;
            }
        }
    }

    /// Whether the server and a quorum of its voters run, so that it can be expected to serve.
    pub fn has_quorum(&self, id: MyId, observation: &Observation) -> bool {
        self.is_running(id) && self.is_quorum(id, self.present(id, observation).len())
    }

    /// Whether the server and a quorum of its voters serve. Java's leader goes on for a while without one.
    pub fn serves_with_quorum(&self, id: MyId, observation: &Observation) -> bool {
        let serving = self.voters_of(id).iter().filter(|voter| observation.serves(**voter));
        observation.serves(id) && self.is_quorum(id, serving.count())
    }

    /// Whether this is a Java server with a longer list than the leader's, of which too few others
    /// serve. Java does not count itself, so it stays out, whether that leader is Java or Oxkeeper.
    pub fn is_java_ahead_of_leader(&self, id: MyId, observation: &Observation) -> bool {
        let voters = self.voters_of(id);
        let serving = voters.iter().filter(|voter| observation.serves(**voter));
        let has_part_of_list = |leader| {
            let list = self.voters_of(leader);
            list.len() < voters.len() && list.iter().all(|voter| voters.contains(voter))
        };
        self.servers[&id].kind == ServerKind::Java
            && observation.leader().is_some_and(has_part_of_list)
            && !self.is_quorum(id, serving.count())
    }

    /// Why this server may refuse to serve. The steps must justify it, and a log must name it.
    pub fn excuse(&self, id: MyId, observation: &Observation) -> Option<Exception> {
        let present = self.present(id, observation);
        let has_leader = present.iter().any(|voter| observation.serves(*voter));
        // Without a leader, one server's wait may be what holds up the others.
        let waiting = if has_leader { &[id] } else { &present[..] };
        let is_named = |exception| waiting.iter().any(|id| observation.names(*id, exception));
        let is_justified = |exception| match exception {
            Exception::UnsureVoter => !has_leader && self.needs_absent_voter(id, &present),
            Exception::OtherEnsemble => {
                self.may_stay_out(id, &present) || self.has_begun_without(id, &present, observation)
            }
            Exception::DamagedData => {
                self.voters_of(id) == [id] && self.disk(id).files == Files::ShortLog
            }
        };
        Exception::ALL.into_iter().find(|it| is_justified(*it) && is_named(*it))
    }

    fn needs_absent_voter(&self, id: MyId, present: &[MyId]) -> bool {
        let is_any_absent =
            present.len() < self.voters_of(id).len() || self.has_two_ensembles(present);
        let sure = present.iter().filter(|voter| {
            !self.is_unsure(**voter, present) && !self.has_two_ensembles(&[id, **voter])
        });
        is_any_absent && !self.is_quorum(id, sure.count())
    }

    fn is_unsure(&self, id: MyId, present: &[MyId]) -> bool {
        let own = self.disk(id);
        let would_be_joined = |voter: &MyId| {
            let other = self.disk(*voter);
            // Java tells neither of a short log nor that it has never had a node.
            let is_intact_and_akin = self.servers[voter].kind == ServerKind::Java
                || (other.files == Files::Whole
                    && (own.writes.is_empty() || !other.writes.is_empty()));
            let has_had_leader =
                other.files != Files::Blank && !other.has_only_run_standalone && !other.is_restored;
            has_had_leader && is_intact_and_akin
        };
        let has_more = |other: &Disk| {
            (own.files == Files::Blank && other.files != Files::Blank)
                || (own.writes.is_empty() && !other.writes.is_empty())
        };
        if self.servers[&id].kind == ServerKind::Java {
            return present.iter().any(|it| self.disk(*it).has_stayed_out)
                && own.files == Files::Blank;
        }
        own.files == Files::ShortLog
            || own.has_met_data
            || (own.has_only_run_standalone && present.iter().any(would_be_joined))
            || present.iter().any(|it| has_more(self.disk(*it)))
    }

    /// A quorum of one ensemble has to serve, unless a Java voter, which names none, is present.
    /// Its unsure voters count while a voter is absent: the log must then name that one.
    fn may_stay_out(&self, id: MyId, present: &[MyId]) -> bool {
        let has_java = present.iter().any(|voter| self.servers[voter].kind == ServerKind::Java);
        let own = self.disk(id).ensemble;
        let same = present.iter().filter(|it| own.is_some() && self.disk(**it).ensemble == own);
        let are_all_present = present.len() == self.voters_of(id).len();
        let same = same.filter(|it| !(are_all_present && self.is_unsure(**it, present)));
        // While the server list changes, a voter may need a larger quorum than this server.
        let able = same.clone().filter(|it| self.is_quorum(**it, same.clone().count()));
        self.has_two_ensembles(present) && (has_java || !self.is_quorum(id, able.count()))
    }

    /// Whether a quorum that has never had a node serves, and would replace this server's data.
    fn has_begun_without(&self, id: MyId, present: &[MyId], observation: &Observation) -> bool {
        let is_unused = |it: &&MyId| observation.serves(**it) && self.disk(**it).ensemble.is_none();
        self.disk(id).ensemble.is_some()
            && self.is_quorum(id, present.iter().filter(is_unused).count())
    }

    fn has_two_ensembles(&self, ids: &[MyId]) -> bool {
        BTreeSet::from_iter(ids.iter().filter_map(|id| self.disk(*id).ensemble)).len() > 1
    }

    /// The server itself, and those of its voters that run as members of an ensemble.
    fn present(&self, id: MyId, observation: &Observation) -> Vec<MyId> {
        let takes_part = |voter| self.voters_of(voter).len() > 1 && observation.is_up(voter);
        self.voters_of(id).iter().copied().filter(|it| *it == id || takes_part(*it)).collect()
    }

    fn is_quorum(&self, id: MyId, count: usize) -> bool {
        2 * count > self.voters_of(id).len()
    }

    fn new_ensemble(&mut self) -> u32 {
        self.last_ensemble += 1;
        self.last_ensemble
    }

    fn disk(&self, id: MyId) -> &Disk {
        &self.servers[&id].disk
    }

    fn disk_mut(&mut self, id: MyId) -> &mut Disk {
        &mut self.servers.get_mut(&id).expect("steps name known servers").disk
    }
}
