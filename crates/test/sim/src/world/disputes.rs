//! How a run gets rid of wrong trees once its faults have stopped.

use std::collections::BTreeSet;

use peer::Input;
use proto::{ServerId, Zxid};
use tree::DataTree;
use zab::member::{self, INQUIRY_BACKOFF_MS, Member};

use super::World;
use super::damage::make_wrong;
use crate::machine::{DIVERGING_PATH, Machine, is_diverged};

/// The snapshots that leaders with a wrong tree have sent to servers with the right one.
#[derive(Debug, Default)]
pub(super) struct WrongCopies {
    /// Whether such a leader knew of a dispute, or could have compared its digest with a right voter.
    was_avoidable: bool,
    /// How far the history of the most advanced receiver reached.
    replaced_upto: Zxid,
    /// Whether every server has the wrong tree, and the right one is only among replaced files.
    is_right_tree_set_aside: bool,
}

impl World {
    /// `leader` sends a snapshot to `learner`.
    pub(super) fn note_copy(&mut self, leader: ServerId, learner: ServerId) {
        let (sender, receiver) = (&self.machines[&leader], &self.machines[&learner]);
        if !sender.has_diverged() || receiver.has_diverged() || receiver.disk.record.wiped {
            return;
        }
        let own = digest_zxids(sender);
        let can_compare = |other: &Machine| {
            !other.has_diverged()
                && self.quorums.is_voter(other.id)
                && !digest_zxids(other).is_disjoint(&own)
        };
        let copies = &mut self.wrong_copies;
        copies.was_avoidable |= sender.member().is_some_and(Member::is_disputed)
            || self.machines.values().any(can_compare);
        copies.replaced_upto = copies.replaced_upto.max(receiver.applied());
    }

    /// The servers repair every wrong tree, or they report a dispute that no quorum of witnesses can
    /// decide and keep the right tree. An operator then names the wrong ones. If a leader has given
    /// its wrong tree to all before it knew of a dispute, the right one is among the replaced files.
    pub(super) fn settle_disputes(&mut self) {
        let timeout_ms = 2 * INQUIRY_BACKOFF_MS + 30 * self.knobs.tick_ms;
        let is_settled = |world: &World| world.diverged.is_empty();
        self.clients_are_idle = false;
        if is_settled(self) || self.run_until(self.now_ms + timeout_ms, is_settled) {
            return;
        }
        // A write that only wrong servers have would be lost with them.
        self.clients_are_idle = true;
        if !self.run_until(self.now_ms + timeout_ms, is_settled) {
            if self.is_right_tree_only_in_files() {
                self.wrong_copies.is_right_tree_set_aside = true;
                return self.note(format_args!("the right tree is left in set-aside.replaced"));
            }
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

    /// A leader that restarts may have no digest in common with a voter that lags. It cannot find
    /// the dispute then, and a snapshot may be all that it can send.
    fn is_right_tree_only_in_files(&self) -> bool {
        let WrongCopies { was_avoidable, replaced_upto, .. } = self.wrong_copies;
        let is_right =
            |tree: DataTree| !is_diverged(&tree) && tree.last_processed() >= replaced_upto;
        let has_right_files =
            |machine: &Machine| machine.disk.replaced_tree().is_some_and(is_right);
        !was_avoidable
            && self.machines.values().all(Machine::has_diverged)
            && self.machines.values().any(has_right_files)
    }

    /// Once the right tree is set aside, the servers must differ from it in the one wrong node only.
    pub(super) fn expected_on_servers(&self, mut right: DataTree) -> DataTree {
        let server = self.machines.values().find_map(|machine| machine.server.as_ref());
        if let Some(server) = server.filter(|_| self.wrong_copies.is_right_tree_set_aside)
            && let Some(node) = server.tree.find(DIVERGING_PATH)
        {
            make_wrong(&mut right, server.tree.node(node).persisted().mzxid);
        }
        right
    }

    fn check_dispute(&self) -> Result<(), &'static str> {
        let member = |id: ServerId| self.machines[&id].member();
        let serves_right = |id| !self.diverged.contains(&id) && self.machines[&id].is_serving();
        if !self.ids().into_iter().any(serves_right) {
            return Err("no server serves the right tree");
        }
        if self
            .quorums
            .is_quorum(|id| serves_right(id) && member(id).and_then(Member::copy_of).is_none())
        {
            return Err("a quorum of witnesses does not repair the others");
        }
        if !self.ids().into_iter().filter_map(member).any(Member::is_disputed) {
            return Err("no server reports the difference");
        }
        Ok(())
    }
}

/// The zxids of which a running server has a digest.
fn digest_zxids(machine: &Machine) -> BTreeSet<Zxid> {
    let trees = machine.server.iter().map(|server| &server.tree);
    trees
        .flat_map(|tree| tree.digest_log().chain(tree.current_digest()))
        .map(|at| at.zxid)
        .collect()
}
