//! The names of one node's children, encoded and in copy-on-write chunks.

use std::collections::VecDeque;
use std::sync::Arc;

use smallvec::SmallVec;

use super::order::Key;
use crate::arena::Arena;
use crate::index::Index;
use crate::memory::allocated;

/// A deletion scans and moves one chunk; a listing counts a reference for each.
const CHUNK_NAMES: usize = 128;
const CHUNK_BYTES: usize = 16 << 10;
/// A chunk's place in the list, and its `Arc<Vec<u8>>`.
const CHUNK_OVERHEAD_BYTES: usize = size_of::<Chunk>() * 3 / 2 + 48;
/// The length in front of a name.
pub(super) const LENGTH_BYTES: usize = 4;

/// The children of one node in the arena. Lists store no keys: they look them up here by name.
#[derive(Clone, Copy)]
pub(crate) struct Siblings<'a> {
    pub(crate) arena: &'a Arena,
    pub(crate) index: &'a Index,
    pub(crate) parent: u32,
}

impl Siblings<'_> {
    pub(super) fn key(&self, name: &[u8]) -> Key {
        let id = self.index.find(self.arena, self.parent, name);
        Key::of(&self.arena[id.expect("a listed child is in the index")])
    }
}

/// Names in the order of their keys.
///
/// Invariant: a chunk holds the keys from its `start` up to the next chunk's; the first chunk also
/// holds all smaller ones. So equal keys are in one chunk. No chunk is empty.
pub(super) struct ChildList {
    chunks: VecDeque<Chunk>,
    /// No name has a greater key.
    end: Key,
    memory_bytes: usize,
}

struct Chunk {
    start: Key,
    count: usize,
    /// Jute strings. Valid paths have no supplementary characters, so UTF-8 is Java's encoding.
    encoded: Arc<Vec<u8>>,
}

impl ChildList {
    pub(super) fn new(siblings: Siblings<'_>) -> Self {
        let Siblings { arena, parent, .. } = siblings;
        let mut list = ChildList { chunks: VecDeque::new(), end: Key::MIN, memory_bytes: 0 };
        let place = |id: u32| {
            let key = Key::of(&arena[id]);
            (key.czxid, key.position, id)
        };
        // Sorting takes 16 bytes for each child, which adds to the peak when a tree is loaded.
        if arena.children(parent).map(place).is_sorted() {
            arena.children(parent).for_each(|id| list.insert(siblings, id));
        } else {
            let mut places = Vec::with_capacity(arena[parent].child_count() as usize);
            places.extend(arena.children(parent).map(place));
            places.sort_unstable();
            places.into_iter().for_each(|(_, _, id)| list.insert(siblings, id));
        }
        list
    }

    /// Adds a child that is in the index.
    pub(super) fn insert(&mut self, siblings: Siblings<'_>, id: u32) {
        let node = &siblings.arena[id];
        let (key, name) = (Key::of(node), node.name());
        if key > self.end || self.chunks.is_empty() {
            self.end = key;
            return self.push(key, name);
        }
        let at = self.chunk_for(key);
        let offset = self.chunks[at].offset_of(siblings, key);
        self.edit(at, |chunk| chunk.insert(offset, name));
        if self.chunks[at].is_full() {
            self.split(siblings, at);
        }
    }

    /// Removes a child that is still in the arena.
    pub(super) fn remove(&mut self, arena: &Arena, id: u32) {
        let node = &arena[id];
        let at = self.chunk_for(Key::of(node));
        self.edit(at, |chunk| chunk.remove(node.name()));
        if self.chunks[at].count == 0 {
            self.take_chunk(at);
        } else if self.fit_in_one(at) {
            self.merge(at);
        } else if at > 0 && self.fit_in_one(at - 1) {
            self.merge(at - 1);
        }
    }

    /// The encoded names, without their count.
    pub(super) fn shared(&self) -> Vec<Arc<Vec<u8>>> {
        self.chunks.iter().map(|chunk| Arc::clone(&chunk.encoded)).collect()
    }

    /// The names whose keys are `start` or greater.
    pub(super) fn names_from(
        &self,
        siblings: Siblings<'_>,
        start: Key,
    ) -> impl Iterator<Item = &[u8]> + use<'_> {
        let at = self.chunk_for(start);
        let mut offset = self.chunks.get(at).map_or(0, |chunk| chunk.offset_of(siblings, start));
        let rest = self.chunks.range(at..);
        rest.flat_map(move |chunk| names(&chunk.encoded[std::mem::take(&mut offset)..]))
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }

    fn push(&mut self, key: Key, name: &[u8]) {
        let count = self.chunks.len();
        if self.chunks.back().is_none_or(Chunk::is_full) {
            let mut capacity = 0;
            if count > 0 {
                self.edit(count - 1, Chunk::shrink);
                capacity = self.chunks[count - 1].encoded.len().min(CHUNK_BYTES);
            }
            let encoded = Arc::new(Vec::with_capacity(capacity));
            self.put_chunk(count, Chunk { start: key, count: 0, encoded });
        }
        self.edit(self.chunks.len() - 1, |chunk| chunk.insert(chunk.encoded.len(), name));
    }

    /// Halves a chunk, unless the first half has only one key.
    fn split(&mut self, siblings: Siblings<'_>, at: usize) {
        let chunk = &self.chunks[at];
        let Some(middle) = names(&chunk.encoded).nth(chunk.count / 2) else { return };
        let start = siblings.key(middle);
        let offset = chunk.offset_of(siblings, start);
        if offset == 0 {
            return;
        }
        let encoded = Arc::new(chunk.encoded[offset..].to_vec());
        let count = names(&encoded).count();
        self.edit(at, |chunk| {
            chunk.encoded = Arc::new(chunk.encoded[..offset].to_vec());
            chunk.count -= count;
        });
        self.put_chunk(at + 1, Chunk { start, count, encoded });
    }

    /// Whether this chunk and the next together fill at most half a chunk.
    fn fit_in_one(&self, at: usize) -> bool {
        let (first, Some(second)) = (&self.chunks[at], self.chunks.get(at + 1)) else {
            return false;
        };
        first.count + second.count <= CHUNK_NAMES / 2
            && first.encoded.len() + second.encoded.len() <= CHUNK_BYTES / 2
    }

    fn merge(&mut self, at: usize) {
        let second = self.take_chunk(at + 1);
        self.edit(at, |first| {
            first.encoded = Arc::new([&first.encoded[..], &second.encoded[..]].concat());
            first.count += second.count;
        });
    }

    fn chunk_for(&self, key: Key) -> usize {
        // Queues and locks delete their oldest child.
        if self.chunks.get(1).is_none_or(|second| key < second.start) {
            return 0;
        }
        self.chunks.partition_point(|chunk| chunk.start <= key).saturating_sub(1)
    }

    fn edit(&mut self, at: usize, edit: impl FnOnce(&mut Chunk)) {
        let chunk = &mut self.chunks[at];
        let before = chunk.encoded.capacity();
        edit(chunk);
        let after = chunk.encoded.capacity();
        if after != before {
            self.memory_bytes = self.memory_bytes + allocated(after) - allocated(before);
        }
    }

    fn put_chunk(&mut self, at: usize, chunk: Chunk) {
        self.memory_bytes += chunk.memory_bytes();
        self.chunks.insert(at, chunk);
        self.chunks[0].start = Key::MIN;
    }

    fn take_chunk(&mut self, at: usize) -> Chunk {
        let chunk = self.chunks.remove(at).expect("the chunk exists");
        self.memory_bytes -= chunk.memory_bytes();
        chunk
    }
}

impl Chunk {
    fn insert(&mut self, offset: usize, name: &[u8]) {
        let encoded = Arc::make_mut(&mut self.encoded);
        encoded.extend_from_slice(&(name.len() as u32).to_be_bytes());
        encoded.extend_from_slice(name);
        encoded[offset..].rotate_right(LENGTH_BYTES + name.len());
        self.count += 1;
    }

    fn remove(&mut self, name: &[u8]) {
        // Siblings mostly differ at their end.
        let is_other = |other: &&[u8]| other.last() != name.last() || *other != name;
        let before = names(&self.encoded).take_while(is_other);
        let offset: usize = before.map(|other| LENGTH_BYTES + other.len()).sum();
        Arc::make_mut(&mut self.encoded).drain(offset..offset + LENGTH_BYTES + name.len());
        self.count -= 1;
        if self.encoded.capacity() > 4 * self.encoded.len().max(256) {
            self.shrink();
        }
    }

    /// The allocator may keep a block that shrinks by less than half, so this copies.
    fn shrink(&mut self) {
        if allocated(self.encoded.capacity()) > allocated(self.encoded.len()) {
            self.encoded = Arc::new(self.encoded.to_vec());
        }
    }

    /// Where the first name with `key` or a greater one begins.
    fn offset_of(&self, siblings: Siblings<'_>, key: Key) -> usize {
        let names: SmallVec<[&[u8]; CHUNK_NAMES]> = names(&self.encoded).collect();
        let smaller = names.partition_point(|name| siblings.key(name) < key);
        names[..smaller].iter().map(|name| LENGTH_BYTES + name.len()).sum()
    }

    fn is_full(&self) -> bool {
        self.count >= CHUNK_NAMES || self.encoded.len() >= CHUNK_BYTES
    }

    fn memory_bytes(&self) -> usize {
        CHUNK_OVERHEAD_BYTES + allocated(self.encoded.capacity())
    }
}

fn names(mut encoded: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let (length, rest) = encoded.split_first_chunk::<LENGTH_BYTES>()?;
        let (name, rest) = rest.split_at(u32::from_be_bytes(*length) as usize);
        encoded = rest;
        Some(name)
    })
}
