//! Spares a learner a long log, where the tree is much smaller.
//!
//! Learners are served from the newest snapshot and the log after it. If that is slow and wasteful, a new
//! snapshot is taken meanwhile, and the learner starts again. It never waits for that snapshot, which
//! may fail.

use tree::DataTree;
use zab::leader::{self, Closed, Item, LearnerId};
use zab::member::{self, Member};

use super::Peer;
use crate::Output;
use crate::ensemble::Role;

/// A replay that ends sooner is left alone, because a snapshot costs the learner its clients.
const PATIENCE_MS: i64 = 1000;
/// About what a snapshot holds for a node beside its path and its value.
const NODE_BYTES: u64 = 80;

impl Peer {
    /// Notes an item that goes to a learner.
    pub(super) fn note_replay(&mut self, learner: LearnerId, item: &Item, tree: &DataTree) {
        let Item::Entries { after, .. } = item else { return };
        let tree_bytes =
            tree.approximate_data_size().unsigned_abs() + NODE_BYTES * tree.node_count() as u64;
        // Java has no clients left, and holds the whole replay in memory.
        let is_java = self.member().and_then(Member::leader).is_some_and(|it| it.is_java(learner));
        let due_ms = self.now.monotonic_ms + if is_java { 0 } else { PATIENCE_MS };
        let ensemble = self.ensemble_mut();
        if let Role::Leading(leading) = &mut ensemble.role
            && ensemble.history.timeline().is_replay_wasteful(*after, tree_bytes)
        {
            leading.wasteful_replays.insert(learner, due_ms);
        }
    }

    /// Asks for a snapshot if a wasteful replay takes long.
    pub(super) fn review_replays(&mut self) {
        if !self.long_replays().is_empty() {
            self.snapshots.want_repair();
        }
    }

    /// A snapshot was written.
    pub(super) fn restart_long_replays(&mut self) {
        for learner in self.long_replays() {
            self.forget_learner(learner);
            self.emit(Output::CloseLearner(learner, Closed::ShorterHistory));
            self.feed(member::Input::Leader(leader::Input::Disconnected(learner)));
        }
    }

    fn long_replays(&self) -> Vec<LearnerId> {
        let (Role::Leading(leading), Some(leader)) =
            (&self.ensemble().role, self.member().and_then(Member::leader))
        else {
            return Vec::new();
        };
        let is_long = |(learner, due_ms): &(&LearnerId, &i64)| {
            **due_ms <= self.now.monotonic_ms && leader.is_synchronizing(**learner)
        };
        leading.wasteful_replays.iter().filter(is_long).map(|(learner, _)| *learner).collect()
    }
}
