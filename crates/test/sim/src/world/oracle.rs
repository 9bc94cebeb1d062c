//! The oracle of two voters, as it should be: it never lets both decide alone, nor one that misses
//! what the other has decided.

use peer::Input;
use proto::ServerId;
use zab::member;

use super::World;
use super::event::Event;
use crate::entry::holds;

/// How long a grant is valid, ms.
const GRANT_MS: i64 = 1000;

/// The voter that may decide alone, and until when.
#[derive(Debug)]
pub(super) struct Grant {
    to: ServerId,
    incarnation: u32,
    until_ms: i64,
}

impl World {
    /// Checks both voters and sends the result to the servers.
    pub(super) fn oracle(&mut self) {
        let pause_ms = self.rng.between(50, 300);
        self.schedule(pause_ms, Event::Oracle);
        for id in self.ids() {
            let may = self.quorums.is_voter(id) && self.may_decide_alone(id);
            let granted_ms = if may { GRANT_MS } else { 0 };
            if granted_ms > 0 {
                let incarnation = self.machines[&id].incarnation;
                let until_ms = self.now_ms + granted_ms;
                self.grant = Some(Grant { to: id, incarnation, until_ms });
            }
            let until_ms = self.machines[&id].now(self.now_ms).monotonic_ms + granted_ms;
            let delay_ms = self.delay();
            self.feed_later(delay_ms, id, Input::Member(member::Input::Oracle { until_ms }));
        }
    }

    /// Whether voter `id` can go on without the other one, which cannot be reached.
    fn may_decide_alone(&self, id: ServerId) -> bool {
        let is_bound = self.grant.as_ref().is_some_and(|grant| {
            let runs = self.machines[&grant.to].server.is_some()
                && self.machines[&grant.to].incarnation == grant.incarnation;
            grant.to != id && runs && self.now_ms <= grant.until_ms
        });
        let is_away = |other: &ServerId| {
            self.machines[other].server.is_none()
                || self.machines[other].paused_until_ms > self.now_ms
                || !self.network.linked(id, *other)
        };
        let voters = self.quorums.committed().voters();
        !is_bound && self.misses_nothing(id) && voters.iter().all(|v| *v == id || is_away(v))
    }

    /// Whether the oracle will let the others go on if voter `id` stays away. A proposed
    /// configuration needs both, and a server with an older one may know no other voter.
    pub(super) fn oracle_can_do_without(&self, id: ServerId) -> bool {
        let committed = self.quorums.committed();
        let mut others = committed.voters().iter().filter(|voter| **voter != id);
        self.knobs.oracle
            && !self.awaits_list()
            && self.all_know_voters()
            && committed.is_one_of_two(id)
            && others.all(|other| self.misses_nothing(*other))
    }

    /// Neither a commit nor an epoch, with which the other one could win the next election.
    fn misses_nothing(&self, id: ServerId) -> bool {
        let disk = &self.machines[&id].disk.record;
        let voters = self.quorums.committed().voters().iter();
        let latest = voters.map(|voter| self.machines[voter].disk.record.accepted).max();
        !disk.wiped
            && holds(&disk.durable, &self.invariants.committed)
            && Some(disk.accepted) >= latest
    }
}
