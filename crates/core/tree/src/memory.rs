//! How much memory the tree takes. Every figure is kept incrementally.

use proto::AclList;

use crate::data_tree::DataTree;
use crate::node::{
    Full, Node, PACKED_DATA_MAX_BYTES, PACKED_FIELDS_MAX_BYTES, PACKED_NAME_MAX_BYTES,
};

const PAGE_BYTES: usize = 4096;
/// The reference count and the length in front of shared bytes.
const SHARED_HEADER_BYTES: usize = 16;
/// An entry of the index at its average load.
const INDEX_ENTRY_BYTES: usize = 11;
/// An id in a B-tree whose nodes are a little more than half full.
pub(crate) const OWNED_ID_BYTES: usize = 13;

/// What all nodes have allocated outside their slots.
#[derive(Default)]
pub(crate) struct NodeHeap {
    pub(crate) bytes: usize,
    /// See [`DataTree::memory_max_bytes`].
    max_bytes: usize,
}

impl NodeHeap {
    pub(crate) fn add(&mut self, node: &Node) {
        self.bytes += node.heap_bytes();
        self.max_bytes += heap_max_bytes(node);
    }

    pub(crate) fn remove(&mut self, node: &Node) {
        self.bytes -= node.heap_bytes();
        self.max_bytes -= heap_max_bytes(node);
    }
}

fn heap_max_bytes(node: &Node) -> usize {
    let (name_len, data_len) = (node.name().len(), node.data().len());
    let is_unpacked = node.full().is_some() && is_small(name_len, data_len);
    content_bytes(name_len, data_len) + if is_unpacked { size_of::<Full>() } else { 0 }
}

fn is_small(name_len: usize, data_len: usize) -> bool {
    name_len <= PACKED_NAME_MAX_BYTES && data_len <= PACKED_DATA_MAX_BYTES
}

impl DataTree {
    /// An estimate of the resident memory of the tree, without [`DataTree::snapshot_bytes`] and
    /// [`DataTree::reusable_bytes`]. It takes constant time.
    pub fn memory_bytes(&self) -> usize {
        self.arena.count() * size_of::<Node>()
            + self.node_heap.bytes
            + self.index.memory_bytes()
            + self.child_lists.memory_bytes()
            + self.acls.memory_bytes()
            + self.owners.memory_bytes()
    }

    /// What [`DataTree::memory_bytes`] comes to when every node has been changed once, with the
    /// index at its average load. A write that adds no node, data or ACL leaves it as it is.
    pub fn memory_max_bytes(&self) -> usize {
        let nodes = self.arena.count();
        nodes * (size_of::<Node>() + INDEX_ENTRY_BYTES)
            + self.node_heap.max_bytes
            + self.child_lists.memory_bytes()
            + self.acls.memory_bytes()
            + self.owners.memory_bytes()
    }

    /// The memory of deleted nodes that is resident and that only new nodes can use.
    pub fn reusable_bytes(&self) -> usize {
        self.arena.free_slots() * size_of::<Node>()
    }

    /// At most this much is kept for the running snapshots.
    pub fn snapshot_bytes(&self) -> usize {
        self.snapshots.memory_bytes()
    }

    /// About what creating a node adds to [`DataTree::memory_max_bytes`]. `has_owner` is true for
    /// ephemeral, container and TTL nodes.
    pub fn create_bytes(
        &self,
        name_len: usize,
        data_len: usize,
        acl: &AclList,
        has_owner: bool,
    ) -> usize {
        size_of::<Node>()
            + INDEX_ENTRY_BYTES
            + content_bytes(name_len, data_len)
            + self.acl_bytes(acl)
            + if has_owner { OWNED_ID_BYTES } else { 0 }
    }

    /// What giving a node this ACL adds: nothing if another node has the same.
    pub fn acl_bytes(&self, acl: &AclList) -> usize {
        self.acls.added_bytes(acl)
    }
}

/// The most that a leaf with such a name and data takes outside its slot.
pub fn content_bytes(name_len: usize, data_len: usize) -> usize {
    if is_small(name_len, data_len) {
        allocated(PACKED_FIELDS_MAX_BYTES + name_len + data_len)
    } else {
        size_of::<Full>() + allocated(name_len) + shared_bytes(data_len)
    }
}

pub(crate) fn shared_bytes(len: usize) -> usize {
    allocated(SHARED_HEADER_BYTES + len)
}

/// The resident size of an allocation. Of a large block only the pages in use are resident.
pub(crate) fn allocated(bytes: usize) -> usize {
    size_class(bytes).min(bytes.next_multiple_of(PAGE_BYTES) + PAGE_BYTES)
}

/// mimalloc has multiples of 16 bytes up to 128, then four size classes for each doubling.
pub(crate) fn size_class(bytes: usize) -> usize {
    let step: usize = match bytes {
        0..=8 => 8,
        9..=128 => 16,
        _ => 1 << ((bytes - 1).ilog2() - 2),
    };
    (bytes + step - 1) & !(step - 1)
}
