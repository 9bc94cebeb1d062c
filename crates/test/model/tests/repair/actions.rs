//! The faults and choices that the search combines, and their bounds.

use std::collections::BTreeMap;
use std::sync::Arc;

use proto::ServerId;
use zab::member::Input;
use zab::wire::Notification;
use zab::{Epoch, ServerState, leader};

use super::disk::Disk;
use super::ensemble::{Ensemble, OBSERVER, VOTERS, first_view};
use super::tree::{Corruption, Entry, FIRST, Values};
use crate::network::{Id, server_list};
use crate::search::System;

/// A start and a synchronization take at most so many disk jobs.
const DISK_JOBS_MAX: u8 = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    Start(Id),
    Crash(Id),
    CrashAll,
    Disconnect(Id),
    Reconnect(Id),
    /// A server starts, and `victim` crashes when the former has done so many disk jobs.
    Interrupt {
        starts: Id,
        jobs: u8,
        victim: Id,
    },
    Write,
    /// The leader crashes when only its own log and this server's have the transaction.
    WriteOnlyTo(Id),
    /// This voter and the observer swap their roles.
    Reconfigure(Id),
    Snapshot(Id),
    SnapshotAndPurge(Id),
    /// What `from` has said before the search began arrives again.
    Stale {
        from: Id,
        to: Id,
        state: ServerState,
    },
    /// All faults but those in memory stop the server first.
    Inject(Id, Fault),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    Wipe,
    Unreadable,
    /// To a copy whose log was made when the search began, and whose state file is later.
    RollBack,
    /// The directory is that of another ensemble in this epoch.
    Foreign(u32),
    /// The server runs standalone on its directory and takes a write.
    Standalone,
    /// The same on an empty directory.
    WipeAndStandalone,
    InMemory(Corruption),
    InSnapshot(Corruption),
}

/// What a host has logged as a standalone server.
#[derive(Debug, Clone, Copy)]
pub enum Origin {
    /// A transaction that leaves the tree as it is.
    Session,
    Writes(u8),
}

/// How often each kind of action may still happen. Starts and reconnects are free.
#[derive(Debug, Clone, Copy, Default)]
pub struct Bounds {
    pub crashes: u8,
    pub disconnects: u8,
    pub interrupts: u8,
    pub writes: u8,
    pub reconfigurations: u8,
    pub snapshots: u8,
    pub stale: u8,
    /// Once, on any one server.
    pub fault: Option<Fault>,
}

/// What happened before the search began.
#[derive(Default)]
struct Past {
    copies: BTreeMap<Id, Disk>,
    notifications: Vec<(Id, Notification)>,
}

#[derive(Clone)]
pub struct World {
    pub ensemble: Ensemble,
    bounds: Bounds,
    past: Arc<Past>,
    next_value: Values,
    /// A stale notification changes only the member, which a description cannot look into.
    stale: Option<Action>,
}

impl World {
    /// Voters that have never run together.
    pub fn standalone(origins: [Origin; 3]) -> World {
        let mut world = World::new(&VOTERS, None);
        for (id, origin) in VOTERS.into_iter().zip(origins) {
            match origin {
                Origin::Session => world.stop(id).write_standalone(id, 0),
                Origin::Writes(count) => {
                    (0..count).for_each(|_| world.inject(id, Fault::Standalone))
                }
            }
        }
        world
    }

    /// Server 2 leads epoch 1, and all have the first value in their logs and snapshots.
    pub fn established(servers: &[Id], java: Option<Id>) -> World {
        let mut world = World::new(servers, java);
        let mut past = Past::default();
        for &id in servers {
            world.ensemble.start(id);
            world.ensemble.flush_disks();
            past.notifications.extend(world.last_notification(id));
            world.ensemble.settle(Ensemble::check_at_rest).unwrap();
        }
        world.apply(Action::Write).unwrap();
        for &id in servers {
            world.apply(Action::Snapshot(id)).unwrap();
            past.copies.insert(id, world.ensemble.running[&id].disk.copy());
            past.notifications.extend(world.last_notification(id));
        }
        assert_eq!(world.ensemble.leader(), Some(2));
        World { past: Arc::new(past), ..world }
    }

    /// An ensemble whose clients have only opened a session.
    pub fn unused() -> World {
        let mut world = World::new(&VOTERS, None);
        for id in VOTERS {
            world.apply(Action::Start(id)).unwrap();
        }
        world.propose_value(0, None);
        world.ensemble.settle(Ensemble::check_at_rest).unwrap();
        world
    }

    pub fn within(self, bounds: Bounds) -> World {
        World { bounds, ..self }
    }

    fn new(servers: &[Id], java: Option<Id>) -> World {
        World {
            ensemble: Ensemble::new(servers, java),
            bounds: Bounds::default(),
            past: Arc::default(),
            next_value: FIRST,
            stale: None,
        }
    }

    fn last_notification(&self, id: Id) -> Option<(Id, Notification)> {
        let state = self.ensemble.running[&id].member.state();
        let mut sent = self.ensemble.env.network.last_notifications.iter();
        let (_, last) = sent.find(|((from, _), it)| *from == id && it.state == state)?;
        Some((id, last.clone()))
    }

    fn new_value(&mut self) -> Values {
        let value = self.next_value;
        self.next_value *= 2;
        value
    }

    /// Returns the leader.
    fn propose(&mut self, demoted: Option<Id>) -> Id {
        let value = self.new_value();
        self.propose_value(value, demoted)
    }

    fn propose_value(&mut self, value: Values, demoted: Option<Id>) -> Id {
        let id = self.ensemble.leader().expect("there is a leader");
        let Ensemble { running, env, .. } = &mut self.ensemble;
        let server = running.get_mut(&id).unwrap();
        let zxid = server.member.leader().and_then(|leader| leader.next_zxid()).unwrap();
        let list = demoted.map(|demoted| {
            let voters = VOTERS.map(|id| if id == demoted { OBSERVER } else { id });
            server_list(&voters, &[demoted], zxid.0)
        });
        let record = Entry::new(id, zxid, value, &server.tree, list.as_ref()).txn.record;
        server.handle(Input::Leader(leader::Input::Propose { zxid, record }), env);
        id
    }

    fn snapshot(&mut self, id: Id) {
        let Ensemble { running, env, .. } = &mut self.ensemble;
        let server = running.get_mut(&id).unwrap();
        server.wants_snapshot = true;
        server.advance(env);
        self.ensemble.flush_disks();
    }

    fn compare_trees(mut self) -> Result<(), &'static str> {
        self.propose(None);
        self.ensemble.running.values_mut().for_each(|server| server.wants_snapshot = true);
        self.ensemble.settle(Ensemble::check_after_comparison)
    }

    fn inject(&mut self, id: Id, fault: Fault) {
        self.ensemble.env.observed.healthy.remove(&id);
        match fault {
            Fault::Wipe => *self.stop(id) = Disk::empty(first_view()),
            Fault::Unreadable => self.stop(id).make_unreadable(),
            Fault::RollBack => *self.stop(id) = self.past.copies[&id].clone(),
            Fault::Foreign(epoch) => {
                let value = self.outside_value();
                *self.stop(id) = Disk::foreign(first_view(), Epoch(epoch), value);
                self.ensemble.env.observed.has_rival_history = self.ensemble.java.is_some();
            }
            Fault::Standalone => {
                let value = self.outside_value();
                let disk = self.stop(id);
                disk.write_standalone(id, value);
                let is_in_ensembles_epoch = disk.files.last().epoch() > 0;
                self.ensemble.env.observed.has_rival_history = is_in_ensembles_epoch;
            }
            Fault::WipeAndStandalone => {
                self.inject(id, Fault::Wipe);
                self.inject(id, Fault::Standalone);
            }
            Fault::InMemory(corruption) => {
                self.ensemble.running.get_mut(&id).unwrap().tree.corrupt(corruption);
                self.ensemble.env.observed.corrupted.insert(id);
            }
            Fault::InSnapshot(corruption) => {
                self.stop(id).files.snapshots.last_mut().unwrap().corrupt(corruption);
                self.ensemble.env.observed.corrupted.insert(id);
            }
        }
    }

    fn outside_value(&mut self) -> Values {
        let value = self.new_value();
        self.ensemble.env.observed.from_outside |= value;
        value
    }

    fn stop(&mut self, id: Id) -> &mut Disk {
        if self.ensemble.running.contains_key(&id) {
            self.ensemble.crash(id);
        }
        self.ensemble.stopped.get_mut(&id).unwrap()
    }

    /// What is possible, whatever the bounds.
    fn candidates(&self) -> Vec<Action> {
        let Ensemble { running, stopped, env, java } = &self.ensemble;
        let mut actions = Vec::new();
        for &id in stopped.keys() {
            actions.push(Action::Start(id));
            for &victim in running.keys().chain([&id]) {
                let interrupt = |jobs| Action::Interrupt { starts: id, jobs, victim };
                actions.extend((2..=DISK_JOBS_MAX).map(interrupt));
            }
        }
        for &id in running.keys() {
            actions.push(Action::Crash(id));
            if !env.network.is_reachable(id) {
                actions.push(Action::Reconnect(id));
                continue;
            }
            actions.push(Action::Disconnect(id));
            for (from, old) in self.past.notifications.iter().filter(|(from, _)| *from != id) {
                actions.push(Action::Stale { from: *from, to: id, state: old.state });
            }
        }
        if running.len() > 1 {
            actions.push(Action::CrashAll);
        }
        if self.ensemble.leader().is_some() {
            actions.push(Action::Write);
            for (id, _) in self.ensemble.serving() {
                actions.extend([Action::Snapshot(id), Action::SnapshotAndPurge(id)]);
                actions.push(Action::WriteOnlyTo(id));
            }
            actions.extend(
                VOTERS.into_iter().filter(|id| self.may_demote(*id)).map(Action::Reconfigure),
            );
        }
        for id in running.keys().chain(stopped.keys()).filter(|id| Some(**id) != *java) {
            let is_possible =
                |fault: &Fault| running.contains_key(id) || !matches!(fault, Fault::InMemory(_));
            let fault = self.bounds.fault.filter(is_possible);
            actions.extend(fault.map(|fault| Action::Inject(*id, fault)));
        }
        actions
    }

    /// A leader refuses a list without a quorum among its present followers.
    fn may_demote(&self, demoted: Id) -> bool {
        self.ensemble.serving().filter(|(id, _)| ![demoted, OBSERVER].contains(id)).count() == 2
    }
}

impl Bounds {
    /// What is left after the action, if it is within the bounds.
    fn after(mut self, action: Action) -> Option<Bounds> {
        let count = match action {
            Action::Start(_) | Action::Reconnect(_) => return Some(self),
            Action::Inject(..) => return Some(Bounds { fault: None, ..self }),
            Action::WriteOnlyTo(id) => return self.after(Action::Write)?.after(Action::Crash(id)),
            Action::Crash(_) | Action::CrashAll => &mut self.crashes,
            Action::Disconnect(_) => &mut self.disconnects,
            Action::Interrupt { .. } => &mut self.interrupts,
            Action::Write => &mut self.writes,
            Action::Reconfigure(_) => &mut self.reconfigurations,
            Action::Snapshot(_) | Action::SnapshotAndPurge(_) => &mut self.snapshots,
            Action::Stale { .. } => &mut self.stale,
        };
        *count = count.checked_sub(1)?;
        Some(self)
    }
}

impl System for World {
    type Action = Action;

    fn actions(&self) -> Vec<Action> {
        self.candidates().into_iter().filter(|it| self.bounds.after(*it).is_some()).collect()
    }

    fn apply(&mut self, action: Action) -> Result<(), &'static str> {
        self.bounds = self.bounds.after(action).unwrap_or(self.bounds);
        self.stale = None;
        match action {
            Action::Start(id) => self.ensemble.start(id),
            Action::Crash(id) => self.ensemble.crash(id),
            Action::CrashAll => {
                while let Some(&id) = self.ensemble.running.keys().next() {
                    self.ensemble.crash(id);
                }
            }
            Action::Disconnect(id) => self.ensemble.env.network.detach(id),
            Action::Reconnect(id) => self.ensemble.env.network.attach(id),
            Action::Interrupt { starts, jobs, victim } => {
                self.ensemble.start(starts);
                if self.ensemble.run_disk_jobs(starts, jobs) {
                    self.ensemble.crash(victim);
                }
            }
            Action::Write => _ = self.propose(None),
            Action::WriteOnlyTo(id) => {
                let leader = self.propose(None);
                self.ensemble.flush_disks();
                self.ensemble.env.network.queue.retain(|message| message.to == id);
                self.ensemble.crash(leader);
            }
            Action::Reconfigure(id) => _ = self.propose(Some(id)),
            Action::Snapshot(id) => self.snapshot(id),
            Action::SnapshotAndPurge(id) => {
                self.snapshot(id);
                self.ensemble.running.get_mut(&id).unwrap().purge();
            }
            Action::Stale { from, to, state } => {
                let mut sent = self.past.notifications.iter();
                let (_, old) = sent.find(|(id, it)| *id == from && it.state == state).unwrap();
                let input = Input::Notification { from: ServerId(from), notification: old.clone() };
                self.ensemble.env.network.send(from, to, input);
                self.stale = Some(action);
            }
            Action::Inject(id, fault) => self.inject(id, fault),
        }
        self.ensemble.settle(Ensemble::check_at_rest)?;
        if self.ensemble.leader().is_some() && !self.ensemble.are_serving_trees_equal() {
            self.clone().compare_trees()?;
        }
        Ok(())
    }

    fn describe(&self) -> String {
        let Ensemble { running, stopped, env, .. } = &self.ensemble;
        let mut text = String::new();
        for (id, server) in running {
            text += &format!("  {id}: reachable={} {server:?}\n", env.network.is_reachable(*id));
        }
        for (id, disk) in stopped {
            text += &format!("  {id}: stopped\n     {disk:?}\n");
        }
        let observed = &env.observed;
        text + &format!(
            "  acknowledged={:b} outside={:b} healthy={:?} \
             corrupted={:?} rival={} epoch={:?} stale={:?}\n  {:?}",
            observed.acknowledged,
            observed.from_outside,
            observed.healthy,
            observed.corrupted,
            observed.has_rival_history,
            observed.epochs.last(),
            self.stale,
            self.bounds
        )
    }
}
