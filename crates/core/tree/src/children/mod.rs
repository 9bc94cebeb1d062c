//! Large lists of children: shared with replies instead of copied, and read in pages.

mod list;
mod order;
mod page;

use std::sync::Arc;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use self::list::ChildList;
pub(crate) use self::list::Siblings;
pub use self::page::{ChildrenPage, PageLimits};
use crate::arena::Arena;
use crate::data_tree::{DataTree, NodeId};

/// A node with more children, or with a child that has a longer name, gets a list.
const LISTED_ABOVE: u32 = 1024;
const LONG_NAME_BYTES: usize = 1024;
/// A list is dropped when it is this small in both respects.
const UNLISTED_CHILDREN: u32 = 256;
const UNLISTED_BYTES: usize = 64 << 10;

/// The children of a node at one moment. Later changes of the tree do not affect it.
#[derive(Debug, Clone)]
pub struct SharedChildren {
    /// The number of children.
    pub count: usize,
    /// Their names as jute strings. Behind the count they form a jute vector.
    pub chunks: Vec<Arc<Vec<u8>>>,
}

impl DataTree {
    /// The children of a node that has many, for one reference count per 128 of them. `None` for a
    /// node with few: use [`crate::NodeRef::children`].
    pub fn shared_children(&self, id: NodeId) -> Option<SharedChildren> {
        let chunks = self.child_lists.by_parent.get(&id.0)?.shared();
        Some(SharedChildren { count: self.arena[id.0].child_count() as usize, chunks })
    }

    /// About what a child takes in the list of its parent, which has `siblings` other children. For
    /// the child that causes the list, that is all of it.
    pub fn child_list_bytes(&self, parent: &str, siblings: usize, name_len: usize) -> usize {
        let entry_bytes = |name_len| size_of::<u32>() + name_len;
        if siblings > LISTED_ABOVE as usize {
            return entry_bytes(name_len);
        }
        if siblings < LISTED_ABOVE as usize && name_len <= LONG_NAME_BYTES {
            return 0;
        }
        let unlisted =
            self.find(parent).filter(|id| !self.child_lists.by_parent.contains_key(&id.0));
        let others = unlisted.into_iter().flat_map(|id| self.child_ids(id));
        entry_bytes(name_len)
            + others.map(|id| entry_bytes(self.node(id).name().len())).sum::<usize>()
    }
}

/// The lists of all nodes that have one.
#[derive(Default)]
pub(crate) struct ChildLists {
    by_parent: HashMap<u32, ChildList, FixedState>,
    memory_bytes: usize,
}

impl ChildLists {
    /// Whether the new child `id` is a reason for its parent to have a list.
    pub(crate) fn is_needed(arena: &Arena, id: u32) -> bool {
        let node = &arena[id];
        arena[node.parent].child_count() > LISTED_ABOVE || node.name().len() > LONG_NAME_BYTES
    }

    /// Makes the list of a node that has none.
    pub(crate) fn build(&mut self, siblings: Siblings<'_>) {
        let list = ChildList::new(siblings);
        self.memory_bytes += list.memory_bytes();
        self.by_parent.insert(siblings.parent, list);
    }

    /// Must be called after a child is linked.
    pub(crate) fn added(&mut self, siblings: Siblings<'_>, id: u32) {
        if let Some(list) = self.by_parent.get_mut(&siblings.parent) {
            self.memory_bytes -= list.memory_bytes();
            list.insert(siblings, id);
            self.memory_bytes += list.memory_bytes();
        } else if Self::is_needed(siblings.arena, id) {
            self.build(siblings);
        }
    }

    /// Must be called before a child is unlinked.
    pub(crate) fn remove(&mut self, arena: &Arena, id: u32) {
        let parent = arena[id].parent;
        let Some(list) = self.by_parent.get_mut(&parent) else { return };
        self.memory_bytes -= list.memory_bytes();
        list.remove(arena, id);
        if arena[parent].child_count() <= UNLISTED_CHILDREN && list.memory_bytes() <= UNLISTED_BYTES
        {
            self.by_parent.remove(&parent);
        } else {
            self.memory_bytes += list.memory_bytes();
        }
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }
}
