//! How a run gets rid of wrong trees once its faults have stopped.

use peer::Input;
use proto::ServerId;
use zab::member::{self, Member};

use super::World;

impl World {
    /// The servers repair every wrong tree, or they report a dispute that no quorum of witnesses can
    /// decide and keep the right tree. An operator then names the wrong ones.
    pub(super) fn settle_disputes(&mut self) {
        let timeout_ms = 10_000 + 30 * self.knobs.tick_ms;
        let is_settled = |world: &World| world.diverged.is_empty();
        self.clients_are_idle = false;
        if is_settled(self) || self.run_until(self.now_ms + timeout_ms, is_settled) {
            return;
        }
        // A write that only wrong servers have would be lost with them.
        self.clients_are_idle = true;
        if !self.run_until(self.now_ms + timeout_ms, is_settled)
            && !self.is_right_tree_only_in_files()
        {
            if let Err(what) = self.check_dispute() {
                let what = format!("{what}; {:?} are wrong: {}", self.diverged, self.roles());
                return self.violated("T3 the right tree stays", what);
            }
            for id in self.diverged.clone() {
                self.note(format_args!("an operator tells {id} that its tree is wrong"));
                self.feed(id, Input::Member(member::Input::FailedCheck));
            }
        }
        self.clients_are_idle = false;
        self.run_until(self.now_ms + timeout_ms, is_settled);
    }

    /// Whether every server has had to take a wrong snapshot, because further faults have left it behind
    /// the leader's log. The right tree must then be in files that were set aside.
    pub(super) fn is_right_tree_only_in_files(&self) -> bool {
        let Some((zxid, digest)) = self.last_right_tree else { return false };
        let mut trees = self.machines.values().flat_map(|it| it.disk.trees_set_aside(zxid));
        self.diverged.len() == self.machines.len()
            && trees.any(|tree| (tree.last_processed(), tree.digest()) == (zxid, digest))
    }

    fn check_dispute(&self) -> Result<(), &'static str> {
        let member = |id: ServerId| self.machines[&id].member();
        let serves_right = |id| !self.diverged.contains(&id) && self.machines[&id].is_serving();
        if !self.ids().into_iter().any(serves_right) {
            return Err("no server serves the right tree");
        }
        // Java compares its tree with no other.
        if self.diverged.iter().all(|id| self.is_like_java(*id)) {
            return Ok(());
        }
        if self.quorums.is_quorum(|id| {
            serves_right(id)
                && !self.is_like_java(id)
                && member(id).and_then(Member::copy_of).is_none()
        }) {
            return Err("a quorum of witnesses does not repair the others");
        }
        if !self.ids().into_iter().filter_map(member).any(Member::is_disputed) {
            return Err("no server reports the difference");
        }
        Ok(())
    }
}
