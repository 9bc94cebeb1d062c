//! An index of the log in memory, so that a leader plans a synchronization without reading files.
//!
//! Invariant: what a learner needs is known from this index, epoch by epoch, and the files are
//! checked against it. If they lack any of it, the learner gets the tree from memory.

use std::collections::VecDeque;

use proto::Zxid;

use crate::history::{Fingerprint, History, RecordHash, extends};

/// How many of the latest records can be compared. It is above the default of `snapCount`.
const HASHES_MAX: usize = 1 << 17;

/// This much of the log is replayed however small the tree is. It takes a moment even on a slow link,
/// whereas a snapshot costs the learner its clients and its history.
const REPLAY_MIN_BYTES: u64 = 4 << 20;

/// A run ends at this size. Within a run all entries count as equally large.
const RUN_BYTES: u64 = 1 << 20;

/// How much of an old log is replayed for others rather than a snapshot sent to them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReplayLimits {
    /// This many entries are replayed unless that is wasteful, as Java keeps them in memory
    /// (`commitLogCount`).
    pub always: u64,
    /// Further entries are replayed as long as they take less than this many thousandths of the
    /// snapshot's size (`zookeeper.snapshotSizeFactor`), or 4 MiB; `None` for no more.
    pub permille: Option<u64>,
    /// A replay is wasteful above this size plus twice that of the tree.
    pub waste_min_bytes: u64,
    /// The last `always` entries stay in memory, as far as they fit into this size.
    pub kept_bytes: u64,
}

impl Default for ReplayLimits {
    fn default() -> Self {
        ReplayLimits {
            always: 500,
            permille: Some(330),
            waste_min_bytes: 32 << 20,
            kept_bytes: REPLAY_MIN_BYTES,
        }
    }
}

impl ReplayLimits {
    fn is_wasteful(&self, log_bytes: u64, tree_bytes: u64) -> bool {
        log_bytes > self.waste_min_bytes + 2 * tree_bytes
    }
}

/// A tree in memory that holds only what is committed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CommittedTree {
    /// Its last transaction.
    pub zxid: Zxid,
    /// About the size of its snapshot.
    pub bytes: u64,
}

/// Which entries a disk can replay, remembered in a few numbers for each epoch and each MiB.
///
/// An epoch's entries have no holes, so the first and the last one of a run describe them all.
///
/// ```text
///  base ─ (3,5)…(3,90) ─ (4,1)…(4,7) ─ (7,1)…          snapshot: anywhere at or behind the base
/// ```
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Timeline {
    /// The position right before the first run, if it is known.
    base: Option<Zxid>,
    runs: VecDeque<Run>,
    /// What the newest snapshot on the disk holds, and its size.
    snapshot: Zxid,
    snapshot_bytes: u64,
    /// The zxid and the digest of the newest snapshot whose digest is known.
    snapshot_digest: Option<(Zxid, i64)>,
    /// The record hashes of the latest entries of `runs`, the newest first.
    hashes: VecDeque<RecordHash>,
    /// The latest position after which the log could not be read.
    unreadable_after: Option<Zxid>,
    /// Whether the newest snapshot could not be read.
    is_snapshot_unreadable: bool,
    /// Whether a read has hung since the newest snapshot was written.
    has_hung: bool,
    /// What can be sent in place of the files.
    tree: Option<CommittedTree>,
    replay_limits: ReplayLimits,
}

/// Consecutive entries of one epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Run {
    first: Zxid,
    last: Zxid,
    bytes: u64,
}

impl Run {
    fn count(&self) -> u64 {
        self.last.0.abs_diff(self.first.0) + 1
    }

    /// How many entries lie after `after` and up to `upto`.
    fn count_between(&self, after: Zxid, upto: Zxid) -> u64 {
        let first = self.first.max(after.next());
        let last = self.last.min(upto);
        if first > last { 0 } else { last.0.abs_diff(first.0) + 1 }
    }
}

impl Timeline {
    /// A history that begins with a snapshot of `bytes`.
    pub fn new(snapshot: Zxid, bytes: u64, replay_limits: ReplayLimits) -> Self {
        Timeline {
            base: Some(snapshot),
            runs: VecDeque::new(),
            snapshot,
            snapshot_bytes: bytes,
            snapshot_digest: None,
            hashes: VecDeque::new(),
            unreadable_after: None,
            is_snapshot_unreadable: false,
            has_hung: false,
            tree: None,
            replay_limits,
        }
    }

    /// A timeline with the same replay limits, for a history that begins anew with a snapshot.
    pub fn restarted(&self, snapshot: Zxid, bytes: u64) -> Self {
        Timeline::new(snapshot, bytes, self.replay_limits)
    }

    /// What is replayed for others.
    pub fn replay_limits(&self) -> ReplayLimits {
        self.replay_limits
    }

    /// Appends a log entry, in order. The timeline restarts after a gap.
    pub fn append(&mut self, zxid: Zxid, bytes: u64, hash: RecordHash) {
        self.hashes.truncate(HASHES_MAX - 1);
        self.hashes.push_front(hash);
        match self.runs.back_mut() {
            Some(run)
                if run.last.epoch() == zxid.epoch()
                    && run.last.next() == zxid
                    && run.bytes + bytes <= RUN_BYTES =>
            {
                run.last = zxid;
                run.bytes += bytes;
                return;
            }
            Some(run) if extends(run.last, zxid) => {}
            None if self.base.is_some_and(|base| extends(base, zxid)) => {}
            _ => {
                self.runs.clear();
                self.base = predecessor(zxid);
            }
        }
        self.runs.push_back(Run { first: zxid, last: zxid, bytes });
    }

    /// A newer snapshot is on the disk.
    pub fn snapshot_written(&mut self, zxid: Zxid, bytes: u64) {
        if zxid >= self.snapshot {
            self.snapshot_found(zxid, bytes);
        }
    }

    /// The nodes of the snapshot at `zxid` have this digest.
    pub fn set_snapshot_digest(&mut self, zxid: Zxid, digest: i64) {
        self.snapshot_digest = Some((zxid, digest));
    }

    /// Records which snapshot is the newest on the disk.
    pub fn snapshot_found(&mut self, zxid: Zxid, bytes: u64) {
        self.snapshot = zxid;
        self.snapshot_bytes = bytes;
        self.is_snapshot_unreadable = false;
        self.has_hung = false;
    }

    /// Takes over the snapshot of `found`, which was read from the disk. If that is an older one,
    /// learners need all entries after it, so those before the first known entry are added.
    pub fn reloaded(&mut self, found: &Timeline) {
        if found.snapshot < self.snapshot {
            // The added entries get no hashes, also none that are left from before a gap.
            self.hashes.truncate(self.count_after(Zxid(i64::MIN)));
            for run in found.runs.iter().rev() {
                match self.runs.front_mut() {
                    Some(known) if run.first >= known.first => continue,
                    Some(known) if run.last >= known.first => {
                        let added = known.first.0.abs_diff(run.first.0);
                        known.bytes += run.bytes * added / run.count();
                        known.first = run.first;
                    }
                    _ => self.runs.push_front(*run),
                }
                self.base = found.base;
            }
        }
        self.snapshot_found(found.snapshot, found.snapshot_bytes);
    }

    /// The newest snapshot: what it holds, and its size in bytes.
    pub fn snapshot(&self) -> (Zxid, u64) {
        (self.snapshot, self.snapshot_bytes)
    }

    /// The history was truncated after `to`. If snapshots went with it,
    /// [`Timeline::reloaded`] has to report which one is left.
    pub fn truncate(&mut self, to: Zxid) {
        self.snapshot = self.snapshot.min(to);
        self.snapshot_digest.take_if(|(zxid, _)| *zxid > to);
        self.hashes.drain(..self.count_after(to).min(self.hashes.len()));
        while let Some(run) = self.runs.back_mut() {
            if run.last <= to {
                break;
            }
            if run.first <= to {
                run.bytes = run.bytes * run.count_between(Zxid(i64::MIN), to) / run.count();
                run.last = to;
                break;
            }
            self.runs.pop_back();
        }
        if self.runs.is_empty() {
            self.base = Some(to);
        }
    }

    /// Logs were purged: `first` is the oldest entry that is left.
    ///
    /// Entries after the snapshot are never forgotten. If their log was removed, a learner must not
    /// be sent the rest as if it were complete.
    pub fn forget_before(&mut self, first: Zxid) {
        let needed = self.runs.iter().find(|run| run.last > self.snapshot);
        let first = needed.map_or(first, |run| first.min(run.first.max(self.snapshot.next())));
        while let Some(run) = self.runs.pop_front_if(|run| run.last < first) {
            self.base = Some(run.last);
        }
        let Some(run) = self.runs.front_mut() else {
            self.base = Some(self.snapshot);
            return;
        };
        if run.first > first {
            return;
        }
        let behind = Zxid(first.0 - 1);
        if run.first < first {
            run.bytes = run.bytes * run.count_between(behind, run.last) / run.count();
            run.first = first;
        }
        // The logs do not show what precedes the first entry of an epoch. Only a snapshot at that
        // position proves that nothing is missing.
        self.base = match first.counter() {
            1 => self.base.filter(|base| *base == self.snapshot),
            _ => Some(behind),
        };
    }

    /// The log could not be read somewhere after `after`. Learners at or before it get a later snapshot,
    /// or the tree.
    pub fn found_unreadable(&mut self, after: Zxid) {
        self.unreadable_after = self.unreadable_after.max(Some(after));
    }

    /// The snapshot file at `zxid` could not be read.
    pub fn found_snapshot_unreadable(&mut self, zxid: Zxid) {
        self.is_snapshot_unreadable |= zxid == self.snapshot;
    }

    /// A read of what lies after `from` has hung. The snapshot is on the same disk.
    pub fn found_hanging(&mut self, from: Zxid) {
        self.found_unreadable(from);
        self.is_snapshot_unreadable = true;
        self.has_hung = true;
    }

    /// Sets the tree that can be sent in place of the files.
    pub fn set_tree(&mut self, tree: Option<CommittedTree>) {
        self.tree = tree;
    }

    /// The tree, if learners get it in place of the snapshot file and the log after that.
    ///
    /// The files come first: a learner that replays the log notices if the leader's tree is wrong, and
    /// the leader keeps no old versions of nodes meanwhile.
    pub fn tree_in_place_of_files(&self) -> Option<CommittedTree> {
        let have_files_failed =
            self.is_snapshot_unreadable || self.unreadable_after >= Some(self.snapshot);
        self.tree.filter(|_| have_files_failed || self.is_tree_much_smaller(self.snapshot))
    }

    /// Whether a learner can be sent the tree.
    pub fn has_tree(&self) -> bool {
        self.tree.is_some()
    }

    /// Whether the tree is much smaller than the entries after `after` that it holds.
    fn is_tree_much_smaller(&self, after: Zxid) -> bool {
        self.tree.is_some_and(|tree| {
            self.replay_limits.is_wasteful(self.bytes_between(after, tree.zxid), tree.bytes)
        })
    }

    /// Of the entries after `after` and up to `upto`, the last one of each epoch. Both may be
    /// positions of snapshots, and name no entry.
    pub fn epoch_ends(&self, after: Zxid, upto: Zxid) -> Vec<Zxid> {
        let runs = self.runs.iter().filter(|run| run.count_between(after, upto) > 0);
        let ends = Vec::from_iter(runs.map(|run| run.last.min(upto)));
        let epochs = ends.chunk_by(|one, next| one.epoch() == next.epoch());
        epochs.filter_map(|ends| ends.last().copied()).collect()
    }

    /// Where the history ends.
    pub fn last(&self) -> Zxid {
        self.runs.back().map_or(self.snapshot, |run| run.last.max(self.snapshot))
    }

    fn count_after(&self, zxid: Zxid) -> usize {
        self.runs.iter().map(|run| run.count_between(zxid, run.last) as usize).sum()
    }

    /// The approximate size of the entries after `after` and up to `upto`.
    fn bytes_between(&self, after: Zxid, upto: Zxid) -> u64 {
        let part = |run: &Run| run.bytes * run.count_between(after, upto) / run.count();
        self.runs.iter().map(part).sum()
    }
}

/// The entry before `zxid`. The first entry of an epoch does not identify it.
fn predecessor(zxid: Zxid) -> Option<Zxid> {
    (zxid.counter() > 1).then(|| Zxid(zxid.0 - 1))
}

impl History for Timeline {
    fn floor(&self, zxid: Zxid) -> Option<Zxid> {
        let last = self.runs.back().map(|run| run.last);
        if zxid >= self.snapshot && last.is_none_or(|last| last < self.snapshot) {
            return Some(self.snapshot);
        }
        for run in self.runs.iter().rev() {
            if zxid >= run.first {
                return Some(zxid.min(run.last));
            }
        }
        self.base.filter(|base| *base <= zxid)
    }

    fn snapshot_zxid(&self) -> Zxid {
        self.tree_in_place_of_files().map_or(self.snapshot, |tree| tree.zxid)
    }

    fn has_hung(&self) -> bool {
        self.has_hung
    }

    fn bytes_before_snapshot(&self, after: Zxid) -> Option<u64> {
        let snapshot = self.snapshot_zxid();
        let is_readable = after >= snapshot || Some(after) > self.unreadable_after;
        is_readable.then(|| self.bytes_between(after, snapshot))
    }

    fn fingerprint(&self, zxid: Zxid) -> Fingerprint {
        let is_entry = self.runs.iter().any(|run| (run.first..=run.last).contains(&zxid));
        let record = if is_entry { self.hashes.get(self.count_after(zxid)).copied() } else { None };
        Fingerprint { zxid, record, snapshot: self.snapshot_digest }
    }

    fn is_worth_replaying(&self, after: Zxid, upto: Zxid) -> bool {
        if self.bytes_before_snapshot(after).is_none()
            || self.is_tree_much_smaller(after.max(self.snapshot))
        {
            return false;
        }
        // A snapshot file spares none of the entries after it.
        let extra = upto.min(self.snapshot);
        let count: u64 = self.runs.iter().map(|run| run.count_between(after, extra)).sum();
        let bytes = self.bytes_between(after, extra);
        if count <= self.replay_limits.always
            && !self.replay_limits.is_wasteful(bytes, self.snapshot_bytes)
        {
            return true;
        }
        self.replay_limits.permille.is_some_and(|permille| {
            let budget = u128::from(self.snapshot_bytes) * u128::from(permille);
            // An empty learner has nothing to keep.
            let is_little_behind = after > Zxid::ZERO && bytes <= REPLAY_MIN_BYTES;
            is_little_behind || u128::from(bytes) * 1000 <= budget
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(epoch: u32, counter: u32) -> Zxid {
        Zxid::new(epoch, counter)
    }

    /// Snapshot at (1,4), entries (1,3)..(1,9), (3,1)..(3,5).
    fn timeline() -> Timeline {
        let mut timeline = Timeline::new(at(1, 4), 1000, ReplayLimits::default());
        (3..10).for_each(|c| timeline.append(at(1, c), 10, RecordHash(c)));
        (1..6).for_each(|c| timeline.append(at(3, c), 10, RecordHash(c)));
        timeline
    }

    #[test]
    fn positions_are_ends_of_entries() {
        let timeline = timeline();
        assert_eq!(timeline.last(), at(3, 5));
        assert_eq!(timeline.floor(at(3, 9)), Some(at(3, 5)));
        assert_eq!(timeline.floor(at(3, 2)), Some(at(3, 2)));
        assert_eq!(timeline.floor(at(3, 0)), Some(at(1, 9)));
        assert_eq!(timeline.floor(at(1, 3)), Some(at(1, 3)));
        assert_eq!(timeline.floor(at(1, 2)), Some(at(1, 2)), "the entry before is known");
        assert_eq!(timeline.floor(at(1, 1)), None);
    }

    #[test]
    fn an_epoch_without_entries_is_no_entry() {
        let mut timeline = timeline();
        timeline.snapshot_written(at(5, 0), 10);
        assert_eq!(timeline.floor(at(5, 0)), Some(at(5, 0)));
        assert_eq!(timeline.epoch_ends(at(1, 4), at(5, 0)), [at(1, 9), at(3, 5)]);
        assert_eq!(timeline.epoch_ends(at(1, 9), at(3, 2)), [at(3, 2)]);
        assert_eq!(timeline.epoch_ends(at(3, 5), at(5, 0)), []);
    }

    #[test]
    fn a_later_snapshot_stands_in_for_a_log_that_cannot_be_read() {
        let mut timeline = timeline();
        timeline.found_unreadable(at(1, 6));
        assert!(timeline.is_worth_replaying(at(1, 6), at(3, 5)), "the snapshot needs it as well");
        timeline.snapshot_written(at(3, 5), 1000);
        assert!(!timeline.is_worth_replaying(at(1, 6), at(3, 5)));
        assert!(!timeline.is_worth_replaying(at(1, 3), at(3, 5)));
        assert!(timeline.is_worth_replaying(at(1, 7), at(3, 5)));
    }

    #[test]
    fn the_tree_stands_in_for_files_that_fail_or_are_much_larger() {
        let failures: [fn(&mut Timeline); 3] = [
            |it| it.found_unreadable(at(1, 6)),
            |it| it.found_snapshot_unreadable(at(1, 4)),
            |it| it.replay_limits.waste_min_bytes = 0,
        ];
        for (fail, can_replay) in failures.into_iter().zip([false, true, false]) {
            let mut timeline = timeline();
            timeline.set_tree(Some(CommittedTree { zxid: at(3, 4), bytes: 20 }));
            assert_eq!(timeline.snapshot_zxid(), at(1, 4));
            fail(&mut timeline);
            assert_eq!(timeline.snapshot_zxid(), at(3, 4));
            assert_eq!(timeline.is_worth_replaying(at(1, 6), at(3, 5)), can_replay);
            assert!(timeline.is_worth_replaying(at(3, 2), at(3, 5)));
            timeline.snapshot_written(at(3, 3), 20);
            assert_eq!(timeline.snapshot_zxid(), at(3, 3));
        }
    }

    #[test]
    fn large_entries_do_not_make_the_small_ones_beside_them_look_large() {
        let mut timeline = Timeline::new(Zxid::ZERO, 500, ReplayLimits::default());
        let bytes = |counter| if (3001..=3200).contains(&counter) { 500_000 } else { 50 };
        (1..=6000).for_each(|c| timeline.append(at(1, c), bytes(c), RecordHash(c)));
        timeline.set_tree(Some(CommittedTree { zxid: at(1, 6000), bytes: 500_000 }));
        assert!(timeline.is_worth_replaying(at(1, 3200), at(1, 6000)));
        assert!(!timeline.is_worth_replaying(at(1, 3100), at(1, 6000)));
        assert_eq!(timeline.epoch_ends(at(1, 1), at(1, 5000)), [at(1, 5000)]);
    }

    #[test]
    fn a_snapshot_alone_is_a_position() {
        let timeline = Timeline::new(at(5, 0), 10, ReplayLimits::default());
        assert_eq!(timeline.floor(at(5, 0)), Some(at(5, 0)));
        assert_eq!(timeline.floor(at(6, 1)), Some(at(5, 0)));
        assert_eq!(timeline.floor(at(4, 9)), None);
    }

    #[test]
    fn a_record_keeps_its_hash_through_a_cut_and_a_purge() {
        let mut timeline = timeline();
        timeline.truncate(at(1, 7));
        timeline.append(at(4, 1), 10, RecordHash(1));
        timeline.forget_before(at(1, 5));
        let hashes = [at(1, 4), at(1, 5), at(1, 7), at(1, 8), at(4, 1)]
            .map(|zxid| timeline.fingerprint(zxid).record.map(|hash| hash.0));
        assert_eq!(hashes, [None, Some(5), Some(7), None, Some(1)]);
    }

    #[test]
    fn a_cut_keeps_what_is_before_it() {
        let mut timeline = timeline();
        timeline.truncate(at(3, 2));
        assert_eq!(timeline.last(), at(3, 2));
        timeline.truncate(at(1, 6));
        assert_eq!(timeline.last(), at(1, 6));
        timeline.append(at(4, 1), 10, RecordHash(1));
        assert_eq!(timeline.floor(at(3, 9)), Some(at(1, 6)));
    }

    #[test]
    fn an_older_snapshot_brings_back_the_entries_after_it() {
        let mut found = timeline();
        found.truncate(at(3, 4));
        // The start has read only the last log before the snapshot that Java named (4,0).
        let mut timeline = found.restarted(at(4, 0), 10);
        (3..6).for_each(|c| timeline.append(at(3, c), 10, RecordHash(c)));
        timeline.append(at(4, 1), 10, RecordHash(1));
        timeline.truncate(at(3, 4));
        timeline.append(at(5, 1), 10, RecordHash(1));
        timeline.reloaded(&found);
        assert_eq!(timeline.snapshot(), (at(1, 4), 1000));
        assert_eq!(timeline.epoch_ends(at(1, 4), at(5, 1)), [at(1, 9), at(3, 4), at(5, 1)]);
        let floors = [at(1, 1), at(1, 2), at(3, 1)].map(|zxid| timeline.floor(zxid));
        assert_eq!(floors, [None, Some(at(1, 2)), Some(at(3, 1))]);
        assert_eq!(timeline.bytes_between(at(1, 9), at(3, 4)), 40);
        assert_eq!(timeline.fingerprint(at(3, 3)).record, Some(RecordHash(3)));
    }

    #[test]
    fn purged_entries_are_no_positions() {
        let mut timeline = timeline();
        timeline.snapshot_written(at(3, 2), 1000);
        timeline.forget_before(at(1, 6));
        assert_eq!(timeline.floor(at(1, 5)), Some(at(1, 5)));
        assert_eq!(timeline.floor(at(1, 4)), None);
        timeline.forget_before(at(3, 1));
        assert_eq!(timeline.floor(at(1, 9)), None, "the logs do not say that nothing is missing");
    }

    #[test]
    fn entries_behind_the_snapshot_are_asked_for_even_if_they_are_gone() {
        let mut timeline = timeline();
        timeline.forget_before(at(3, 1));
        assert_eq!(timeline.epoch_ends(at(1, 4), at(3, 5)), [at(1, 9), at(3, 5)]);
    }

    #[test]
    fn a_snapshot_says_what_stands_before_an_epoch() {
        let mut timeline = timeline();
        timeline.snapshot_written(at(1, 9), 1000);
        timeline.forget_before(at(3, 1));
        assert_eq!(timeline.floor(at(1, 9)), Some(at(1, 9)));
        assert_eq!(timeline.floor(at(1, 8)), None);
    }

    #[test]
    fn a_hole_begins_the_timeline_anew() {
        let mut timeline = timeline();
        timeline.append(at(3, 8), 10, RecordHash(8));
        assert_eq!(timeline.floor(at(3, 7)), Some(at(3, 7)));
        assert_eq!(timeline.floor(at(3, 5)), None);
        timeline.append(at(9, 2), 10, RecordHash(2));
        assert_eq!(timeline.floor(at(9, 0)), None);
    }

    #[test]
    fn a_learner_that_is_a_little_behind_gets_the_log_however_small_the_tree_is() {
        let mut timeline = Timeline::new(Zxid::ZERO, 500, ReplayLimits::default());
        (1..=60_000).for_each(|c| timeline.append(at(1, c), 64, RecordHash(c)));
        timeline.snapshot_written(at(1, 60_000), 500);
        assert!(timeline.is_worth_replaying(at(1, 1), at(1, 60_000)));
        assert!(!timeline.is_worth_replaying(Zxid::ZERO, at(1, 60_000)), "it is empty");
        (60_001..=70_000).for_each(|c| timeline.append(at(1, c), 64, RecordHash(c)));
        timeline.snapshot_written(at(1, 70_000), 500);
        assert!(!timeline.is_worth_replaying(at(1, 1), at(1, 70_000)), "4.3 MiB");
    }

    #[test]
    fn old_entries_are_replayed_while_they_are_cheaper_than_the_snapshot() {
        let mut timeline = Timeline::new(at(1, 0), 1000 << 20, ReplayLimits::default());
        (1..=2000).for_each(|c| timeline.append(at(1, c), 1 << 20, RecordHash(c)));
        assert!(timeline.is_worth_replaying(at(1, 0), at(1, 2000)), "all behind the snapshot");
        timeline.snapshot_written(at(1, 2000), 2000 << 20);
        assert!(timeline.is_worth_replaying(at(1, 1400), at(1, 2000)));
        assert!(!timeline.is_worth_replaying(at(1, 1000), at(1, 2000)), "1,000 MiB for 660");
        assert!(!timeline.is_worth_replaying(at(1, 1), at(1, 2000)));
        timeline.replay_limits =
            ReplayLimits { always: 1000, permille: None, ..ReplayLimits::default() };
        assert!(timeline.is_worth_replaying(at(1, 1000), at(1, 2000)));
        assert!(!timeline.is_worth_replaying(at(1, 999), at(1, 2000)));
    }
}
