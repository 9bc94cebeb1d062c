use std::hash::{BuildHasher, Hasher};

use foldhash::quality::FixedState;

use crate::arena::Arena;
use crate::id_table::{Batches, IdTable};
use crate::node::NONE;

const SHARDS: usize = 1024;

/// Finds a node by its path, or by its parent and name, with one lookup at any depth. A resize moves
/// a thousandth of the entries.
pub(crate) struct Index {
    hasher: FixedState,
    ids: IdTable<SHARDS>,
}

/// The hash of a parent's path and a name.
#[derive(Clone, Copy)]
pub(crate) struct IndexKey(u64);

impl Index {
    pub(crate) fn new(seed: u64) -> Self {
        Index { hasher: FixedState::with_seed(seed), ids: IdTable::new() }
    }

    pub(crate) fn find(&self, arena: &Arena, parent: u32, name: &[u8]) -> Option<u32> {
        self.ids.find(self.child_key(arena, parent, name).0, |id| {
            let node = &arena[id];
            node.parent == parent && node.name() == name
        })
    }

    /// The root is not found.
    #[inline]
    pub(crate) fn find_path(&self, arena: &Arena, path: &[u8]) -> Option<u32> {
        self.ids.find(self.path_key(path)?.0, |id| is_at(arena, id, path))
    }

    /// The first node whose hash half matches `key`, without comparing names.
    pub(crate) fn guess(&self, key: IndexKey) -> Option<u32> {
        self.ids.find(key.0, |_| true)
    }

    /// See [`IdTable::touch`].
    pub(crate) fn touch(&self, key: IndexKey) -> usize {
        self.ids.touch(key.0)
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
        self.child_key(arena, node.parent, node.name())
    }

    fn child_key(&self, arena: &Arena, parent: u32, name: &[u8]) -> IndexKey {
        self.key(arena[parent].full().map_or(0, |full| full.path_hash), name)
    }

    #[inline]
    pub(crate) fn path_key(&self, path: &[u8]) -> Option<IndexKey> {
        let slash = proto::path::last_slash(path)?;
        Some(self.key(self.path_hash(&path[..slash]), &path[slash + 1..]))
    }

    /// What a parent adds to the keys of its children. The path of the root is empty.
    #[inline]
    pub(crate) fn path_hash(&self, path: &[u8]) -> u64 {
        let mut hasher = self.hasher.build_hasher();
        hasher.write(path);
        hasher.finish()
    }

    #[inline]
    fn key(&self, path_hash: u64, name: &[u8]) -> IndexKey {
        let mut hasher = self.hasher.build_hasher();
        hasher.write_u64(path_hash);
        hasher.write(name);
        IndexKey(hasher.finish())
    }
}

/// Whether `path` is that of the node.
#[inline]
fn is_at(arena: &Arena, id: u32, mut path: &[u8]) -> bool {
    let mut node = &arena[id];
    while node.parent != NONE {
        let Some([above @ .., b'/']) = path.strip_suffix(node.name()) else { return false };
        (node, path) = (&arena[node.parent], above);
    }
    path.is_empty()
}

/// Fills an index in batches, while a tree is loaded.
pub(crate) struct IndexLoader {
    batches: Batches<SHARDS>,
    /// The first node with the parent and the name of another.
    duplicate: Option<u32>,
}

impl IndexLoader {
    pub(crate) fn new() -> Self {
        IndexLoader { batches: Batches::new(), duplicate: None }
    }

    /// As [`Index::insert`], but only [`IndexLoader::find`] is sure to find the node.
    pub(crate) fn insert(&mut self, index: &mut Index, arena: &Arena, id: u32) {
        let IndexKey(hash) = index.key_of(arena, id);
        if self.batches.push(hash, id) {
            self.flush(index, arena, Batches::<SHARDS>::shard(hash));
        }
    }

    pub(crate) fn find(
        &mut self,
        index: &mut Index,
        arena: &Arena,
        parent: u32,
        name: &[u8],
    ) -> Option<u32> {
        index.find(arena, parent, name).or_else(|| {
            self.flush(
                index,
                arena,
                Batches::<SHARDS>::shard(index.child_key(arena, parent, name).0),
            );
            index.find(arena, parent, name)
        })
    }

    /// Completes the index. Returns a node that was inserted twice.
    pub(crate) fn finish(mut self, index: &mut Index, arena: &Arena) -> Option<u32> {
        (0..SHARDS).for_each(|shard| self.flush(index, arena, shard));
        self.duplicate
    }

    fn flush(&mut self, index: &mut Index, arena: &Arena, shard: usize) {
        let place = |id: u32| (arena[id].parent, arena[id].name());
        let is_same = |one, other| place(one) == place(other);
        let duplicate = index.ids.insert_batch(&mut self.batches, shard, is_same);
        self.duplicate = self.duplicate.or(duplicate);
    }
}
