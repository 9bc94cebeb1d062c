//! What has to hold. An error is the property that does not.

use std::collections::BTreeSet;

use crate::search::require;
use proto::{ServerId, Zxid};
use zab::Epoch;
use zab::integrity::Cause;

use super::ensemble::Ensemble;
use super::server::Server;
use super::tree::{FIRST, Tree, Values};
use crate::network::Id;

/// How often one action may make a server begin a repair.
const REPAIRS_MAX: usize = 3;

/// What the properties need to know of the past.
#[derive(Clone, Default)]
pub struct Observed {
    /// What a leader has committed.
    pub acknowledged: Values,
    /// What was written standalone or in another ensemble.
    pub from_outside: Values,
    /// Each epoch that a leader has established.
    pub epochs: Vec<Epoch>,
    /// The servers that have served the right tree, and have had no fault since.
    pub healthy: BTreeSet<Id>,
    /// The server with the corrupted tree, and those that it has sent that tree.
    pub corrupted: BTreeSet<Id>,
    /// Whether a second history has acknowledged writes, and no ensemble id tells the two apart. One
    /// of them has to lose.
    pub has_rival_history: bool,
    /// Who has begun a repair since the last action.
    pub repairs: Vec<Id>,
    pub has_installed_bad_snapshot: bool,
    has_outvoted_right_tree: bool,
}

impl Observed {
    pub fn snapshot_sent(&mut self, leader: Id, learner: Id, snapshot: Tree) {
        let is_wrong = self.corrupted.contains(&leader)
            && snapshot.zxid > Zxid::ZERO
            && snapshot.values & FIRST == 0;
        if is_wrong {
            self.corrupted.insert(learner);
        }
    }

    pub fn repair_begun(&mut self, id: Id, cause: Cause) {
        self.repairs.push(id);
        match cause {
            Cause::Diverged(_) if self.is_healthy(id) && !self.has_rival_history => {
                self.has_outvoted_right_tree = true
            }
            // An empty ensemble that has seen a server with data waits for that server.
            Cause::NeverUsed(_) if self.acknowledged == 0 => _ = self.healthy.remove(&id),
            _ => {}
        }
    }

    fn is_healthy(&self, id: Id) -> bool {
        self.healthy.contains(&id) && !self.corrupted.contains(&id)
    }
}

impl Ensemble {
    /// The first leader with data decides which data from outside is the ensemble's.
    pub fn note_first_leader(&mut self) {
        if self.env.observed.acknowledged == 0
            && let Some(leader) = self.leader()
        {
            self.env.observed.acknowledged = self.running[&leader].tree.values;
        }
    }

    pub fn note_trees(&mut self) {
        let right: Vec<Id> =
            self.serving().map(|(id, _)| id).filter(|id| self.is_right(*id)).collect();
        self.env.observed.corrupted.retain(|id| !right.contains(id));
        self.env.observed.healthy.extend(right);
    }

    pub fn are_serving_trees_equal(&self) -> bool {
        self.serving().map(|(_, server)| server.tree.values).collect::<BTreeSet<_>>().len() <= 1
    }

    /// After each message, timer and disk job.
    pub fn check_always(&self) -> Result<(), &'static str> {
        let observed = &self.env.observed;
        let Observed { acknowledged, from_outside, epochs, repairs, .. } = observed;
        let stored = self.disks().fold(0, |all, disk| all | disk.values());
        require(acknowledged & !stored == 0, "the last right copy is never deleted")?;
        require(from_outside & !stored == 0, "data from outside is kept")?;
        require(epochs.is_sorted_by(|a, b| a < b), "each leader has a higher epoch than the last")?;
        let repeats = repairs.iter().filter(|id| Some(*id) == repairs.last()).count();
        require(repeats <= REPAIRS_MAX, "repairs are finite")?;
        require(!observed.has_outvoted_right_tree, "a right tree is never outvoted")?;
        require(
            !observed.has_installed_bad_snapshot,
            "no snapshot is installed that contradicts its digest",
        )
    }

    /// When no message is in flight.
    pub fn check_at_rest(&self) -> Result<(), &'static str> {
        let observed = &self.env.observed;
        let is_foreign = |server: &Server| {
            server.stays_out
                && server.tree.values & observed.from_outside & !observed.acknowledged != 0
        };
        let Some(leader) = self.leader().and_then(|id| self.running[&id].member.leader()) else {
            let counts =
                |id: ServerId| observed.is_healthy(id.0) && self.env.network.is_reachable(id.0);
            let has_majority = self.disks().all(|disk| disk.view.quorums().is_quorum(counts));
            let is_one_missing = !self.are_all_present() || self.running.values().any(is_foreign);
            let may_wait = is_one_missing && !has_majority;
            return require(may_wait, "a healthy majority has a leader");
        };
        let is_committed =
            leader.proposed().counter() == 0 || leader.proposed() == leader.committed();
        require(is_committed, "a leader commits what it proposes")?;
        if observed.has_rival_history {
            return Ok(());
        }
        let mut trees = BTreeSet::new();
        for (id, server) in self.serving().filter(|(id, _)| !observed.corrupted.contains(id)) {
            require(self.is_right(id), "no acknowledged value leaves a serving tree")?;
            trees.insert(server.tree.values);
        }
        require(trees.len() <= 1, "serving trees are equal")?;
        let do_all_serve = self.running.values().all(|it| it.serves() || is_foreign(it));
        require(do_all_serve || !self.are_all_present(), "each server of the ensemble serves again")
    }

    /// After a transaction and a snapshot, which are the two occasions to notice a corrupted tree.
    pub fn check_after_comparison(&self) -> Result<(), &'static str> {
        self.check_at_rest()?;
        require(
            self.are_serving_trees_equal() || self.is_reported(),
            "different trees are reported",
        )?;
        let is_witness = |id: ServerId| {
            let has_own_tree = |it: &Server| it.serves() && it.member.copy_of().is_none();
            self.java != Some(id.0)
                && self.running.get(&id.0).is_some_and(has_own_tree)
                && self.is_right(id.0)
        };
        let has_majority = self.disks().all(|disk| disk.view.quorums().is_quorum(is_witness));
        let is_repaired = self.serving().all(|(id, _)| self.is_right(id) || self.java == Some(id));
        require(is_repaired || !has_majority, "a majority of witnesses repairs a corrupted tree")
    }

    fn is_right(&self, id: Id) -> bool {
        self.env.observed.acknowledged & !self.running[&id].tree.values == 0
    }

    fn is_reported(&self) -> bool {
        self.running.values().any(|server| server.has_reported)
    }

    fn are_all_present(&self) -> bool {
        self.stopped.is_empty() && self.running.keys().all(|id| self.env.network.is_reachable(*id))
    }
}
