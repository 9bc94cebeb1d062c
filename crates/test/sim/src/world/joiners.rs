//! Ensembles that grow, and lose power while they do: the new voters come back empty.

use membership::{Configuration, View};
use proto::ServerId;

use super::World;
use super::event::Event;
use super::reconfig::{first_list, request_spec};
use crate::client::ClientRequest;

impl World {
    /// A small ensemble is to grow, and a large one to shrink, so that it can grow again.
    pub(super) fn reconfig_for_joiners(&mut self) -> ClientRequest {
        let (voters, mut members) = (self.quorums.voters(), self.ids());
        if voters.len() == members.len() || self.rng.chance(200) {
            while members.len() > 1 && (members.len() > 3 || self.rng.chance(600)) {
                members.remove(self.rng.index(members.len()));
            }
        } else {
            members.retain(|id| self.rng.chance(if voters.contains(id) { 900 } else { 800 }));
        }
        self.note(format_args!("a client wants the voters {members:?}"));
        request_spec(members.into_iter().map(|id| (id, true)))
    }

    /// Called when a server learns of a proposed list.
    pub(super) fn maybe_interrupt_reconfig(&mut self) {
        if self.knobs.joiners && self.faulty && self.rng.chance(150) {
            let in_ms = self.rng.between(0, self.knobs.delay_max_ms + self.knobs.disk_max_ms);
            self.schedule(in_ms, Event::InterruptReconfig);
        }
    }

    pub(super) fn interrupt_reconfig(&mut self) {
        let number = self.faults;
        self.faults += 1;
        let Some((_, current)) = self.lists.last_key_value() else { return };
        if !self.faulty || self.without.contains(&number) {
            return;
        }
        // Only the voters in force are needed for what is committed, once all of them know that.
        let current = current.clone();
        let knows_it = |voter: &ServerId| {
            self.machines[voter].disk.view.as_ref().is_some_and(|it| *it.committed() == current)
        };
        let may_empty = self.not_intact().is_empty() && self.quorums.voters().iter().all(knows_it);
        self.note(format_args!("fault {number}: all lose power during a reconfiguration"));
        for id in self.ids() {
            let down_ms = self.rng.between(1, 15) * self.knobs.tick_ms;
            self.crash(id, true, down_ms);
            if may_empty && !self.quorums.is_voter(id) && self.rng.chance(800) {
                self.make_joiner(id, &current);
            }
        }
    }

    /// A new server's list has the present voters, and itself.
    fn make_joiner(&mut self, id: ServerId, current: &Configuration) {
        let voters = current.verifier().voters().iter().map(|voter| (*voter, true));
        let list = first_list(voters.chain([(id, self.rng.chance(500))]));
        self.lose_disk(id, 0);
        self.machine(id).disk.view = Some(View::new(list, None));
    }
}
