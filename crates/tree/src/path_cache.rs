use std::hash::{BuildHasher, Hasher};
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use foldhash::fast::FixedState;

use crate::arena::Arena;
use crate::node::NONE;

const SLOTS: usize = 1024;

/// A cache of recent path lookups, so that not every lookup starts at the root.
///
/// An entry is only a hint, verified against the node's names up to the root. So entries need no
/// invalidation, and readers may write them.
pub(crate) struct PathCache {
    hasher: FixedState,
    slots: Box<[AtomicU32]>,
}

impl PathCache {
    pub(crate) fn new(hash_seed: u64) -> Self {
        let slots = (0..SLOTS).map(|_| AtomicU32::new(NONE)).collect();
        PathCache { hasher: FixedState::with_seed(hash_seed), slots }
    }

    /// The node at `path`, from the cache or else from `find`.
    pub(crate) fn find(
        &self,
        arena: &Arena,
        path: &str,
        find: impl FnOnce() -> Option<u32>,
    ) -> Option<u32> {
        let slot = self.slot(path.as_bytes());
        let guess = slot.load(Relaxed);
        if is_at(arena, guess, path.as_bytes()) {
            return Some(guess);
        }
        let found = find()?;
        slot.store(found, Relaxed);
        Some(found)
    }

    /// What [`PathCache::find`] would try first. It may be any node, or none.
    pub(crate) fn guess(&self, path: &[u8]) -> u32 {
        self.slot(path).load(Relaxed)
    }

    fn slot(&self, path: &[u8]) -> &AtomicU32 {
        let mut hasher = self.hasher.build_hasher();
        hasher.write(path);
        &self.slots[hasher.finish() as usize % SLOTS]
    }
}

/// Whether `path`, which is not the root's, is that of the node in this slot.
fn is_at(arena: &Arena, mut id: u32, mut path: &[u8]) -> bool {
    if !arena.used().contains(id) {
        return false;
    }
    loop {
        let node = &arena[id];
        if node.parent == NONE {
            return path.is_empty();
        }
        let above =
            path.strip_suffix(node.name.as_bytes()).and_then(|path| path.strip_suffix(b"/"));
        let Some(above) = above else { return false };
        (id, path) = (node.parent, above);
    }
}
