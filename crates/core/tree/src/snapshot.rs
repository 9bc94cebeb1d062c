use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock, Weak};

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use proto::{AclList, DataRef, StatPersisted, Zxid, ZxidDigest};

use crate::acl;
use crate::arena::{Arena, BitSet};
use crate::data_tree::DataTree;
use crate::node::{NONE, Node};

/// Saved nodes are kept in one table for this many slots, which bounds the pause of a resize.
const TABLE_SLOTS: u32 = 4096;
/// Skipping this many slots takes about as long as emitting one node.
const SKIPPED_PER_NODE: u32 = 32;

/// One version of the tree. The tree keeps its nodes until the plan and all its clones are dropped.
/// That can be slow, so do it off the request path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SnapshotPlan {
    /// The last transaction in it.
    pub zxid: Zxid,
    /// The tree's digest, [`ZxidDigest::EMPTY`] if none was computed.
    pub digest: ZxidDigest,
    /// The ACLs by key, sorted.
    pub acls: Vec<(i64, AclList)>,
    /// How many nodes will be walked.
    pub nodes: usize,
    version: Version,
}

/// A plan's hold on its nodes.
#[derive(Clone)]
struct Version(Arc<RwLock<Snapshot>>);

impl PartialEq for Version {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for Version {}

impl std::fmt::Debug for Version {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Version")
    }
}

/// One node of a snapshot.
#[derive(Debug)]
pub struct SnapshotNode<'a> {
    /// The path; empty for the root.
    pub path: &'a str,
    /// The data.
    pub data: DataRef<'a>,
    /// Which of [`SnapshotPlan::acls`]; -1 for the open one.
    pub acl_key: i64,
    /// The stat as it is stored.
    pub stat: StatPersisted,
}

/// How far the walk over a snapshot is. One cursor per snapshot.
#[derive(Default)]
pub struct SnapshotCursor {
    /// The nodes in all slots below this one are emitted.
    next: u32,
    descent: Option<Descent>,
    /// The path of `prefix_of`, then a name.
    path: String,
    prefix_of: Option<u32>,
    prefix_len: usize,
    chain: Vec<u32>,
}

/// A depth-first walk along the links of the present tree, because a tree loads fastest in that order.
/// It misses the nodes that are deleted meanwhile, so the sweep over the slots has the last word.
#[derive(Clone, Copy)]
struct Descent {
    top: u32,
    /// The node that was emitted last.
    last: u32,
}

/// The snapshots of a tree. One begins while the tree is only read.
#[derive(Default)]
pub(crate) struct Snapshots(Mutex<Vec<Weak<RwLock<Snapshot>>>>);

impl Snapshots {
    fn add(&self, snapshot: Snapshot) -> Version {
        let snapshot = Arc::new(RwLock::new(snapshot));
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(Arc::downgrade(&snapshot));
        Version(snapshot)
    }

    fn contains(&self, version: &Version) -> bool {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.iter().any(|snapshot| snapshot.as_ptr() == Arc::as_ptr(&version.0))
    }

    /// Changes each running snapshot, and forgets those that have ended.
    fn change(&mut self, mut change: impl FnMut(&mut Snapshot)) {
        self.0.get_mut().unwrap_or_else(PoisonError::into_inner).retain(|snapshot| {
            let Some(snapshot) = snapshot.upgrade() else { return false };
            change(&mut snapshot.write().unwrap_or_else(PoisonError::into_inner));
            true
        });
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let running = all.iter().filter_map(Weak::upgrade);
        running.map(|it| it.read().unwrap_or_else(PoisonError::into_inner).memory_bytes).sum()
    }
}

/// The copy-on-write state of a running snapshot.
///
/// A slot that was in use then is found in `saved` if it was changed since, else in the arena:
/// every change saves the old state first. Slots that were not in use then do not matter.
struct Snapshot {
    used: BitSet,
    /// How many slots there were.
    slots: u32,
    saved: Vec<HashMap<u32, Node, FixedState>>,
    memory_bytes: usize,
    /// The last transaction in it.
    zxid: Zxid,
    /// A bit for each slot that is emitted, and whose old content is not needed any more. The walk sets
    /// them while it only reads the tree.
    walked: Vec<AtomicU64>,
}

impl DataTree {
    /// Begins a snapshot of this version of the tree. Several can run at once.
    pub fn begin_snapshot(&self) -> SnapshotPlan {
        let slots = self.arena.slots();
        let version = self.snapshots.add(Snapshot {
            used: self.arena.used().clone(),
            slots,
            saved: (0..slots.div_ceil(TABLE_SLOTS)).map(|_| HashMap::default()).collect(),
            // `used` and `walked`.
            memory_bytes: 2 * slots.div_ceil(8) as usize,
            zxid: self.last_processed,
            walked: (0..slots.div_ceil(64)).map(|_| AtomicU64::new(0)).collect(),
        });
        SnapshotPlan {
            zxid: self.last_processed,
            digest: self.digests.last().or(self.current_digest()).unwrap_or(ZxidDigest::EMPTY),
            acls: self.acls.snapshot(),
            nodes: self.arena.count(),
            version,
        }
    }

    /// Begins another snapshot of the version of `plan`, which must not have been walked.
    pub fn repeat_snapshot(&self, plan: &SnapshotPlan) -> SnapshotPlan {
        if !self.snapshots.contains(&plan.version) {
            // As with the plan itself, this tree emits no node of it.
            return plan.clone();
        }
        let original = plan.version.0.read().unwrap_or_else(PoisonError::into_inner);
        let copy = Snapshot {
            used: original.used.clone(),
            saved: original.saved.clone(),
            walked: original.walked.iter().map(|_| AtomicU64::new(0)).collect(),
            ..*original
        };
        drop(original);
        SnapshotPlan { version: self.snapshots.add(copy), ..plan.clone() }
    }

    /// Emits all of the snapshot's nodes at once, for a tree that nobody waits for.
    ///
    /// # Errors
    /// The first one of `out`, which gets no node after that.
    pub fn walk_whole_snapshot<E>(
        &self,
        plan: &SnapshotPlan,
        mut out: impl FnMut(SnapshotNode<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut result = Ok(());
        self.walk_snapshot(plan, &mut SnapshotCursor::default(), usize::MAX, &mut |node| {
            if result.is_ok() {
                result = out(node);
            }
        });
        result
    }

    /// Emits the snapshot's nodes: the root first, parents before children. It emits about
    /// `budget_nodes` nodes and returns true when done. Transactions may be applied between calls.
    /// A tree that has replaced the plan's own is done at once.
    pub fn walk_snapshot(
        &self,
        plan: &SnapshotPlan,
        cursor: &mut SnapshotCursor,
        budget_nodes: usize,
        out: &mut dyn FnMut(SnapshotNode<'_>),
    ) -> bool {
        if !self.snapshots.contains(&plan.version) {
            return true;
        }
        let snapshot = &*plan.version.0.read().unwrap_or_else(PoisonError::into_inner);
        let view = View { arena: &self.arena, snapshot };
        for _ in 0..budget_nodes.max(1) {
            cursor.descent = cursor.descent.and_then(|descent| view.descend(descent));
            if cursor.descent.is_none() {
                let stop = cursor.next.saturating_add(SKIPPED_PER_NODE).min(snapshot.slots);
                let pending = (cursor.next..stop).find(|id| snapshot.is_pending(*id));
                cursor.next = pending.map_or(stop, |id| id + 1);
                cursor.descent = pending.map(|id| Descent { top: id, last: id });
            }
            match cursor.descent {
                Some(Descent { last, .. }) => view.emit(last, cursor, out),
                None if cursor.next == snapshot.slots => return true,
                None => {}
            }
        }
        false
    }

    /// Must be called before data, ACL or stat of a node change.
    pub(crate) fn keep_for_snapshot(&mut self, id: u32) {
        self.snapshots.change(|snapshot| snapshot.keep(&self.arena, id));
    }

    /// Must be called before a node is removed.
    pub(crate) fn keep_removed_for_snapshot(&mut self, id: u32) {
        self.snapshots.change(|snapshot| snapshot.keep_removed(&self.arena, id));
    }
}

impl Snapshot {
    fn saved(&self, id: u32) -> Option<&Node> {
        self.saved[(id / TABLE_SLOTS) as usize].get(&id)
    }

    /// Whether the slot has a node of the snapshot that is not emitted yet.
    fn is_pending(&self, id: u32) -> bool {
        self.used.contains(id)
            && self.walked[id as usize / 64].load(Ordering::Relaxed) >> (id % 64) & 1 == 0
    }

    fn mark_walked(&self, id: u32) {
        // There is one walker, so this needs no atomic update.
        let word = &self.walked[id as usize / 64];
        word.store(word.load(Ordering::Relaxed) | 1 << (id % 64), Ordering::Relaxed);
    }

    fn keep(&mut self, arena: &Arena, id: u32) {
        if self.is_pending(id) {
            self.keep_removed(arena, id);
        }
    }

    fn keep_removed(&mut self, arena: &Arena, id: u32) {
        if !self.used.contains(id) {
            return;
        }
        let walked = !self.is_pending(id);
        let table = &mut self.saved[(id / TABLE_SLOTS) as usize];
        if table.contains_key(&id) {
            return;
        }
        let node = &arena[id];
        // Of a walked node only the name is needed, for the paths of its children.
        let mut saved = if walked {
            Node::new(node.name(), DataRef::NULL, acl::OPEN, &StatPersisted::default())
        } else {
            node.clone()
        };
        saved.parent = node.parent;
        self.memory_bytes += saved.heap_bytes();
        let before = table.allocation_size();
        table.insert(id, saved);
        self.memory_bytes += table.allocation_size() - before;
    }
}

/// The nodes as they were when the snapshot began.
struct View<'a> {
    arena: &'a Arena,
    snapshot: &'a Snapshot,
}

impl View<'_> {
    /// The next step of a descent; `None` at its end, or if its last node was deleted.
    fn descend(&self, Descent { top, last }: Descent) -> Option<Descent> {
        // Siblings are linked in the order of their creation, so a new one ends the list.
        let is_old =
            |id| self.arena.used().contains(id) && self.arena[id].czxid <= self.snapshot.zxid;
        let is_next = |id| self.snapshot.is_pending(id) && is_old(id);
        if !is_old(last) {
            return None;
        }
        let (mut id, mut next) = (last, self.arena[last].first_child());
        while !is_next(next) {
            if id == top || id == NONE {
                return None;
            }
            (id, next) = (self.arena[id].parent, self.arena[id].next);
        }
        Some(Descent { top, last: next })
    }

    /// Emits a node, after any ancestors not yet emitted.
    fn emit(
        &self,
        mut id: u32,
        cursor: &mut SnapshotCursor,
        out: &mut dyn FnMut(SnapshotNode<'_>),
    ) {
        while self.snapshot.is_pending(id) {
            cursor.chain.push(id);
            id = self.node(id).parent;
        }
        while let Some(id) = cursor.chain.pop() {
            self.set_path(cursor, id);
            self.emit_one(id, &cursor.path, out);
            self.snapshot.mark_walked(id);
        }
    }

    fn emit_one(&self, id: u32, path: &str, out: &mut dyn FnMut(SnapshotNode<'_>)) {
        let node = self.node(id);
        out(SnapshotNode {
            path,
            data: node.data(),
            acl_key: acl::key(node.acl()),
            stat: node.persisted(),
        });
    }

    /// Makes the cursor's path that of `id`; siblings share the work.
    fn set_path(&self, cursor: &mut SnapshotCursor, id: u32) {
        let (parent, name) = self.parent_and_name(id);
        if parent == NONE {
            cursor.path.clear();
            cursor.prefix_of = None;
            return;
        }
        if cursor.prefix_of != Some(parent) {
            cursor.path.clear();
            for name in self.names_down_to(parent).iter().rev() {
                cursor.path.push('/');
                cursor.path.push_str(name);
            }
            cursor.prefix_of = Some(parent);
            cursor.prefix_len = cursor.path.len();
        }
        cursor.path.truncate(cursor.prefix_len);
        cursor.path.push('/');
        cursor.path.push_str(name);
    }

    /// The names on the way to the root, from below.
    fn names_down_to(&self, mut id: u32) -> Vec<&str> {
        let mut names = Vec::new();
        loop {
            let (parent, name) = self.parent_and_name(id);
            if parent == NONE {
                return names;
            }
            names.push(name);
            id = parent;
        }
    }

    fn parent_and_name(&self, id: u32) -> (u32, &str) {
        let node = self.node(id);
        (node.parent, node.name_str())
    }

    fn node(&self, id: u32) -> &Node {
        self.snapshot.saved(id).unwrap_or_else(|| &self.arena[id])
    }
}
