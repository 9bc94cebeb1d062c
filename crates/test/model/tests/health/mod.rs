//! Gray failures with the default timeouts: a healthy majority commits, and no election lacks a cause.

mod ensemble;
mod server;

use proto::Zxid;
use zab::Epoch;

use self::ensemble::{Ensemble, Gray, STEP_MS};
use self::server::SERVERS;
use crate::network::Id;
use crate::search::{Summary, System, is_full_scope, require};

/// Less than syncLimit.
const COMMIT_MAX_MS: i64 = 9000;
/// syncLimit of 10 s. Heartbeats come every 200 ms in the steps of this model, and count 140 ms each.
const SYNC_LIMIT_MS: i64 = 15_000;
/// Longer than the patience of a follower.
const LONG_MS: i64 = 4000;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Action {
    Sicken(Id, Gray),
    Cure,
    Crash(Id),
    Start(Id),
    /// A write, and then this time passes, ms.
    Write(i64),
    StallAllDisks,
    PauseAll,
}

#[derive(Clone)]
struct State {
    ensemble: Ensemble,
    trace: Vec<Action>,
    /// Whether a fault has hit the leader, or has left it no reliable follower.
    has_cause: bool,
    committed: Zxid,
}

impl State {
    fn is_healthy(&self, id: Id) -> bool {
        self.ensemble.servers.contains_key(&id) && self.ensemble.sick.is_none_or(|it| it.0 != id)
    }

    /// Whether a follower is healthy, and has caught up.
    fn is_reliable(&self, id: Id) -> bool {
        let learner = self.ensemble.servers.get(&id).and_then(|server| server.member.learner());
        self.is_healthy(id) && learner.is_some_and(|(learner, _)| learner.serves())
    }

    /// Whether one healthy follower serves under a faulty leader, and the other has not been served since
    /// it tried to join. The first cannot know that the second is healthy, and so stays until syncLimit.
    fn lacks_proof(&self) -> bool {
        let member = |id: Id| &self.ensemble.servers[&id].member;
        let stays = |id| {
            self.is_reliable(id)
                && member(id).learner().is_some_and(|(_, leader)| !self.is_healthy(leader.0))
        };
        let is_joining = |id| self.is_healthy(id) && member(id).is_unproven();
        SERVERS.into_iter().any(stays) && SERVERS.into_iter().any(is_joining)
    }

    fn has_healthy_majority(&self) -> bool {
        SERVERS.into_iter().filter(|id| self.is_healthy(*id)).count() >= 2
    }

    fn check(&mut self) -> Result<(), &'static str> {
        self.committed = self.committed.max(self.ensemble.committed());
        let leader = self.ensemble.leader();
        require(self.has_cause || leader == Some((3, Epoch(1))), "no election lacks a cause")?;
        let Some((id, epoch)) = leader else { return Ok(()) };
        let log = &self.ensemble.servers[&id].files.log;
        let is_kept = self.committed.counter() == 0
            || Epoch::of(self.committed) >= epoch
            || log.iter().any(|txn| txn.zxid == self.committed);
        require(is_kept, "a new leader has every committed write")
    }

    /// Goes on without a change of the faults, until a new write is committed.
    fn must_commit(mut self) -> Result<(), &'static str> {
        let began_ms = self.ensemble.now_ms;
        let mut until_ms = began_ms + COMMIT_MAX_MS;
        let mut proposed: Option<Zxid> = None;
        while self.ensemble.now_ms < until_ms {
            let epoch = self.ensemble.leader().map(|(_, epoch)| epoch);
            if proposed.map(Epoch::of) != epoch {
                proposed = self.ensemble.propose();
            }
            self.ensemble.step();
            self.check()?;
            if self.lacks_proof() && self.ensemble.now_ms <= began_ms + SYNC_LIMIT_MS {
                until_ms += STEP_MS;
            }
            if proposed.is_some_and(|zxid| zxid == self.ensemble.committed()) {
                return Ok(());
            }
        }
        Err("a healthy majority commits")
    }
}

impl System for State {
    type Action = Action;

    fn actions(&self) -> Vec<Action> {
        if self.trace.len() >= if is_full_scope() { 5 } else { 3 } {
            return Vec::new();
        }
        let mut actions = vec![Action::Write(500), Action::Write(LONG_MS)];
        actions.extend([Action::StallAllDisks, Action::PauseAll]);
        // Server 2 is the next leader, and server 1 the other follower.
        match self.ensemble.sick {
            Some(_) => actions.push(Action::Cure),
            None => {
                for gray in [Gray::HungDisk, Gray::SmallMtu, Gray::BlockedPort, Gray::Starved] {
                    actions.extend([Action::Sicken(2, gray), Action::Sicken(3, gray)]);
                }
            }
        }
        match self.ensemble.stopped.keys().next() {
            Some(id) => actions.push(Action::Start(*id)),
            None => actions.extend([Action::Crash(1), Action::Crash(3)]),
        }
        actions
    }

    fn apply(&mut self, action: Action) -> Result<(), &'static str> {
        self.trace.push(action);
        let ensemble = &mut self.ensemble;
        match action {
            Action::Sicken(id, gray) => ensemble.sick = Some((id, gray)),
            Action::Cure => ensemble.sick = None,
            Action::Crash(id) => ensemble.crash(id),
            Action::Start(id) => ensemble.start(id),
            Action::Write(ms) => {
                ensemble.propose();
                ensemble.run(ms);
            }
            Action::StallAllDisks => {
                ensemble.are_disks_stalled = true;
                ensemble.propose();
                ensemble.run(LONG_MS);
                ensemble.are_disks_stalled = false;
                ensemble.step();
            }
            Action::PauseAll => {
                ensemble.propose();
                ensemble.pause_all(LONG_MS);
                ensemble.step();
            }
        }
        if let Action::Sicken(..) | Action::Crash(_) = action {
            self.has_cause |= !self.is_healthy(3) || !(self.is_reliable(1) || self.is_reliable(2));
        }
        self.check()?;
        if self.has_healthy_majority() { self.clone().must_commit() } else { Ok(()) }
    }

    fn describe(&self) -> String {
        format!("{:?}", self.trace)
    }
}

#[test]
fn a_sick_server_gives_way() {
    let ensemble = Ensemble::established();
    let start = State { ensemble, trace: Vec::new(), has_cause: false, committed: Zxid::ZERO };
    let mut summary = Summary::default();
    summary.explore("three voters", start);
    summary.finish("health");
}
