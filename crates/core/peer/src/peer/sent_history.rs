//! Wires up the history that a learner is sent.
//!
//! It comes from the files, apart from the latest entries. If the files fail, hang, or are much larger than
//! the tree, the learner gets the tree from memory.
//!
//! Invariant: no learner waits for a write to this server's disk.

use proto::Zxid;
use tree::DataTree;
use zab::CommittedTree;
use zab::leader::{Closed, Item, LearnerId};

use super::Peer;
use crate::{Output, Snapshot};

/// About what a snapshot holds for a node beside its path and its value.
const NODE_BYTES: u64 = 80;

impl Peer {
    /// Tells the history what the tree holds now.
    pub(super) fn offer_tree(&mut self, tree: &DataTree) {
        let Some(ensemble) = &mut self.ensemble else { return };
        let zxid = tree.last_processed();
        let bytes =
            tree.approximate_data_size().unsigned_abs() + NODE_BYTES * tree.node_count() as u64;
        if ensemble.role.is_serving() {
            ensemble.history.confirm_tree();
        }
        ensemble.history.applied(zxid);
        let is_sound = !tree.digest_differs();
        ensemble.history.offer_tree(is_sound.then_some(CommittedTree { zxid, bytes }));
    }

    pub(super) fn send_to_learner(&mut self, learner: LearnerId, item: Item, tree: &DataTree) {
        let history = &self.ensemble().history;
        let item = match item {
            Item::Entries { after, ends, .. } => {
                ends.last().and_then(|upto| history.entries(after, *upto))
            }
            Item::Snapshot { zxid } if history.timeline().tree_in_place_of_files().is_some() => {
                Some(self.tree_at(zxid, tree).map_or(item, |tree| Item::Tree(Box::new(tree))))
            }
            item => Some(item),
        };
        if let Some(item) = item {
            self.emit(Output::ToLearner(learner, item));
        }
    }

    /// A snapshot of `tree` at `zxid`, if it has that version.
    fn tree_at(&self, zxid: Zxid, tree: &DataTree) -> Option<Snapshot> {
        if zxid == tree.last_processed() {
            return Some(Snapshot {
                plan: tree.begin_snapshot(),
                sessions: self.sessions.committed(),
            });
        }
        let version =
            self.ensemble().history.committed_version().filter(|it| it.plan.zxid == zxid)?;
        Some(Snapshot {
            plan: tree.repeat_snapshot(&version.plan),
            sessions: version.sessions.clone(),
        })
    }

    pub(super) fn log_unreadable(&mut self, after: Zxid) {
        self.ensemble_mut().history.log_unreadable(after);
        self.replace_files_upto(after);
    }

    pub(super) fn snapshot_unreadable(&mut self, zxid: Zxid) {
        self.ensemble_mut().history.snapshot_unreadable(zxid);
        self.replace_files_upto(zxid);
    }

    /// If a learner has disconnected during a snapshot, the file may have failed its check, and would fail
    /// it again.
    pub(super) fn doubt_snapshot_of(&mut self, learner: LearnerId) {
        let (member, timeline) = (&self.ensemble().member, self.ensemble().history.timeline());
        let was_sending = member.leader().is_some_and(|it| it.is_sending_snapshot(learner))
            || member.observer_master().is_some_and(|it| it.is_sending_snapshot(learner));
        if was_sending && timeline.tree_in_place_of_files().is_none() {
            self.snapshot_unreadable(timeline.snapshot().0);
        }
    }

    /// The files may still be right, and a learner that gets them may complete the quorum. So the tree is
    /// judged by the next snapshot, which is taken as soon as this server serves.
    pub(super) fn sent_tree_is_wrong(&mut self) {
        self.ensemble_mut().history.found_tree_wrong();
        self.snapshots.want();
    }

    /// Makes the learner start again, if it can then be served without the files.
    pub(super) fn files_hang(&mut self, learner: LearnerId, from: Zxid) {
        let history = &mut self.ensemble_mut().history;
        if history.timeline().has_tree() {
            history.files_hang(from);
            self.close_learner(learner, Closed::FilesHang);
        }
    }

    /// A restart would need the files that have failed, so a snapshot is taken, unless there is one later
    /// than `zxid`.
    fn replace_files_upto(&mut self, zxid: Zxid) {
        if !self.ensemble().history.has_snapshot_after(zxid) {
            self.snapshots.want_repair();
        }
    }
}
