//! A data directory. It follows `crates/disk/persistence`, and each operation is atomic.

use std::fmt;

use membership::View;
use proto::Zxid;
use zab::disk::{Durable, SnapshotOrigin};
use zab::integrity::{EnsembleId, Integrity, Recovered, UNKNOWN_SOURCE};
use zab::{Epoch, ReplayLimits, Timeline};

use super::tree::{Entry, Tree, Values};
use crate::network::Id;

/// A learner that is two entries behind the leader's snapshot gets that snapshot.
const REPLAY_LIMITS: ReplayLimits =
    ReplayLimits { always: 1, permille: None, waste_min_bytes: u64::MAX / 2, kept_bytes: 0 };

#[derive(Debug, Clone)]
pub struct Files {
    /// Oldest first, and never empty.
    pub snapshots: Vec<Tree>,
    pub log: Vec<Entry>,
}

pub struct Loaded {
    pub tree: Tree,
    pub timeline: Timeline,
    pub undecided: Vec<Entry>,
    pub contradicts_snapshot: bool,
}

impl Default for Files {
    fn default() -> Self {
        Files::of(Tree::default())
    }
}

impl Files {
    pub fn of(snapshot: Tree) -> Files {
        Files { snapshots: vec![snapshot], log: Vec::new() }
    }

    pub fn snapshot(&self) -> Tree {
        *self.snapshots.last().expect("a snapshot is as old as the end of the history")
    }

    pub fn last(&self) -> Zxid {
        self.log.last().map_or(Zxid::ZERO, Entry::zxid).max(self.snapshot().zxid)
    }

    /// What an operator could find in them.
    pub fn values(&self) -> Values {
        let logged = self.log.iter().map(|entry| entry.value);
        self.snapshots.iter().map(|it| it.values).chain(logged).fold(0, |all, it| all | it)
    }

    pub fn load(&self, upto: Zxid) -> Loaded {
        let mut tree = self.snapshot().load();
        let mut timeline = Timeline::new(tree.zxid, 1, REPLAY_LIMITS);
        let mut undecided = Vec::new();
        let mut contradicts_snapshot = tree.differs;
        timeline.set_snapshot_digest(tree.zxid, self.snapshot().digest);
        for entry in &self.log {
            timeline.append(entry.zxid(), 1, entry.hash);
            if entry.zxid() > upto {
                undecided.push(entry.clone());
            } else if entry.zxid() > tree.zxid {
                tree.apply(entry);
                contradicts_snapshot &= tree.differs;
            }
        }
        Loaded { tree, timeline, undecided, contradicts_snapshot }
    }

    pub fn add_snapshot(&mut self, tree: Tree) {
        self.snapshots.retain(|older| older.zxid < tree.zxid);
        self.snapshots.push(Tree { differs: false, ..tree });
    }

    /// Leaves the newest snapshot and the log after it.
    pub fn purge(&mut self) {
        let snapshot = self.snapshot();
        self.snapshots = vec![snapshot];
        self.log.retain(|entry| entry.zxid() > snapshot.zxid);
    }
}

#[derive(Clone)]
pub struct Disk {
    pub files: Files,
    pub view: View,
    /// The state file and the epoch files.
    pub state: Recovered,
    /// The values in the two folders of files that were set aside, the newer first.
    set_aside: [Option<Values>; 2],
    /// The values in the files that a snapshot has replaced.
    replaced: Option<Values>,
    is_unsynchronized: bool,
    is_incomplete: bool,
}

impl Disk {
    pub fn empty(view: View) -> Disk {
        Disk {
            files: Files::default(),
            view,
            state: Recovered { integrity: Integrity::New, ..Recovered::default() },
            set_aside: [None; 2],
            replaced: None,
            is_unsynchronized: false,
            is_incomplete: false,
        }
    }

    /// The directory of a member of another ensemble.
    pub fn foreign(view: View, epoch: Epoch, value: Values) -> Disk {
        let mut disk = Disk::empty(view);
        disk.persist(Durable::EnsembleId(Some(EnsembleId { value: u64::MAX, is_confirmed: true })));
        disk.persist(Durable::CurrentEpoch(epoch));
        disk.files.log.push(Entry::new(0, epoch.start().next(), value, &Tree::default(), None));
        disk.checkpoint(disk.files.last());
        disk
    }

    /// A backup of this directory, as a server finds it whose state file has recorded more.
    pub fn copy(&self) -> Disk {
        let mut copy = self.clone();
        copy.state.integrity = Integrity::Unsure;
        copy.state.position.current = Epoch::of(self.files.last());
        copy.state.position.committed = Zxid::ZERO;
        copy.state.copy_of = Some(UNKNOWN_SOURCE);
        copy.is_unsynchronized = true;
        copy
    }

    pub fn write_standalone(&mut self, id: Id, value: Values) {
        let tree = self.files.load(self.files.last()).tree;
        self.files.log.push(Entry::new(id, tree.zxid.next(), value, &tree, None));
        self.is_unsynchronized = true;
        self.checkpoint(self.files.last());
    }

    pub fn make_unreadable(&mut self) {
        self.files = Files::default();
        self.state.integrity = Integrity::Damaged { had: None };
        self.state.copy_of = None;
        self.state.position.committed = Zxid::ZERO;
    }

    pub fn values(&self) -> Values {
        let kept = self.set_aside.into_iter().chain([self.replaced]).flatten();
        kept.fold(self.files.values(), |all, it| all | it)
    }

    pub fn open(&mut self) -> Loaded {
        let was_standalone =
            self.state.position.accepted == Epoch::ZERO && self.files.last() > Zxid::ZERO;
        if was_standalone && self.files.values() == 0 {
            self.truncate(Zxid::ZERO);
        }
        self.files.load(self.files.last())
    }

    pub fn persist(&mut self, change: Durable) -> Durable {
        if let Durable::CurrentEpoch(_) = change {
            self.is_unsynchronized = false;
            self.is_incomplete = false;
        }
        self.state.note(change);
        change
    }

    pub fn checkpoint(&mut self, committed: Zxid) {
        if !self.is_damaged() {
            let known = &mut self.state.position.committed;
            *known = committed.min(self.files.last()).max(*known);
        }
    }

    pub fn truncate(&mut self, to: Zxid) {
        if !self.is_damaged() && self.is_unsynchronized {
            self.set_files_aside();
        }
        self.begin_replacement(to);
        self.state.note(Durable::Truncated { to });
        self.files.log.retain(|entry| entry.zxid() <= to);
        self.files.snapshots.retain(|snapshot| snapshot.zxid <= to);
        if to == Zxid::ZERO {
            self.files = Files::default();
        }
    }

    pub fn install(&mut self, incoming: Files, origin: SnapshotOrigin) {
        if !self.is_damaged() && self.files.last() > Zxid::ZERO {
            let may_be_last_right = origin.is_disputed && !self.is_copy_beside(self.set_aside[0]);
            if origin.is_other_history || may_be_last_right || self.is_unsynchronized {
                self.set_files_aside();
            } else if origin.leader.is_some() && !self.is_copy_beside(self.replaced) {
                self.replaced = Some(self.files.values());
            }
        }
        self.begin_replacement(incoming.last());
        (self.state.copy_of, self.state.disputed_at) = (origin.leader, None);
        self.files = incoming;
    }

    fn begin_replacement(&mut self, end: Zxid) {
        self.is_unsynchronized = false;
        self.state.position.committed = self.state.position.committed.min(end);
        if self.is_damaged() {
            if !self.is_incomplete && !self.is_copy_beside(self.set_aside[0]) {
                self.set_files_aside();
            }
            self.is_incomplete = true;
            self.state.position.committed = Zxid::ZERO;
        }
    }

    fn set_files_aside(&mut self) {
        self.set_aside = [Some(self.files.values()), self.set_aside[0]];
    }

    fn is_copy_beside(&self, folder: Option<Values>) -> bool {
        self.state.copy_of.is_some() && folder.is_some()
    }

    fn is_damaged(&self) -> bool {
        !self.state.integrity.has_usable_history()
    }
}

impl fmt::Debug for Disk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Disk { files, view, state, set_aside, replaced, is_unsynchronized, is_incomplete } =
            self;
        let Recovered { position, integrity, ensemble, copy_of, .. } = state;
        let lists = [view.committed().version(), view.last_seen().version()];
        let id = ensemble.map(|id| (id.value, id.is_confirmed));
        write!(f, "{integrity:?} epochs={}/{} ", position.accepted, position.current)?;
        write!(f, "committed={} copy_of={copy_of:?} {files:?} ", position.committed)?;
        write!(f, "aside={set_aside:?} replaced={replaced:?} lists={lists:x?} id={id:?} ")?;
        write!(f, "unsynchronized={is_unsynchronized} incomplete={is_incomplete}")
    }
}
