//! Brings nodes into the processor's cache before they are needed.
//!
//! The way to a node is a chain of loads, each of which may wait for memory: table, entry, node, the
//! rest of its stat, its data. One change after the other waits for all of them in turn. Here each link
//! is loaded for many nodes in one short loop, so the processor waits for them together.

use std::hint::black_box;

use smallvec::SmallVec;

use crate::data_tree::{DataTree, NodeId};
use crate::index::Place;

/// So many need no allocation.
type Batch<T> = SmallVec<[T; 128]>;

impl DataTree {
    /// The nodes at `paths` are about to be looked up. Any bytes will do: nothing comes of this but
    /// speed.
    pub fn warm<'a>(&self, paths: impl Iterator<Item = &'a [u8]>) {
        let paths: Batch<&[u8]> = paths.collect();
        if paths.len() < 2 {
            return;
        }
        touch(&paths, |path| path.last().map_or(0, |byte| usize::from(*byte)));
        let places: Batch<Place> =
            paths.iter().filter_map(|path| self.likely_place(path)).collect();
        let ids: Batch<u32> = places.iter().filter_map(|place| self.index.guess(*place)).collect();
        touch(&ids, |id| self.arena[*id].acl as usize);
        touch(&ids, |id| self.arena[*id].child_count() as usize ^ self.arena[*id].data.len());
    }

    fn likely_place(&self, path: &[u8]) -> Option<Place> {
        let slash = path.iter().rposition(|byte| *byte == b'/')?;
        let parent = if slash == 0 { NodeId::ROOT.0 } else { self.recent.guess(&path[..slash]) };
        Some(self.index.place(parent, &path[slash + 1..]))
    }
}

/// Loads something of each, with nothing in between that waits for it.
fn touch<T>(items: &[T], load: impl Fn(&T) -> usize) {
    black_box(items.iter().fold(0, |seen, item| seen ^ load(item)));
}
