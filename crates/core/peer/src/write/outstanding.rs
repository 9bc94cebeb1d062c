//! The tree as it will be once all proposals are applied, so that a write can be checked while
//! earlier ones still wait for their commit.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::fast::FixedState;
use hashbrown::HashTable;
use proto::{AclList, Data, SessionId, StatPersisted, Zxid, path};
use tree::{DataTree, NodeId, node_digest, node_digest_with_stat};

/// A queue that a large transaction has grown beyond this is freed when it is empty.
const KEPT_CAPACITY: usize = 1 << 15;

/// A node as it will be once everything proposed is applied (`ChangeRecord`).
#[derive(Debug, Clone)]
pub(crate) struct NodeState {
    pub(crate) stat: StatPersisted,
    pub(crate) child_count: i64,
    pub(crate) acl: AclList,
    pub(crate) data_len: usize,
    /// The data if this is the node of users and roles, and null otherwise: no check reads other
    /// data.
    pub(crate) access_data: Data,
    digest: i64,
}

impl NodeState {
    /// A node that is about to be created.
    pub(crate) fn new(stat: StatPersisted, acl: AclList) -> Self {
        NodeState { stat, child_count: 0, acl, data_len: 0, access_data: Data::NULL, digest: 0 }
    }
}

/// The changes that are proposed but not applied: what the next request is checked against.
///
/// The tree's digest is kept ahead in the same way, because a transaction carries the digest
/// of the tree that it will leave behind.
#[derive(Debug)]
pub(crate) struct Outstanding {
    changes: Changes,
    /// The changed nodes that will be ephemeral, by owner.
    owned: BTreeSet<(i64, Arc<str>)>,
    ending: EndingSessions,
    /// The changed nodes that will exist. It is kept from the first recursive removal on, until
    /// nothing is outstanding.
    sorted: Option<BTreeSet<Arc<str>>>,
    /// The digest after everything proposed; meaningless while nothing is outstanding.
    digest: i64,
    with_digest: bool,
    /// The state before the transaction that is being prepared.
    undo: Option<Undo>,
}

/// Changes in their order, numbered, and the latest of each path.
#[derive(Debug, Default)]
struct Changes {
    queue: VecDeque<Change>,
    /// The number of the first in the queue.
    first: usize,
    latest: HashTable<usize>,
}

#[derive(Debug)]
struct Change {
    zxid: Zxid,
    path: Arc<str>,
    hash: u64,
    /// `None` is a node that will be gone.
    state: Option<NodeState>,
    /// The change of the same path that was the latest before it.
    replaced: Option<usize>,
}

impl Change {
    fn owner(&self) -> Option<i64> {
        self.state.as_ref().map(|state| state.stat.ephemeral_owner).filter(|owner| *owner != 0)
    }
}

impl Changes {
    fn hash(path: &str) -> u64 {
        FixedState::default().hash_one(path)
    }

    fn at(&self, number: usize) -> &Change {
        &self.queue[number - self.first]
    }

    fn get(&self, path: &str) -> Option<&Change> {
        let found = self.latest.find(Self::hash(path), |number| *self.at(*number).path == *path);
        found.map(|number| self.at(*number))
    }

    /// Returns the number of the change.
    fn push(&mut self, zxid: Zxid, path: Arc<str>, state: Option<NodeState>) -> usize {
        let hash = Self::hash(&path);
        let number = self.first + self.queue.len();
        let at = |number: &usize| &self.queue[number - self.first];
        let entry =
            self.latest.entry(hash, |number| at(number).path == path, |number| at(number).hash);
        let before = std::mem::replace(entry.or_insert(number).into_mut(), number);
        self.queue.push_back(Change {
            zxid,
            path,
            hash,
            state,
            replaced: (before != number).then_some(before),
        });
        number
    }

    /// Lets `by` take the place of a change in `latest`. False if it was not there.
    fn unlist(&mut self, number: usize, by: Option<usize>) -> bool {
        match (self.latest.find_entry(self.at(number).hash, |listed| *listed == number), by) {
            (Err(_), _) => return false,
            (Ok(entry), Some(by)) => *entry.into_mut() = by,
            (Ok(entry), None) => _ = entry.remove(),
        }
        true
    }
}

/// The sessions whose end is proposed. Their ephemerals in the tree will be gone, and have no
/// [`Change`] for that: a session can own millions.
#[derive(Debug, Default)]
struct EndingSessions {
    queue: VecDeque<(Zxid, SessionId)>,
    sessions: BTreeSet<SessionId>,
}

impl EndingSessions {
    fn push(&mut self, zxid: Zxid, session: SessionId) {
        self.queue.push_back((zxid, session));
        self.sessions.insert(session);
    }

    fn own(&self, tree: &DataTree, id: NodeId) -> bool {
        !self.sessions.is_empty()
            && self.sessions.contains(&SessionId(tree.node(id).persisted().ephemeral_owner))
    }

    fn truncate(&mut self, len: usize) {
        for (_, session) in self.queue.drain(len..) {
            self.sessions.remove(&session);
        }
    }

    fn applied(&mut self, upto: Zxid) {
        while let Some((_, session)) = self.queue.pop_front_if(|(zxid, _)| *zxid <= upto) {
            self.sessions.remove(&session);
        }
    }
}

#[derive(Debug)]
struct Undo {
    /// The number of the transaction's first change.
    first: usize,
    ending_sessions: usize,
    digest: i64,
}

impl Outstanding {
    pub(crate) fn new(with_digest: bool) -> Self {
        Outstanding {
            changes: Changes::default(),
            owned: BTreeSet::new(),
            ending: EndingSessions::default(),
            sorted: None,
            digest: 0,
            with_digest,
            undo: None,
        }
    }

    /// The node at `path`, with everything proposed; `None` when it is not or will not be there.
    pub(crate) fn state(&self, tree: &DataTree, path: &str) -> Option<NodeState> {
        let path = key(path);
        if let Some(change) = self.changes.get(path) {
            return change.state.clone();
        }
        let node = tree.node(self.find_unchanged(tree, path)?);
        Some(NodeState {
            stat: node.persisted(),
            child_count: node.child_count() as i64,
            acl: node.acl().clone(),
            data_len: node.data().len(),
            access_data: if path == rbac::NODE { node.data().to_data() } else { Data::NULL },
            digest: node.digest(),
        })
    }

    /// Whether there will be a node at `path`.
    pub(crate) fn exists(&self, tree: &DataTree, path: &str) -> bool {
        match self.changes.get(key(path)) {
            Some(change) => change.state.is_some(),
            None => self.find_unchanged(tree, path).is_some(),
        }
    }

    /// The node at a path that has no change.
    fn find_unchanged(&self, tree: &DataTree, path: &str) -> Option<NodeId> {
        tree.find(path).filter(|id| !self.ending.own(tree, *id))
    }

    /// The node `top`, which will exist and is not the root, and all below it, with everything
    /// proposed. Sorted, so a node precedes its descendants. `None` as soon as `admits` refuses one.
    pub(crate) fn subtree(
        &mut self,
        tree: &DataTree,
        top: &str,
        mut admits: impl FnMut(&str) -> bool,
    ) -> Option<Vec<Arc<str>>> {
        let mut paths = Vec::new();
        let mut add = |path: Arc<str>| admits(&path).then(|| paths.push(path));
        add(top.into())?;
        let changes = &self.changes;
        let sorted = self.sorted.get_or_insert_with(|| {
            let latest = changes.latest.iter().map(|number| changes.at(*number));
            latest
                .filter(|change| change.state.is_some())
                .map(|change| change.path.clone())
                .collect()
        });
        // '0' follows '/'.
        let below = Arc::from(format!("{top}/"))..Arc::from(format!("{top}0"));
        sorted.range::<Arc<str>, _>(below).try_for_each(|path| add(path.clone()))?;
        // The rest is in the tree, unless a proposal has deleted or replaced an ancestor.
        let is_kept = |id, path: &str| {
            let czxid = |change: &Change| change.state.as_ref().map(|state| state.stat.czxid);
            changes
                .get(path)
                .is_none_or(|change| czxid(change) == Some(tree.node(id).persisted().czxid))
        };
        let mut parents = Vec::from_iter(tree.find(top).map(|id| (id, Arc::<str>::from(top))));
        while let Some((parent, parent_path)) = parents.pop() {
            if !is_kept(parent, &parent_path) {
                continue;
            }
            for id in tree.child_ids(parent) {
                let path = Arc::<str>::from(format!("{parent_path}/{}", tree.node(id).name()));
                if changes.get(&path).is_none() && !self.ending.own(tree, id) {
                    add(path.clone())?;
                }
                if tree.node(id).child_count() > 0 {
                    parents.push((id, path));
                }
            }
        }
        paths.sort_unstable();
        Some(paths)
    }

    /// `path` becomes `state` and `data` with the transaction `zxid`.
    ///
    /// `state.digest` is the old one, as [`Outstanding::state`] gave it, or 0 for a new node.
    pub(crate) fn set(
        &mut self,
        tree: &DataTree,
        zxid: Zxid,
        path: Arc<str>,
        mut state: NodeState,
        data: &Data,
    ) {
        state.data_len = data.len();
        if *path == *rbac::NODE {
            state.access_data = data.clone();
        }
        if self.with_digest {
            let digest = node_digest(key(&path), data, &state.stat);
            self.advance_digest(tree, digest.wrapping_sub(state.digest));
            state.digest = digest;
        }
        self.insert(zxid, path, Some(state));
    }

    /// As [`Outstanding::set`] for a change that leaves the data alone, which is then not read.
    pub(crate) fn change(
        &mut self,
        tree: &DataTree,
        zxid: Zxid,
        path: Arc<str>,
        mut state: NodeState,
        change: impl FnOnce(&mut NodeState),
    ) {
        let old = state.stat;
        change(&mut state);
        if self.with_digest {
            let digest = node_digest_with_stat(&path, state.digest, &old, &state.stat);
            self.advance_digest(tree, digest.wrapping_sub(state.digest));
            state.digest = digest;
        }
        self.insert(zxid, path, Some(state));
    }

    /// The nodes of `session`, proposed ones included, go with the transaction `zxid`. Returns their
    /// paths, sorted, unless those have more than `max_bytes`. The cost is independent of other
    /// proposals: the sessions of a whole data centre may end in one tick.
    pub(crate) fn delete_ephemerals(
        &mut self,
        tree: &DataTree,
        zxid: Zxid,
        session: SessionId,
        max_bytes: usize,
    ) -> Option<Vec<Arc<str>>> {
        let mut deleted = Deleted::new(max_bytes);
        if tree.ephemeral_count_of(session) > 0 && !self.ending.sessions.contains(&session) {
            tree.each_ephemeral(session, |path, id| {
                // A node that another session deleted and recreated belongs to that session.
                if self.changes.get(path).is_none() {
                    deleted.add(path, tree.node(id).digest());
                }
            });
            self.ending.push(zxid, session);
        }
        let changed = Vec::from_iter(self.changed_ephemerals(session).cloned());
        for path in &changed {
            deleted.add(path, self.state(tree, path).map_or(0, |node| node.digest));
        }
        for (parent_path, count) in deleted.by_parent {
            let Some(parent) = self.state(tree, &parent_path) else { continue };
            self.change(tree, zxid, parent_path, parent, |parent| {
                parent.child_count -= count;
                parent.stat.pzxid = zxid;
            });
        }
        self.advance_digest(tree, -deleted.digest);
        for path in changed {
            self.insert(zxid, path, None);
        }
        let mut paths = deleted.paths?;
        paths.sort_unstable();
        Some(paths)
    }

    /// The node at `path`, whose state is `state`, goes with the transaction `zxid`.
    pub(crate) fn delete(
        &mut self,
        tree: &DataTree,
        zxid: Zxid,
        path: Arc<str>,
        state: &NodeState,
    ) {
        if self.with_digest {
            self.advance_digest(tree, 0_i64.wrapping_sub(state.digest));
        }
        self.insert(zxid, path, None);
    }

    /// The digest after everything proposed.
    pub(crate) fn digest(&self, tree: &DataTree) -> i64 {
        if self.changes.queue.is_empty() { tree.digest() } else { self.digest }
    }

    /// The nodes with a change that `session` will own.
    fn changed_ephemerals(&self, session: SessionId) -> impl Iterator<Item = &Arc<str>> {
        let from = self.owned.range((session.0, Arc::default())..);
        from.take_while(move |(owner, _)| *owner == session.0).map(|(_, path)| path)
    }

    /// Starts recording changes for rollback.
    pub(crate) fn begin(&mut self, tree: &DataTree) {
        assert!(self.undo.is_none(), "one transaction is prepared at a time");
        let first = self.changes.first + self.changes.queue.len();
        let ending_sessions = self.ending.queue.len();
        self.undo = Some(Undo { first, ending_sessions, digest: self.digest(tree) });
    }

    /// The changes since [`Outstanding::begin`] stay.
    pub(crate) fn keep(&mut self) {
        self.undo = None;
    }

    /// Rolls back everything since [`Outstanding::begin`].
    pub(crate) fn roll_back(&mut self) {
        let Some(undo) = self.undo.take() else { return };
        for number in (undo.first..self.changes.first + self.changes.queue.len()).rev() {
            let replaced = self.changes.at(number).replaced;
            self.changes.unlist(number, replaced);
            self.update_sets(Some(number), replaced);
            self.changes.queue.pop_back();
        }
        self.ending.truncate(undo.ending_sessions);
        self.digest = undo.digest;
    }

    /// Everything up to `zxid` is in the tree now.
    pub(crate) fn applied(&mut self, zxid: Zxid) {
        assert!(self.undo.is_none(), "nothing is applied while a transaction is prepared");
        while self.changes.queue.front().is_some_and(|change| change.zxid <= zxid) {
            if self.changes.unlist(self.changes.first, None) {
                self.update_sets(Some(self.changes.first), None);
            }
            self.changes.queue.pop_front();
            self.changes.first += 1;
        }
        self.ending.applied(zxid);
        if self.changes.queue.is_empty() {
            self.sorted = None;
            if self.changes.queue.capacity() > KEPT_CAPACITY {
                self.changes = Changes::default();
            }
        }
    }

    pub(crate) fn assert_invariants(&self) {
        let Changes { queue, latest, .. } = &self.changes;
        assert!(queue.iter().is_sorted_by_key(|change| change.zxid), "changes are in zxid order");
        let mut ephemerals = 0;
        for change in latest.iter().map(|number| self.changes.at(*number)) {
            if let Some(owner) = change.owner() {
                ephemerals += 1;
                let is_listed = self.owned.contains(&(owner, change.path.clone()));
                assert!(is_listed, "a proposed ephemeral ends with its session");
            }
            if let Some(sorted) = &self.sorted {
                let is_listed = sorted.contains(&change.path);
                assert_eq!(is_listed, change.state.is_some(), "removals see the proposed nodes");
            }
        }
        assert_eq!(self.owned.len(), ephemerals, "a session owns no deleted or replaced node");
    }

    fn insert(&mut self, zxid: Zxid, path: Arc<str>, state: Option<NodeState>) {
        let path = if &*path == "/" { "".into() } else { path };
        let number = self.changes.push(zxid, path, state);
        self.update_sets(self.changes.at(number).replaced, Some(number));
    }

    /// Follows the latest change of a path from `old` to `new`.
    fn update_sets(&mut self, old: Option<usize>, new: Option<usize>) {
        if let Some(old) = old.map(|number| self.changes.at(number)) {
            if let Some(owner) = old.owner() {
                self.owned.remove(&(owner, old.path.clone()));
            }
            if let Some(sorted) = &mut self.sorted {
                sorted.remove(&old.path);
            }
        }
        if let Some(new) =
            new.map(|number| self.changes.at(number)).filter(|change| change.state.is_some())
        {
            if let Some(owner) = new.owner() {
                self.owned.insert((owner, new.path.clone()));
            }
            if let Some(sorted) = &mut self.sorted {
                sorted.insert(new.path.clone());
            }
        }
    }

    fn advance_digest(&mut self, tree: &DataTree, by: i64) {
        self.digest = self.digest(tree).wrapping_add(by);
    }
}

/// What the end of a session deletes.
struct Deleted {
    /// `None` once they have more bytes than were allowed.
    paths: Option<Vec<Arc<str>>>,
    bytes_left: usize,
    /// How many children each parent loses.
    by_parent: BTreeMap<Arc<str>, i64>,
    digest: i64,
}

impl Deleted {
    fn new(max_bytes: usize) -> Self {
        let (paths, by_parent) = (Some(Vec::new()), BTreeMap::new());
        Deleted { paths, bytes_left: max_bytes, by_parent, digest: 0 }
    }

    fn add(&mut self, path: &str, digest: i64) {
        self.digest += digest;
        let parent = path::parent(path).unwrap_or_default();
        match self.by_parent.get_mut(parent) {
            Some(count) => *count += 1,
            None => _ = self.by_parent.insert(parent.into(), 1),
        }
        match (&mut self.paths, self.bytes_left.checked_sub(path.len())) {
            (Some(paths), Some(left)) => {
                paths.push(path.into());
                self.bytes_left = left;
            }
            _ => self.paths = None,
        }
    }
}

/// The root goes by the empty path, so that both of its names mean one record.
fn key(path: &str) -> &str {
    if path == "/" { "" } else { path }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn owners_follow_what_is_proposed_taken_back_and_applied() {
        let ephemeral = proto::EphemeralRules::default();
        let tree = DataTree::new(tree::Options { hash_seed: 1, digest: false, ephemeral });
        let mut outstanding = Outstanding::new(false);
        let give = |outstanding: &mut Outstanding, zxid, path: &str, owner| {
            let mut state = outstanding.state(&tree, "/").unwrap();
            state.stat.ephemeral_owner = owner;
            outstanding.set(&tree, Zxid(zxid), path.into(), state, &Data::NULL);
        };
        let owned = |outstanding: &Outstanding| {
            [7, 8].map(|session| {
                let paths = outstanding.changed_ephemerals(SessionId(session));
                Vec::from_iter(paths.cloned()).join(" ")
            })
        };
        give(&mut outstanding, 1, "/b", 7);
        give(&mut outstanding, 2, "/a", 7);
        outstanding.begin(&tree);
        give(&mut outstanding, 3, "/a", 8);
        give(&mut outstanding, 3, "/c", 8);
        assert_eq!(owned(&outstanding), ["/b", "/a /c"]);
        outstanding.roll_back();
        assert_eq!(owned(&outstanding), ["/a /b", ""]);
        outstanding.applied(Zxid(1));
        assert_eq!(owned(&outstanding), ["/a", ""]);
    }
}
