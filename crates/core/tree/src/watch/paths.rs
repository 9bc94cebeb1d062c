//! The watched paths, each with a number that stays while it is watched.

use std::hash::BuildHasher;
use std::ops::{Index, IndexMut};
use std::sync::Arc;

use foldhash::quality::FixedState;
use hashbrown::HashTable;
use slab::Slab;

use super::watchers::Watchers;

/// The number of a watched path.
pub(super) type PathId = u32;

pub(super) struct Entry {
    pub(super) path: Arc<str>,
    pub(super) watchers: Watchers,
    hash: u32,
}

pub(super) struct Paths {
    /// Boxed, so that growth moves little.
    entries: Slab<Box<Entry>>,
    /// Holds the hashes, so that growth reads no path.
    index: HashTable<(u32, PathId)>,
    state: FixedState,
}

impl Paths {
    pub(super) fn new(state: FixedState) -> Self {
        Paths { entries: Slab::new(), index: HashTable::new(), state }
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn find(&self, path: &str) -> Option<PathId> {
        if self.entries.is_empty() {
            return None;
        }
        let hash = self.state.hash_one(path) as u32;
        let is_it = |(other, id): &(u32, PathId)| *other == hash && *self[*id].path == *path;
        self.index.find(widen(hash), is_it).map(|(_, id)| *id)
    }

    /// Adds a path that is not there.
    pub(super) fn insert(&mut self, path: &str) -> PathId {
        let hash = self.state.hash_one(path) as u32;
        let entry = Entry { path: path.into(), watchers: Watchers::None, hash };
        let id = self.entries.insert(Box::new(entry)) as PathId;
        self.index.insert_unique(widen(hash), (hash, id), |(hash, _)| widen(*hash));
        id
    }

    pub(super) fn remove(&mut self, id: PathId) {
        let hash = self.entries.remove(id as usize).hash;
        if let Ok(found) = self.index.find_entry(widen(hash), |(_, other)| *other == id) {
            found.remove();
        }
        if self.entries.is_empty() && self.entries.capacity() > CAPACITY_KEPT {
            (self.entries, self.index) = (Slab::new(), HashTable::new());
        }
    }

    pub(super) fn get(&self, id: PathId) -> Option<&Entry> {
        self.entries.get(id as usize).map(|entry| &**entry)
    }

    /// All numbers are below this one.
    pub(super) fn end(&self) -> PathId {
        self.entries.capacity() as PathId
    }
}

/// Empty tables that are larger are freed.
const CAPACITY_KEPT: usize = 4096;

/// The table uses the lowest and the highest bits of a hash.
fn widen(hash: u32) -> u64 {
    u64::from(hash) << 32 | u64::from(hash)
}

impl Index<PathId> for Paths {
    type Output = Entry;

    fn index(&self, id: PathId) -> &Entry {
        &self.entries[id as usize]
    }
}

impl IndexMut<PathId> for Paths {
    fn index_mut(&mut self, id: PathId) -> &mut Entry {
        &mut self.entries[id as usize]
    }
}
