//! Prefetches nodes into the CPU cache.
//!
//! A lookup is a chain of dependent loads that may each miss the cache: index, slot, content,
//! data and parent. Served one by one, requests wait for every miss in turn. Here each step is
//! loaded for many nodes in one short loop, so that the misses overlap.

use std::hint::black_box;

use proto::Txn;
use smallvec::SmallVec;

use crate::data_tree::DataTree;
use crate::index::IndexKey;
use crate::node::Node;

/// How many nodes of a long transaction are prefetched together.
pub(crate) const PREFETCH_NODES: usize = 64;
pub(crate) const LONG_MULTI_PARTS: usize = 16;

/// A smaller tree stays in the cache, where prefetching would only double the lookups.
const CACHED_NODES_MAX: usize = 4096;

/// Batches of up to 128 paths need no allocation.
type Batch<T> = SmallVec<[T; 128]>;

impl DataTree {
    /// Prefetches the nodes at `paths`. The paths need not be valid: this only affects speed.
    pub fn prefetch<'a>(&self, paths: impl Iterator<Item = &'a [u8]>) {
        if self.arena.count() < CACHED_NODES_MAX {
            return;
        }
        let paths: Batch<&[u8]> = paths.collect();
        if paths.len() < 3 {
            return;
        }
        touch(&paths, |path| path.last().map_or(0, |byte| usize::from(*byte)));
        let keys: Batch<IndexKey> = paths.iter().filter_map(|it| self.index.path_key(it)).collect();
        touch(&keys, |key| self.index.touch(*key));
        let nodes: Batch<&Node> =
            keys.iter().filter_map(|key| Some(&self.arena[self.index.guess(*key)?])).collect();
        touch(&nodes, |node| node.touch_slot());
        touch(&nodes, |node| node.touch_body() ^ self.arena[node.parent].touch_slot());
        touch(&nodes, |node| node.data().len() ^ self.arena[node.parent].name().len());
    }

    /// Prefetches the nodes that these transactions change.
    pub fn prefetch_txns<'a>(&self, txns: impl Iterator<Item = &'a Txn>) {
        self.prefetch(txns.flat_map(prefetched_paths));
    }
}

/// The paths to prefetch for a transaction. A long multi does that itself when it is applied.
pub fn prefetched_paths(txn: &Txn) -> impl Iterator<Item = &[u8]> {
    let parts = match txn {
        Txn::Multi(parts) if parts.len() < LONG_MULTI_PARTS => parts,
        other => std::slice::from_ref(other),
    };
    parts.iter().filter_map(|txn| match txn {
        Txn::Create(create) => Some(create.path.as_bytes()),
        Txn::Delete { path } | Txn::SetData { path, .. } => Some(path.as_bytes()),
        _ => None,
    })
}

/// Loads a value from each item, with no dependency between the loads.
fn touch<T>(items: &[T], load: impl Fn(&T) -> usize) {
    black_box(items.iter().fold(0, |seen, item| seen ^ load(item)));
}
