use std::hash::{BuildHasher, Hasher};

use foldhash::quality::FixedState;

use crate::arena::Arena;
use crate::id_table::IdTable;

/// Finds the child of a node by its name. A resize moves a thousandth of the entries.
pub(crate) struct Index {
    hasher: FixedState,
    ids: IdTable<1024>,
}

/// The hash of a parent and a name.
#[derive(Clone, Copy)]
pub(crate) struct IndexKey(u64);

impl Index {
    pub(crate) fn new(seed: u64) -> Self {
        Index { hasher: FixedState::with_seed(seed), ids: IdTable::new() }
    }

    pub(crate) fn find(&self, arena: &Arena, parent: u32, name: &[u8]) -> Option<u32> {
        self.ids.find(self.key(parent, name).0, |id| {
            let node = &arena[id];
            node.parent == parent && node.name.as_bytes() == name
        })
    }

    /// The first node whose hash half matches `key`, without comparing names.
    pub(crate) fn guess(&self, key: IndexKey) -> Option<u32> {
        self.ids.find(key.0, |_| true)
    }

    /// Makes room for `total` nodes.
    pub(crate) fn reserve(&mut self, total: usize) {
        self.ids.reserve(total);
    }

    /// Adds a node that is in the arena with its parent set, and not yet here.
    pub(crate) fn insert(&mut self, arena: &Arena, id: u32) {
        self.ids.insert(self.key_of(arena, id).0, id);
    }

    /// Removes a node that is still in the arena.
    pub(crate) fn remove(&mut self, arena: &Arena, id: u32) {
        self.ids.remove(self.key_of(arena, id).0, id);
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.ids.memory_bytes()
    }

    fn key_of(&self, arena: &Arena, id: u32) -> IndexKey {
        let node = &arena[id];
        self.key(node.parent, node.name.as_bytes())
    }

    pub(crate) fn key(&self, parent: u32, name: &[u8]) -> IndexKey {
        let mut hasher = self.hasher.build_hasher();
        hasher.write_u32(parent);
        hasher.write(name);
        IndexKey(hasher.finish())
    }
}
