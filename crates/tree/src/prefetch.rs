//! Prefetches nodes into the CPU cache.
//!
//! A lookup is a chain of dependent loads that may each miss the cache: table, entry, node,
//! extended stat, data. Applied one by one, changes wait for every miss in turn. Here each step is
//! loaded for many nodes in one short loop, so that the misses overlap.

use std::hint::black_box;

use proto::Txn;
use smallvec::SmallVec;

use crate::data_tree::{DataTree, NodeId};
use crate::index::IndexKey;

/// How many nodes of a long transaction are prefetched together.
pub(crate) const PREFETCH_NODES: usize = 64;

/// Batches of up to 128 paths need no allocation.
type Batch<T> = SmallVec<[T; 128]>;

impl DataTree {
    /// Prefetches the nodes at `paths`. The paths need not be valid: this only affects speed.
    pub fn prefetch<'a>(&self, paths: impl Iterator<Item = &'a [u8]>) {
        let paths: Batch<&[u8]> = paths.collect();
        if paths.len() < 2 {
            return;
        }
        touch(&paths, |path| path.last().map_or(0, |byte| usize::from(*byte)));
        let keys: Batch<IndexKey> = paths.iter().filter_map(|path| self.likely_key(path)).collect();
        touch(&keys, |key| usize::from(self.index.neighbour(*key).is_some()));
        touch(&keys, |key| self.index.neighbour(*key).map_or(0, |id| *id as usize));
        let ids: Batch<u32> = keys.iter().filter_map(|key| self.index.guess(*key)).collect();
        touch(&ids, |id| self.arena[*id].acl as usize);
        touch(&ids, |id| self.arena[*id].child_count() as usize ^ self.arena[*id].data.len());
    }

    /// Prefetches the nodes that these transactions change. A multi does that when it is applied.
    pub fn prefetch_txns<'a>(&self, txns: impl Iterator<Item = &'a Txn>) {
        self.prefetch(txns.filter_map(|txn| match txn {
            Txn::Create(create) => Some(create.path.as_bytes()),
            Txn::Delete { path } | Txn::SetData { path, .. } => Some(path.as_bytes()),
            _ => None,
        }));
    }

    fn likely_key(&self, path: &[u8]) -> Option<IndexKey> {
        let slash = path.iter().rposition(|byte| *byte == b'/')?;
        let parent =
            if slash == 0 { NodeId::ROOT.0 } else { self.path_cache.guess(&path[..slash]) };
        Some(self.index.key(parent, &path[slash + 1..]))
    }
}

/// Loads a value from each item, with no dependency between the loads.
fn touch<T>(items: &[T], load: impl Fn(&T) -> usize) {
    black_box(items.iter().fold(0, |seen, item| seen ^ load(item)));
}
