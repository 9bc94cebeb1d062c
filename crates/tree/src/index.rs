use std::hash::{BuildHasher, Hasher};

use foldhash::quality::FixedState;
use hashbrown::HashTable;

use crate::arena::Arena;

const SHARDS: usize = 1024;

/// Finds the child of a node by its name.
///
/// It holds ids. Comparing names in the arena costs a cache miss, so each entry also stores half of
/// its hash, which rejects most other entries and lets a table grow without reading the arena. The
/// table is sharded to bound the pause of a resize: one shard holds a thousandth of the tree.
pub(crate) struct Index {
    hasher: FixedState,
    shards: Box<[HashTable<Entry>]>,
}

#[derive(Clone, Copy)]
struct Entry {
    id: u32,
    half: u32,
}

/// The shard and hash half of a name.
#[derive(Clone, Copy)]
pub(crate) struct IndexKey {
    shard: usize,
    half: u32,
}

impl Index {
    pub(crate) fn new(seed: u64) -> Self {
        let shards = (0..SHARDS).map(|_| HashTable::new()).collect();
        Index { hasher: FixedState::with_seed(seed), shards }
    }

    pub(crate) fn find(&self, arena: &Arena, parent: u32, name: &[u8]) -> Option<u32> {
        let IndexKey { shard, half } = self.key(parent, name);
        self.shards[shard]
            .find(in_table(half), |entry| {
                entry.half == half && {
                    let node = &arena[entry.id];
                    node.parent == parent && node.name.as_bytes() == name
                }
            })
            .map(|entry| entry.id)
    }

    /// The first node whose hash half matches `key`, without comparing names.
    pub(crate) fn guess(&self, key: IndexKey) -> Option<u32> {
        let IndexKey { shard, half } = key;
        self.shards[shard].find(in_table(half), |entry| entry.half == half).map(|entry| entry.id)
    }

    /// Makes room for `total` nodes. A shard that gets more than its part grows later.
    pub(crate) fn reserve(&mut self, total: usize) {
        let part = (total + total / 16) / SHARDS;
        for shard in &mut self.shards {
            let more = part.saturating_sub(shard.len());
            shard.reserve(more, |entry| in_table(entry.half));
        }
    }

    /// Adds a node that is in the arena with its parent set, and not yet here.
    pub(crate) fn insert(&mut self, arena: &Arena, id: u32) {
        let IndexKey { shard, half } = self.key_of(arena, id);
        let entry = Entry { id, half };
        self.shards[shard].insert_unique(in_table(half), entry, |entry| in_table(entry.half));
    }

    /// Removes a node that is still in the arena.
    pub(crate) fn remove(&mut self, arena: &Arena, id: u32) {
        let IndexKey { shard, half } = self.key_of(arena, id);
        if let Ok(entry) = self.shards[shard].find_entry(in_table(half), |entry| entry.id == id) {
            entry.remove();
        }
    }

    fn key_of(&self, arena: &Arena, id: u32) -> IndexKey {
        let node = &arena[id];
        self.key(node.parent, node.name.as_bytes())
    }

    pub(crate) fn key(&self, parent: u32, name: &[u8]) -> IndexKey {
        let mut hasher = self.hasher.build_hasher();
        hasher.write_u32(parent);
        hasher.write(name);
        let hash = hasher.finish();
        IndexKey { shard: hash as usize % SHARDS, half: (hash >> 32) as u32 }
    }
}

/// The table uses the lowest and the highest bits of a hash, so both come from the half.
fn in_table(half: u32) -> u64 {
    u64::from(half) << 32 | u64::from(half)
}
