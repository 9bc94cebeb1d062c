//! Takes the steps of a procedure on real servers, and observes them after each.

use std::collections::BTreeMap;
use std::fs;
use std::net::TcpStream;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use testkit::ensemble::{Ensemble, EnsembleOptions, Flow, Mode, MyId, TIMEOUT};
use testkit::java::ServerOptions;
use testkit::poll::holds_within;

use super::clients::{Clients, SESSION_TIMEOUT_MS};
use super::disks::{Disk, Volume};
use super::model::Model;
use super::observation::{Exception, Observation, Seen};
use super::steps::{Action, Procedure, SERVERS, Step};

const TICK_MS: u32 = 200;
const INIT_LIMIT_MS: u32 = 8000;
const SYNC_LIMIT_MS: u32 = 5000;
/// A server that does not serve after this time refuses. It allows for one failed election.
const PATIENCE: Duration = Duration::from_secs(12);
/// Above Oxkeeper's heartbeat timeout, and below syncLimit.
const CUT: Duration = Duration::from_secs(3);
const SLOW_DISK: Duration = Duration::from_millis(50);
/// Long enough for Oxkeeper to record how far its log goes.
const BETWEEN_VOLUMES: Duration = Duration::from_millis(1500);

/// One observation for each step; `report` gets each as it is made. The run ends before a
/// `reconfig` of servers that do not all serve, which no operator would send.
pub fn execute(
    procedure: &Procedure,
    report: impl Fn(&Step, &Observation),
) -> Result<Vec<Observation>> {
    let mut run = Run::new(procedure)?;
    for step in &procedure.steps {
        let serves = |id: &MyId| run.observations.last().is_some_and(|it| it.serves(*id));
        if step.action == Action::Reconfig && !step.servers.iter().all(serves) {
            break;
        }
        run.take(step).with_context(|| format!("'{step}' of '{procedure}'"))?;
        let observation = run.settle(step);
        report(step, &observation);
        run.observations.push(observation);
    }
    Ok(run.observations)
}

struct Run {
    ensemble: Ensemble,
    model: Model,
    clients: Clients,
    /// The length of each server's output when it started or last served.
    old_output: BTreeMap<MyId, usize>,
    /// The list in each server's configuration, which a `reconfig` changes.
    lists: BTreeMap<MyId, Vec<MyId>>,
    observations: Vec<Observation>,
}

impl Run {
    fn new(procedure: &Procedure) -> Result<Self> {
        let server = ServerOptions::new()
            .config("tickTime", TICK_MS)
            .config("initLimit", INIT_LIMIT_MS / TICK_MS)
            .config("syncLimit", SYNC_LIMIT_MS / TICK_MS)
            .config("maxSessionTimeout", SESSION_TIMEOUT_MS)
            .property("zookeeper.preAllocSize", 64)
            .heap_mb(128);
        let voters = EnsembleOptions::voters(SERVERS.map(|id| procedure.kind(id)));
        let mut options = voters.server(server).alternate_io_threads(None);
        if procedure.has(Action::Cut) {
            options = options.with_links();
        }
        if procedure.has(Action::Slow) || procedure.has(Action::Fast) {
            options = options.with_disks();
        }
        if procedure.has(Action::Reconfig) {
            options = options.founded_by(3).property("zookeeper.skipACL", "yes");
        }
        let mut run = Run {
            ensemble: options.create()?,
            model: Model::new(procedure),
            clients: Clients::default(),
            old_output: BTreeMap::new(),
            lists: BTreeMap::new(),
            observations: Vec::new(),
        };
        for id in SERVERS {
            let disk = run.disk(id);
            disk.clear()?;
            run.ensemble.set_config(id, "dataLogDir", disk.log_dir().display());
        }
        Ok(run)
    }

    fn take(&mut self, step: &Step) -> Result<()> {
        self.model.apply(step)?;
        self.clients.begin_step();
        let ids = &step.servers;
        match step.action {
            Action::Write => self.clients.write(self.observations.len() + 1),
            Action::SaveLogFirst => self.save_apart(ids, Volume::Log, Volume::Data)?,
            Action::SaveLogLast => self.save_apart(ids, Volume::Data, Volume::Log)?,
            Action::Reconfig => self.reconfig(ids)?,
            Action::Cut => {
                ids.iter().for_each(|id| self.ensemble.links().set_around(*id, Flow::Silent));
                thread::sleep(CUT);
                self.ensemble.links().heal();
            }
            Action::Stop | Action::Kill => {
                // The leader goes last, or the others might or might not begin another epoch.
                let leader = self.observations.last().and_then(Observation::leader);
                let mut ids = ids.clone();
                ids.sort_by_key(|id| Some(*id) == leader);
                ids.iter().try_for_each(|id| self.take_on(step, *id))?;
                self.ensemble.outwait_links();
            }
            _ => ids.iter().try_for_each(|id| self.take_on(step, *id))?,
        }
        Ok(())
    }

    fn take_on(&mut self, step: &Step, id: MyId) -> Result<()> {
        let (disk, source) = (self.disk(id), step.servers[0]);
        match step.action {
            Action::Start => self.start(id, self.model.voters().to_vec())?,
            Action::Standalone => self.start(id, Vec::new())?,
            Action::Stop => self.ensemble.stop(id)?,
            Action::Kill => self.ensemble.kill(id),
            Action::Wipe => disk.clear()?,
            Action::Move => disk.relocate()?,
            Action::Save => disk.saved().replace_with(&disk)?,
            Action::Return => disk.replace_with(&disk.saved())?,
            Action::Restore if self.model.uses_restore_command(id, source) => {
                // A Java leader continues any history that has its zxids, and the digests then differ.
                disk.restore_from(&self.disk(source).saved(), self.model.has_java())?;
            }
            Action::Restore => disk.replace_with(&self.disk(source).saved())?,
            Action::Slow => self.ensemble.slow_disk(id, SLOW_DISK)?,
            Action::Fast => self.ensemble.heal_disk(id)?,
            _ => {}
        }
        Ok(())
    }

    /// Returns when the server takes part or has exited, so that the order of starts is the given one.
    fn start(&mut self, id: MyId, voters: Vec<MyId>) -> Result<()> {
        let (_, election) = self.ensemble.peer_addrs(id);
        let port = if voters.is_empty() { self.ensemble.addr(id) } else { election };
        self.old_output.insert(id, self.ensemble.output(id).len());
        self.ensemble.set_config(id, "standaloneEnabled", voters.is_empty());
        let is_new_list = self.lists.insert(id, voters.clone()).as_ref() != Some(&voters);
        if is_new_list && self.ensemble.config_dir(id).exists() {
            fs::remove_dir_all(self.ensemble.config_dir(id))?;
        }
        self.ensemble.set_server_list(id, voters);
        self.ensemble.start(id)?;
        let has_started =
            || TcpStream::connect(port).is_ok() || !self.ensemble.awake().contains(&id);
        ensure!(holds_within(TIMEOUT, has_started), "server {id} does not listen on {port}");
        Ok(())
    }

    fn reconfig(&mut self, ids: &[MyId]) -> Result<()> {
        let members = Vec::from_iter(ids.iter().map(|id| self.ensemble.spec(*id))).join(",");
        // A leader that is replaced may close the connection instead of answering.
        let is_accepted = || {
            let is_connected = self.clients.read(ids[0], self.ensemble.addr(ids[0])).is_some();
            is_connected && self.clients.reconfig(ids[0], &members)
        };
        ensure!(holds_within(PATIENCE, is_accepted), "all serve, but the new list is refused");
        self.lists.extend(ids.iter().map(|id| (*id, ids.to_vec())));
        for id in self.ensemble.awake().into_iter().filter(|id| !ids.contains(id)) {
            self.ensemble.stop(id)?;
        }
        Ok(())
    }

    fn save_apart(&mut self, ids: &[MyId], first: Volume, second: Volume) -> Result<()> {
        let disks: Vec<Disk> = ids.iter().map(|id| self.disk(*id)).collect();
        disks.iter().try_for_each(|disk| disk.saved().clear())?;
        disks.iter().try_for_each(|disk| disk.copy_volume(first, &disk.saved()))?;
        self.clients.write(self.observations.len() + 1);
        thread::sleep(BETWEEN_VOLUMES);
        disks.iter().try_for_each(|disk| disk.copy_volume(second, &disk.saved()))
    }

    /// Waits until each server with a quorum serves or has an excuse, or until patience ends.
    fn settle(&mut self, step: &Step) -> Observation {
        // Other steps give a server that has refused no new chance.
        let is_new_chance = matches!(
            step.action,
            Action::Start | Action::Standalone | Action::Stop | Action::Kill | Action::Fast
        );
        let deadline = Instant::now() + PATIENCE;
        loop {
            let observation = self.look();
            let has_refused = |id| self.observations.last().is_some_and(|it| !it.serves(id));
            let is_settled = |id| {
                observation.serves(id)
                    || !observation.is_up(id)
                    || !self.model.has_quorum(id, &observation)
                    || self.model.excuse(id, &observation).is_some()
                    || (has_refused(id) && !is_new_chance)
            };
            if SERVERS.into_iter().all(is_settled) || Instant::now() > deadline {
                self.conclude(&observation);
                return observation;
            }
            thread::sleep(Duration::from_millis(50));
        }
    }

    fn look(&mut self) -> Observation {
        let awake = self.ensemble.awake();
        let mut observation = Observation::default();
        for id in self.model.running() {
            let output = self.ensemble.output(id);
            let output = output.get(self.old_output[&id]..).unwrap_or_default();
            let named = Exception::ALL.into_iter().filter(|it| output.contains(it.phrase()));
            let has_exited = !awake.contains(&id);
            let seen = Seen { has_exited, named: named.collect(), ..Seen::default() };
            observation.servers.insert(id, seen);
        }
        for id in awake {
            if !self.model.has_quorum(id, &observation) {
                // Otherwise the next server to start might or might not find the old leader.
                let _ = holds_within(PATIENCE, || self.ensemble.mode(id) != Some(Mode::Leader));
            } else if let Some(mode) = self.ensemble.mode(id) {
                let seen = observation.servers.entry(id).or_default();
                seen.tree = self.clients.read(id, self.ensemble.addr(id));
                seen.is_leader = mode == Mode::Leader;
                seen.connection = self.clients.connection(id);
            }
        }
        observation.acknowledged = self.clients.acknowledged.clone();
        observation
    }

    fn conclude(&mut self, observation: &Observation) {
        self.model.observe(observation);
        for id in SERVERS {
            if observation.serves(id) {
                self.old_output.insert(id, self.ensemble.output(id).len());
            } else {
                self.clients.forget(id);
            }
        }
    }

    fn disk(&self, id: MyId) -> Disk {
        Disk(self.ensemble.data_dir(id).to_owned())
    }
}
