//! What an ensemble member has on its disk, tracked in memory from commands and their completions.
//!
//! Invariant: a leader's snapshot and the entries after it are staged beside the old history, and
//! replace it only as a whole.

use std::collections::VecDeque;

use proto::jute::Reader;
use proto::{TxnHeader, Zxid};
use zab::disk::{Durable, SnapshotOrigin};
use zab::history::RecordHash;
use zab::leader::Item;
use zab::member::Recovered;
use zab::wire::ProposedTxn;
use zab::{CommittedTree, Timeline};

use crate::{CommittedVersion, Snapshot, StorageCommand};

/// The history of a member, and how much of it is durable and committed.
#[derive(Debug)]
pub(crate) struct StoredHistory {
    timeline: Timeline,
    /// The history that is to replace `timeline`, while its snapshot comes in.
    staged: Option<Timeline>,
    committed: Zxid,
    durable: Zxid,
    /// Epochs and integrity as the disk has them.
    recovered: Recovered,
    is_reloading: bool,
    /// The end of `timeline`: all that is not yet both durable and applied, and a little more, so that a
    /// learner that is a few writes behind needs no search in the log.
    recent: VecDeque<ProposedTxn>,
    recent_bytes: u64,
    tree: TreeState,
}

/// What is known about the tree in memory.
#[derive(Debug, PartialEq, Eq)]
enum TreeState {
    /// It may hold more than is committed. It may have kept an earlier version that does not.
    Loaded(Option<Box<Snapshot>>),
    Committed,
    /// It has failed its check.
    Wrong,
}

impl StoredHistory {
    pub(crate) fn new(
        timeline: Timeline,
        recovered: Recovered,
        version: Option<CommittedVersion>,
    ) -> Self {
        let committed = timeline.snapshot().0.max(recovered.position.committed);
        let (tree, recent) = match version.filter(|it| it.snapshot.plan.zxid <= committed) {
            _ if timeline.last() == committed => (TreeState::Committed, Vec::new()),
            Some(version) => (TreeState::Loaded(Some(Box::new(version.snapshot))), version.later),
            None => (TreeState::Loaded(None), Vec::new()),
        };
        StoredHistory {
            committed,
            tree,
            recent_bytes: recent.iter().map(|txn| txn.record.len() as u64).sum(),
            recent: recent.into(),
            durable: timeline.last(),
            timeline,
            staged: None,
            recovered,
            is_reloading: false,
        }
    }

    /// Adds a record that goes to the log: to the staged history, if there is one.
    pub(crate) fn append(&mut self, txn: &ProposedTxn) {
        let header = TxnHeader::decode(&mut Reader::new(&txn.record))
            .expect("a record was made or decoded before it is logged");
        let timeline = self.staged.as_mut().unwrap_or(&mut self.timeline);
        timeline.append(txn.zxid, txn.record.len() as u64, RecordHash::of(&header));
        if self.staged.is_none() {
            self.recent.push_back(txn.clone());
            self.recent_bytes += txn.record.len() as u64;
        }
        // While the committed version is kept, `applied` releases no entry after it.
        if let TreeState::Loaded(version) = &mut self.tree
            && self.recent_bytes > CommittedVersion::LATER_MAX_BYTES as u64
        {
            *version = None;
        }
    }

    /// The tree ends at `zxid`.
    pub(crate) fn applied(&mut self, zxid: Zxid) {
        let offered = self.committed_version().map_or(zxid, |version| version.plan.zxid);
        let upto = offered.min(self.durable);
        let limits = self.timeline.replay_limits();
        while (self.recent.len() as u64 > limits.always || self.recent_bytes > limits.kept_bytes)
            && let Some(txn) = self.recent.pop_front_if(|txn| txn.zxid <= upto)
        {
            self.recent_bytes -= txn.record.len() as u64;
        }
    }

    /// A quorum has confirmed what the tree holds.
    pub(crate) fn confirm_tree(&mut self) {
        if let TreeState::Loaded(_) = self.tree {
            self.tree = TreeState::Committed;
        }
    }

    /// No learner is sent this tree any more.
    pub(crate) fn found_tree_wrong(&mut self) {
        self.tree = TreeState::Wrong;
        self.timeline.set_tree(None);
    }

    /// Lets learners be sent this tree if it is confirmed, or else its committed version. They never get a
    /// snapshot that would have to be truncated.
    pub(crate) fn offer_tree(&mut self, tree: Option<CommittedTree>) {
        let offered = tree.filter(|_| !self.is_reloading).and_then(|tree| match &self.tree {
            TreeState::Committed => Some(tree),
            TreeState::Loaded(Some(version)) => {
                Some(CommittedTree { zxid: version.plan.zxid, ..tree })
            }
            TreeState::Loaded(None) | TreeState::Wrong => None,
        });
        self.timeline.set_tree(offered);
    }

    /// What is offered in place of a tree that is not confirmed.
    pub(crate) fn committed_version(&self) -> Option<&Snapshot> {
        match &self.tree {
            TreeState::Loaded(version) => version.as_deref(),
            TreeState::Committed | TreeState::Wrong => None,
        }
    }

    pub(crate) fn commit(&mut self, upto: Zxid) {
        self.committed = self.committed.max(upto);
    }

    /// Cuts the history after `to`. The tree, which ends at `applied`, is reloaded if it has more.
    pub(crate) fn truncate(&mut self, to: Zxid, applied: Zxid) -> StorageCommand {
        self.timeline.truncate(to);
        self.committed = self.committed.min(to);
        let reload = applied > to;
        self.is_reloading |= reload;
        while let Some(txn) = self.recent.pop_back_if(|txn| txn.zxid > to) {
            self.recent_bytes -= txn.record.len() as u64;
        }
        StorageCommand::Truncate { to, reload }
    }

    /// Begins a staged history with the leader's snapshot at `zxid`.
    pub(crate) fn stage_snapshot(&mut self, zxid: Zxid) {
        self.staged = Some(self.timeline.restarted(zxid, 0));
    }

    /// Notes the digest of the staged snapshot, unless its role has ended meanwhile.
    pub(crate) fn snapshot_received(&mut self, digest: i64) {
        if let Some(staged) = &mut self.staged {
            staged.set_snapshot_digest(staged.snapshot().0, digest);
        }
    }

    /// Replaces the history with the staged one, whose snapshot is at `zxid`.
    pub(crate) fn install_staged(&mut self, zxid: Zxid, origin: SnapshotOrigin) {
        if let Some(staged) = self.staged.take() {
            self.timeline = staged;
        }
        self.committed = zxid;
        self.recovered.copy_of = origin.leader;
        self.is_reloading = true;
        self.recent.clear();
        self.recent_bytes = 0;
    }

    pub(crate) fn discard_staged(&mut self) {
        self.staged = None;
    }

    /// Ends a reload of the tree. `found` shows which snapshot is left on the disk.
    pub(crate) fn reloaded(&mut self, found: Option<&Timeline>) {
        self.is_reloading = false;
        self.tree = TreeState::Loaded(None);
        if let Some(found) = found {
            self.timeline.reloaded(found);
        }
    }

    /// Notes a disk command that has completed.
    pub(crate) fn note_durable(&mut self, durable: Durable) {
        self.recovered.note(durable);
        if let Durable::Log { upto }
        | Durable::Snapshot { upto }
        | Durable::Truncated { to: upto } = durable
        {
            self.durable = upto;
        }
    }

    pub(crate) fn snapshot_written(&mut self, zxid: Zxid, bytes: u64, digest: i64) {
        self.timeline.snapshot_written(zxid, bytes);
        self.timeline.set_snapshot_digest(zxid, digest);
    }

    /// Notes that the log now begins with `first`.
    pub(crate) fn purged(&mut self, first: Zxid) {
        self.timeline.forget_before(first);
    }

    /// Notes that the log after `after` cannot be replayed for a learner.
    pub(crate) fn log_unreadable(&mut self, after: Zxid) {
        self.timeline.found_unreadable(after);
    }

    /// Notes that the snapshot file at `zxid` cannot be sent to a learner.
    pub(crate) fn snapshot_unreadable(&mut self, zxid: Zxid) {
        self.timeline.found_snapshot_unreadable(zxid);
    }

    /// Notes that the disk has stopped delivering what lies after `from`.
    pub(crate) fn files_hang(&mut self, from: Zxid) {
        self.timeline.found_hanging(from);
    }

    /// The history in force, without what is staged.
    pub(crate) fn timeline(&self) -> &Timeline {
        &self.timeline
    }

    /// The end of what this server has, including what is staged or not yet durable.
    pub(crate) fn last(&self) -> Zxid {
        self.staged.as_ref().unwrap_or(&self.timeline).last()
    }

    /// The last zxid that may be applied.
    pub(crate) fn committed(&self) -> Zxid {
        self.committed
    }

    /// The end of the history that the disk has last reported as durable.
    pub(crate) fn durable(&self) -> Zxid {
        self.durable
    }

    pub(crate) fn is_staging(&self) -> bool {
        self.staged.is_some()
    }

    /// Whether the tree is being reloaded. It may be empty meanwhile.
    pub(crate) fn is_reloading(&self) -> bool {
        self.is_reloading
    }

    pub(crate) fn has_snapshot_after(&self, zxid: Zxid) -> bool {
        self.timeline.snapshot().0 > zxid
    }

    /// The durable state, provided that no disk write is in flight.
    pub(crate) fn recovered(&self) -> Recovered {
        let mut recovered = self.recovered;
        recovered.position.last = self.timeline.last();
        recovered.position.committed = self.committed.min(self.timeline.last());
        recovered
    }

    /// The entries after `after` up to `upto`. Of those from the log it names the last of each epoch, so
    /// that a log that is missing there is noticed. A history may also end with a snapshot at the start
    /// of an epoch, which is no entry to send.
    pub(crate) fn entries(&self, after: Zxid, upto: Zxid) -> Option<Item> {
        let logged_upto = self.recent.front().map_or(upto, |txn| upto.min(Zxid(txn.zxid.0 - 1)));
        let mut ends = self.timeline.epoch_ends(after, logged_upto);
        if logged_upto > after && logged_upto.counter() > 0 && ends.last() != Some(&logged_upto) {
            // That log was removed since the learner came: sending has to fail.
            ends.push(logged_upto);
        }
        let is_wanted = |txn: &&ProposedTxn| after < txn.zxid && txn.zxid <= upto;
        let recent: Vec<_> = self.recent.iter().filter(is_wanted).cloned().collect();
        (!ends.is_empty() || !recent.is_empty()).then_some(Item::Entries { after, ends, recent })
    }
}

#[cfg(test)]
mod tests {
    use proto::{EphemeralRules, OpCode, SessionId, Txn, TxnRecord};
    use tree::{DataTree, Options};
    use zab::ReplayLimits;

    use super::*;

    /// An entry of `bytes` bytes. Only its header is read.
    fn entry(zxid: Zxid, bytes: usize) -> ProposedTxn {
        let op = OpCode::CloseSession.code();
        let header = TxnHeader { client_id: SessionId(1), cxid: 0, zxid, time_ms: 0, op };
        let mut record = Vec::new();
        TxnRecord { header, txn: Txn::CloseSession { paths: None }, digest: None, writer: None }
            .encode(&mut record);
        record.resize(bytes, 0);
        ProposedTxn { zxid, record: record.into() }
    }

    #[test]
    fn the_committed_version_is_kept_until_too_much_follows_it() {
        let ephemeral = EphemeralRules::default();
        let tree = DataTree::new(Options { hash_seed: 0, digest: false, ephemeral });
        let snapshot = Snapshot { plan: tree.begin_snapshot(), sessions: Vec::new() };
        let undecided = entry(Zxid::new(1, 1), 100);
        let mut timeline = Timeline::new(Zxid::ZERO, 0, ReplayLimits::default());
        let header = TxnHeader::decode(&mut Reader::new(&undecided.record)).unwrap();
        timeline.append(undecided.zxid, 100, RecordHash::of(&header));
        let version = CommittedVersion { snapshot, later: vec![undecided] };
        let mut history = StoredHistory::new(timeline, Recovered::default(), Some(version));
        history.snapshot_unreadable(Zxid::ZERO);
        let follow = |history: &mut StoredHistory, zxid, bytes| {
            history.append(&entry(zxid, bytes));
            history.note_durable(Durable::Log { upto: zxid });
            history.applied(zxid);
            history.offer_tree(Some(CommittedTree { zxid, bytes: 0 }));
            history.timeline().tree_in_place_of_files().map(|offered| offered.zxid)
        };

        let second = Zxid::new(1, 2);
        let offered = follow(&mut history, second, CommittedVersion::LATER_MAX_BYTES - 100);
        assert_eq!(offered, Some(Zxid::ZERO));
        let Some(Item::Entries { ends, recent, .. }) = history.entries(Zxid::ZERO, second) else {
            panic!("the entries after the version are missing");
        };
        assert_eq!((ends.len(), recent.len()), (0, 2), "no file is read");

        assert_eq!(follow(&mut history, Zxid::new(1, 3), 100), None);
    }
}
