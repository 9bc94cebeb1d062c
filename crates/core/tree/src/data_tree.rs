use proto::{
    AclList, Data, DataRef, EphemeralRules, EphemeralType, SessionId, Stat, StatPersisted, Zxid,
    ZxidDigest, path,
};
use smallvec::SmallVec;

use crate::acl::{AclTable, OPEN};
use crate::arena::Arena;
use crate::children::{ChildLists, Siblings};
use crate::digest::{DigestMismatch, Digests};
use crate::index::Index;
use crate::memory::NodeHeap;
use crate::node::{NONE, Node};
use crate::owners::{EphemeralCursor, Owners, SweepCursor};
use crate::paths::Paths;
use crate::quota::LimitedPaths;
use crate::snapshot::Snapshots;
use crate::subtree_counts::SubtreeCounts;

/// The nodes that every tree has.
const OWN_NODES: [&str; 4] = ["/", "/zookeeper", path::QUOTA, path::CONFIG];

/// How a tree is built.
#[derive(Debug, Clone, Copy)]
pub struct Options {
    /// Seeds the hash tables. A server takes a random number, so that no client can choose names
    /// that collide; a simulation takes a fixed one.
    pub hash_seed: u64,
    /// Whether the tree's digest is kept (`zookeeper.digest.enabled`).
    pub digest: bool,
    /// How stored owners are read.
    pub ephemeral: EphemeralRules,
}

/// A node of one tree. It is valid until the next change of the tree.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(pub(crate) u32);

impl NodeId {
    /// The root.
    pub const ROOT: NodeId = NodeId(0);
}

/// The tree of znodes and everything derived from it.
pub struct DataTree {
    pub(crate) arena: Arena,
    pub(crate) index: Index,
    pub(crate) child_lists: ChildLists,
    pub(crate) acls: AclTable,
    pub(crate) owners: Owners,
    pub(crate) ephemeral_counts: Option<SubtreeCounts>,
    pub(crate) limits: LimitedPaths,
    pub(crate) digests: Digests,
    /// Bytes of paths and data, counted as Java counts them.
    pub(crate) data_size: i64,
    pub(crate) node_heap: NodeHeap,
    pub(crate) last_processed: Zxid,
    pub(crate) snapshots: Snapshots,
    pub(crate) acls_lost: usize,
    options: Options,
}

impl DataTree {
    /// The tree of a new server: the root and `/zookeeper` with `quota` and `config`.
    pub fn new(options: Options) -> Self {
        let mut tree = DataTree::with_root_only(options);
        tree.ensure_own_nodes();
        tree
    }

    pub(crate) fn with_root_only(options: Options) -> Self {
        let mut tree = DataTree {
            arena: Arena::default(),
            index: Index::new(options.hash_seed),
            child_lists: ChildLists::default(),
            acls: AclTable::new(options.hash_seed),
            owners: Owners::new(options.ephemeral),
            ephemeral_counts: None,
            limits: LimitedPaths::default(),
            digests: Digests::new(options.digest),
            // Java counts the root twice, as "" and as "/".
            data_size: 1,
            node_heap: NodeHeap::default(),
            last_processed: Zxid::ZERO,
            snapshots: Snapshots::default(),
            acls_lost: 0,
            options,
        };
        let stat = StatPersisted::default();
        let root = tree.arena.insert(tree.new_node("", DataRef::Bytes(&[]), OPEN, &stat));
        assert_eq!(root, NodeId::ROOT.0);
        tree.node_heap.add(&tree.arena[root]);
        tree.add_digest("", root);
        tree
    }

    /// Creates those of ZooKeeper's own nodes that are missing.
    pub(crate) fn ensure_own_nodes(&mut self) {
        for own in ["/zookeeper", path::QUOTA] {
            self.ensure_node(own, &AclList::open(), 0);
        }
        self.ensure_node(path::CONFIG, &AclList::read_only(), -1);
    }

    fn ensure_node(&mut self, path: &str, acl: &AclList, aversion: i32) {
        let parent = path::parent(path).and_then(|parent| self.find(parent));
        let (Some(parent), Some(name)) = (parent, path::name(path)) else { return };
        if self.child(parent, name).is_none() {
            let acl = self.acls.acquire(acl);
            let stat = StatPersisted { aversion, ..StatPersisted::default() };
            let node = self.new_node(path, DataRef::Bytes(&[]), acl, &stat);
            self.attach(parent.0, node, path);
        }
    }

    /// What the tree was built with.
    pub fn options(&self) -> Options {
        self.options
    }

    /// The node at `path`. `""` and `"/"` are the root; a path with an empty component is not
    /// found.
    pub fn find(&self, path: &str) -> Option<NodeId> {
        if path.is_empty() || path == "/" {
            return Some(NodeId::ROOT);
        }
        self.index.find_path(&self.arena, path.as_bytes()).map(NodeId)
    }

    /// The child of `parent` with this name.
    pub fn child(&self, parent: NodeId, name: &str) -> Option<NodeId> {
        self.index.find(&self.arena, parent.0, name.as_bytes()).map(NodeId)
    }

    /// The children of `parent` in the order of their creation.
    pub fn child_ids(&self, parent: NodeId) -> impl Iterator<Item = NodeId> {
        let some = |id: u32| (id != NONE).then_some(NodeId(id));
        let first = some(self.arena[parent.0].first_child());
        std::iter::successors(first, move |id| some(self.arena[id.0].next))
    }

    /// The node itself. The id must come from this version of the tree.
    pub fn node(&self, id: NodeId) -> NodeRef<'_> {
        NodeRef { tree: self, node: &self.arena[id.0] }
    }

    /// The full path of a node; the root is `/`.
    pub fn path(&self, id: NodeId) -> String {
        if id == NodeId::ROOT {
            return "/".to_owned();
        }
        let mut path = String::new();
        self.push_path(id.0, &mut path);
        path
    }

    /// Appends the path of a node; that of the root is empty.
    pub(crate) fn push_path(&self, id: u32, path: &mut String) {
        let mut names = SmallVec::<[&str; 16]>::new();
        let mut node = &self.arena[id];
        while node.parent != NONE {
            names.push(node.name_str());
            node = &self.arena[node.parent];
        }
        path.reserve(names.iter().map(|name| 1 + name.len()).sum());
        path.extend(names.iter().rev().flat_map(|name| ["/", name]));
    }

    /// The number of nodes as Java shows it: the root counts twice, a new tree has 5.
    pub fn node_count(&self) -> usize {
        self.arena.count() + 1
    }

    /// Bytes of all paths and data, as `mntr` shows them.
    pub fn approximate_data_size(&self) -> i64 {
        self.data_size
    }

    /// The last transaction that was applied, or the snapshot's.
    pub fn last_processed(&self) -> Zxid {
        self.last_processed
    }

    /// Sets it to the start of an epoch or to where a snapshot of a leader stands.
    pub fn set_last_processed(&mut self, zxid: Zxid) {
        self.last_processed = zxid;
    }

    /// Whether it has no nodes but the built-in ones, with their first data and ACLs.
    pub fn has_only_own_nodes(&self) -> bool {
        let is_unchanged = |path: &str| {
            let stat = self.find(path).map(|id| self.node(id).persisted());
            stat.is_some_and(|stat| stat.version <= 0 && stat.aversion <= 0)
        };
        self.arena.count() == OWN_NODES.len() && OWN_NODES.into_iter().all(is_unchanged)
    }

    /// Whether it [has only its own nodes](Self::has_only_own_nodes), and has never had another.
    pub fn is_untouched(&self) -> bool {
        let has_had_child = |id| self.node(id).persisted().pzxid > Zxid::ZERO;
        self.has_only_own_nodes()
            && !OWN_NODES.into_iter().filter_map(|path| self.find(path)).any(has_had_child)
    }

    /// The sum of [`crate::node_digest`] over all nodes; 0 when digests are off.
    pub fn digest(&self) -> i64 {
        self.digests.sum()
    }

    /// The digests at every 128th zxid, oldest first, at most 1024.
    pub fn digest_log(&self) -> impl DoubleEndedIterator<Item = ZxidDigest> {
        self.digests.log()
    }

    /// The digest after the last transaction; `None` until one was applied to a complete state.
    pub fn last_digest(&self) -> Option<ZxidDigest> {
        self.digests.last()
    }

    /// The digest at the last processed zxid; `None` while a fuzzy snapshot is being caught up,
    /// before the first transaction, and when digests are off.
    pub fn current_digest(&self) -> Option<ZxidDigest> {
        self.digests.current(self.last_processed())
    }

    /// Whether the latest digest comparison failed.
    pub fn digest_differs(&self) -> bool {
        self.digests.differs()
    }

    /// The result of the latest digest comparison; `None` before the first.
    pub fn digest_matches(&self) -> Option<bool> {
        self.digests.is_compared.then(|| !self.digests.differs())
    }

    /// The loaded snapshot's digest while the zxid it belongs to was not reached.
    pub fn awaited_snapshot_digest(&self) -> Option<ZxidDigest> {
        self.digests.awaited()
    }

    /// The nodes with a digest whose path is not all ASCII.
    pub fn non_ascii_path_count(&self) -> usize {
        self.digests.non_ascii_paths
    }

    /// The number of digest mismatches.
    pub fn digest_mismatches(&self) -> u64 {
        self.digests.mismatches()
    }

    /// The first of them.
    pub fn first_digest_mismatch(&self) -> Option<DigestMismatch> {
        self.digests.first_mismatch()
    }

    /// The number of nodes whose ACL was missing from the loaded snapshot. They deny all access
    /// until a replayed transaction restores the ACL.
    pub fn acls_lost(&self) -> usize {
        self.acls_lost
    }

    /// Whether the ACL of any node has an entry for `id`. It reads every distinct ACL.
    pub fn has_acl_for(&self, id: &proto::Id) -> bool {
        self.acls.names(id)
    }

    /// The paths of a session's ephemerals, sorted.
    pub fn ephemerals(&self, session: SessionId) -> impl Iterator<Item = String> + use<> {
        let mut paths = Vec::new();
        self.each_ephemeral(session, |path, _| paths.push(path.to_owned()));
        paths.sort_unstable();
        paths.into_iter()
    }

    /// The number of a session's ephemerals.
    pub fn ephemeral_count_of(&self, session: SessionId) -> usize {
        self.owners.ephemeral_count_of(session)
    }

    /// Visits a session's ephemerals in an order that differs between servers.
    pub fn each_ephemeral(&self, session: SessionId, mut visit: impl FnMut(&str, NodeId)) {
        let mut paths = Paths::new(self);
        self.owners.ephemerals(session).map(NodeId).for_each(|id| visit(paths.get(id), id));
    }

    /// Visits at most `count` ephemerals of any session. Returns a cursor behind them that stays valid when
    /// the tree changes, or `None` at the end.
    pub fn next_ephemerals(
        &self,
        from: EphemeralCursor,
        count: usize,
        mut visit: impl FnMut(SessionId, &str),
    ) -> Option<EphemeralCursor> {
        let mut paths = Paths::new(self);
        let mut cursor = None;
        for (id, next) in self.owners.all_ephemerals(from).take(count) {
            visit(SessionId(self.arena[id].owner()), paths.get(NodeId(id)));
            cursor = Some(next);
        }
        cursor
    }

    /// The parent of each ephemeral, with a cursor behind it that stays valid when the tree changes.
    pub fn ephemeral_parents(
        &self,
        from: EphemeralCursor,
    ) -> impl Iterator<Item = (NodeId, EphemeralCursor)> {
        self.owners.all_ephemerals(from).map(|(id, next)| (NodeId(self.arena[id].parent), next))
    }

    /// The sessions that have ephemerals or had some.
    pub fn sessions_with_ephemerals(&self) -> impl Iterator<Item = SessionId> {
        self.owners.sessions()
    }

    /// The number of session ephemerals.
    pub fn ephemeral_count(&self) -> usize {
        self.owners.ephemeral_count()
    }

    /// The number of container nodes.
    pub fn container_count(&self) -> usize {
        self.owners.container_count()
    }

    /// The container nodes.
    pub fn containers(&self) -> impl Iterator<Item = NodeId> {
        self.owners.containers().map(NodeId)
    }

    /// The nodes with a TTL.
    pub fn ttls(&self) -> impl Iterator<Item = NodeId> {
        self.owners.ttls().map(NodeId)
    }

    /// The containers and then the TTL nodes from `cursor` on, each with the cursor behind it. A
    /// cursor stays valid when the tree changes.
    pub fn sweep(&self, cursor: SweepCursor) -> impl Iterator<Item = (NodeId, SweepCursor)> {
        self.owners.sweep(cursor).map(|(id, next)| (NodeId(id), next))
    }

    /// How many TTL nodes there are.
    pub fn ttl_count(&self) -> usize {
        self.owners.ttl_count()
    }

    /// The number of nodes below `path`; 0 if there is none.
    ///
    /// Java counts by names that start with `path/`, so for the empty path `/` itself counts.
    pub fn all_children_number(&self, path: &str) -> usize {
        match self.find(path) {
            None => 0,
            Some(NodeId::ROOT) if path.is_empty() => self.arena.count(),
            Some(top) => self.arena[top.0].descendants() as usize,
        }
    }

    /// The nearest path with a quota that is `path` or above it; never the root.
    pub fn quota_prefix(&self, path: &str) -> Option<&str> {
        self.limits.enclosing(path)
    }

    /// A node and all nodes below it, parents before children.
    pub(crate) fn subtree(&self, top: u32) -> impl Iterator<Item = u32> {
        let mut next = Some(top);
        std::iter::from_fn(move || {
            let id = next?;
            next = self.after_in_subtree(top, id);
            Some(id)
        })
    }

    fn after_in_subtree(&self, top: u32, mut id: u32) -> Option<u32> {
        let child = self.arena[id].first_child();
        if child != NONE {
            return Some(child);
        }
        while id != top {
            let node = &self.arena[id];
            if node.next != NONE {
                return Some(node.next);
            }
            id = node.parent;
        }
        None
    }

    /// The number of nodes in a subtree and the bytes of their data.
    pub(crate) fn subtree_usage(&self, top: u32) -> (i64, i64) {
        let node = &self.arena[top];
        // Nodes count the bytes below them in 32 bits.
        let bytes = if u32::try_from(self.node_heap.bytes).is_ok() {
            node.data().len() + node.full().map_or(0, |full| full.descendant_bytes as usize)
        } else {
            self.subtree(top).map(|id| self.arena[id].data().len()).sum()
        };
        (i64::from(node.descendants()) + 1, bytes as i64)
    }

    pub(crate) fn siblings(&self, parent: u32) -> Siblings<'_> {
        Siblings { arena: &self.arena, index: &self.index, parent }
    }

    /// A node with its digest, to be attached.
    pub(crate) fn new_node(
        &self,
        path: &str,
        data: DataRef<'_>,
        acl: u32,
        stat: &StatPersisted,
    ) -> Node {
        Node::at(path, data, acl, stat, self.options.digest)
    }

    /// Adds `node` as the last child of `parent`. The name is not taken.
    pub(crate) fn attach(&mut self, parent: u32, node: Node, path: &str) -> u32 {
        let id = self.link(parent, node, path);
        self.index.insert(&self.arena, id);
        self.child_lists.added(Siblings { arena: &self.arena, index: &self.index, parent }, id);
        id
    }

    /// As [`DataTree::attach`], but leaves the index and the parent's list of children to the caller.
    pub(crate) fn link(&mut self, parent: u32, mut node: Node, path: &str) -> u32 {
        node.parent = parent;
        self.node_heap.add(&node);
        self.data_size += node_size(path, node.data());
        let (owner, bytes) = (node.owner(), node.data().len() as i64);
        let id = self.arena.insert(node);
        if self.arena[parent].child_count() == 0 {
            let above = path::parent(path).filter(|_| parent != NodeId::ROOT.0).unwrap_or_default();
            self.edit(parent, Node::unpack);
            self.arena[parent].as_parent().path_hash = self.index.path_hash(above.as_bytes());
        }
        let family = self.arena[parent].as_parent();
        family.child_count += 1;
        if family.first_child == NONE {
            family.first_child = id;
            self.arena[id].prev = id;
        } else {
            let first = family.first_child;
            let last = std::mem::replace(&mut self.arena[first].prev, id);
            self.arena[last].next = id;
            self.arena[id].prev = last;
        }
        self.count_below(parent, 1, bytes);
        self.owners.add(owner, id);
        if let Some(counts) = self.counts_for(owner) {
            counts.add(path, 1);
        }
        self.add_digest(path, id);
        id
    }

    /// Removes a node without children from its parent and from everything that refers to it but
    /// the table of ACLs.
    pub(crate) fn detach(&mut self, id: u32, path: &str) -> Node {
        self.keep_removed_for_snapshot(id);
        self.remove_digest(path, id);
        self.child_lists.remove(&self.arena, id);
        self.index.remove(&self.arena, id);
        let node = self.arena.remove(id);
        self.node_heap.remove(&node);
        self.data_size -= node_size(path, node.data());
        self.owners.remove(node.owner(), id);
        if let Some(counts) = self.counts_for(node.owner()) {
            counts.remove(path, 1);
        }
        self.count_below(node.parent, -1, -(node.data().len() as i64));
        let family = self.arena[node.parent].as_parent();
        family.child_count -= 1;
        let mut first = family.first_child;
        if first == id {
            first = node.next;
            family.first_child = first;
        } else {
            self.arena[node.prev].next = node.next;
        }
        let following = if node.next == NONE { first } else { node.next };
        if following != NONE {
            self.arena[following].prev = node.prev;
        }
        node
    }

    /// Gives a node other data and returns by how much it has grown. The digest is left to the caller.
    pub(crate) fn replace_data(&mut self, id: u32, data: &Data, stat: &StatPersisted) -> i64 {
        let grown = data.len() as i64 - self.arena[id].data().len() as i64;
        self.edit(id, |node| node.set_data(data, stat));
        if grown != 0 {
            self.count_below(self.arena[id].parent, 0, grown);
        }
        grown
    }

    /// Changes the content of a node, with the memory figures and any running snapshot.
    pub(crate) fn edit(&mut self, id: u32, edit: impl FnOnce(&mut Node)) {
        self.keep_for_snapshot(id);
        let node = &mut self.arena[id];
        self.node_heap.remove(node);
        edit(node);
        self.node_heap.add(node);
    }

    /// Adds to the totals of the node `id` and of all above it.
    fn count_below(&mut self, mut id: u32, nodes: i32, bytes: i64) {
        while id != NONE {
            let node = &mut self.arena[id];
            let totals = node.as_parent();
            totals.descendants = totals.descendants.wrapping_add_signed(nodes);
            totals.descendant_bytes = totals.descendant_bytes.wrapping_add(bytes as u32);
            id = node.parent;
        }
    }

    /// Takes the root from a snapshot. It has no children yet.
    pub(crate) fn replace_root(&mut self, root: Node) {
        self.remove_digest("", NodeId::ROOT.0);
        // Java counts the root twice.
        self.data_size += 2 * root.data().len() as i64;
        self.edit(NodeId::ROOT.0, |node| *node = root);
        self.add_digest("", NodeId::ROOT.0);
    }

    fn add_digest(&mut self, path: &str, id: u32) {
        if let Some(digest) = self.digests.node(path) {
            let node = &self.arena[id];
            self.digests.add(digest, node.digest.into(), node.data().len());
            self.digests.non_ascii_paths += usize::from(!path.is_ascii());
        }
    }

    fn remove_digest(&mut self, path: &str, id: u32) {
        if let Some(digest) = self.digests.node(path) {
            let node = &self.arena[id];
            self.digests.subtract(digest, node.digest.into(), node.data().len());
            self.digests.non_ascii_paths -= usize::from(!path.is_ascii());
        }
    }

    /// Precedes the comparison with a digest that Java may have computed in its locale's encoding.
    pub(crate) fn find_encoding(&mut self, zxid: Zxid, stated: i64) {
        if !self.digests.needs_encoding(zxid, stated) {
            return;
        }
        let paths = self.subtree(NodeId::ROOT.0).map(|id| (self.path(NodeId(id)), NodeId(id)));
        let nodes = paths.filter(|(path, _)| !path.is_ascii()).map(|(path, id)| {
            let (digest, data_len) = (self.node(id).digest(), self.node(id).data().len());
            (path, digest, data_len)
        });
        let nodes: Vec<_> = nodes.collect();
        self.digests.find_encoding(zxid, stated, &nodes);
    }
}

/// The length of a Java string: UTF-16 units.
fn java_len(text: &str) -> i64 {
    if text.is_ascii() { text.len() as i64 } else { text.encode_utf16().count() as i64 }
}

/// Bytes that a node counts for: path and data.
fn node_size(path: &str, data: DataRef<'_>) -> i64 {
    java_len(path) + data.len() as i64
}

/// A node to read.
#[derive(Clone, Copy)]
pub struct NodeRef<'a> {
    tree: &'a DataTree,
    node: &'a Node,
}

impl<'a> NodeRef<'a> {
    /// The last component of the path; empty for the root.
    pub fn name(&self) -> &'a str {
        self.node.name_str()
    }

    /// `None` for the root.
    pub fn parent(&self) -> Option<Self> {
        (self.node.parent != NONE).then(|| self.tree.node(NodeId(self.node.parent)))
    }

    /// The data.
    #[inline]
    pub fn data(&self) -> DataRef<'a> {
        self.node.data()
    }

    /// The ACL.
    pub fn acl(&self) -> &'a AclList {
        self.tree.acls.list(self.node.acl())
    }

    /// The stat as clients see it: cversion counts changes, the owner is a session or 0.
    pub fn stat(&self) -> Stat {
        client_stat(self.node, &self.tree.owners)
    }

    /// The stat as it is stored.
    pub fn persisted(&self) -> StatPersisted {
        self.node.persisted()
    }

    /// The [`crate::node_digest`] of this node; 0 when digests are off.
    pub fn digest(&self) -> i64 {
        self.node.digest.into()
    }

    /// What the owner means.
    pub fn ephemeral_type(&self) -> EphemeralType {
        self.tree.owners.kind(self.node.owner())
    }

    /// The number of children.
    pub fn child_count(&self) -> usize {
        self.node.child_count() as usize
    }

    /// The names of the children in the order of their creation.
    pub fn children(&self) -> impl Iterator<Item = &'a str> + use<'a> {
        self.child_nodes().map(Node::name_str)
    }

    /// The same in UTF-8, which saves validating it.
    pub fn children_as_bytes(&self) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        self.child_nodes().map(Node::name)
    }

    fn child_nodes(&self) -> impl Iterator<Item = &'a Node> + use<'a> {
        let arena = &self.tree.arena;
        let mut next = self.node.first_child();
        std::iter::from_fn(move || {
            let child = (next != NONE).then(|| &arena[next])?;
            next = child.next;
            Some(child)
        })
    }
}

pub(crate) fn client_stat(node: &Node, owners: &Owners) -> Stat {
    let stat = node.persisted();
    let is_ephemeral = owners.kind(stat.ephemeral_owner) == EphemeralType::Session;
    stat.for_clients(is_ephemeral, node.data().len(), node.child_count() as usize)
}
