use std::collections::BTreeSet;
use std::ops::{Index, IndexMut};

use crate::node::{NONE, Node};

const CHUNK_BITS: u32 = 14;
const CHUNK_NODES: usize = 1 << CHUNK_BITS;

/// All nodes, by id. It grows by chunks, so that nothing is ever copied, and frees empty ones.
#[derive(Default)]
pub(crate) struct Arena {
    chunks: Vec<Chunk>,
    /// The chunks with an unused slot. The first is filled first, so that later ones can empty.
    with_room: BTreeSet<u32>,
    /// The memory of the last chunk that became empty, for the next that needs some.
    spare: Vec<Node>,
    /// One bit per slot: whether it holds a node.
    used: BitSet,
    count: usize,
    free_slots: usize,
    slots: u32,
}

struct Chunk {
    nodes: Vec<Node>,
    /// The head of the list of unused slots.
    free: u32,
    count: u32,
}

impl Arena {
    pub(crate) fn insert(&mut self, node: Node) -> u32 {
        let number = self.with_room.first().copied().unwrap_or_else(|| self.add_chunk());
        let chunk = &mut self.chunks[number as usize];
        let mut id = chunk.free;
        if id == NONE {
            if chunk.nodes.is_empty() {
                chunk.nodes = std::mem::take(&mut self.spare);
                chunk.nodes.reserve_exact(CHUNK_NODES);
            }
            id = number << CHUNK_BITS | chunk.nodes.len() as u32;
            chunk.nodes.push(node);
            self.slots = self.slots.max(id + 1);
        } else {
            chunk.free = std::mem::replace(&mut chunk.nodes[id as usize % CHUNK_NODES], node).next;
            self.free_slots -= 1;
        }
        chunk.count += 1;
        if chunk.count as usize == CHUNK_NODES {
            self.with_room.remove(&number);
        }
        self.used.set(id);
        self.count += 1;
        id
    }

    pub(crate) fn remove(&mut self, id: u32) -> Node {
        let chunk = &mut self.chunks[(id >> CHUNK_BITS) as usize];
        let slot = &mut chunk.nodes[id as usize % CHUNK_NODES];
        let node = std::mem::replace(slot, Node::free(chunk.free));
        if chunk.count as usize == CHUNK_NODES {
            self.with_room.insert(id >> CHUNK_BITS);
        }
        chunk.free = id;
        chunk.count -= 1;
        self.free_slots += 1;
        if chunk.count == 0 {
            self.free_slots -= chunk.nodes.len();
            chunk.free = NONE;
            chunk.nodes.clear();
            self.spare = std::mem::take(&mut chunk.nodes);
        }
        self.used.clear(id);
        self.count -= 1;
        node
    }

    fn add_chunk(&mut self) -> u32 {
        let number = self.chunks.len() as u32;
        assert!(number < NONE >> CHUNK_BITS, "the tree holds fewer than 2^32 nodes");
        self.chunks.push(Chunk { nodes: Vec::new(), free: NONE, count: 0 });
        self.with_room.insert(number);
        number
    }

    /// How many nodes there are.
    pub(crate) fn count(&self) -> usize {
        self.count
    }

    /// How many allocated slots have lost their node.
    pub(crate) fn free_slots(&self) -> usize {
        self.free_slots
    }

    /// One more than the largest id that was ever used.
    pub(crate) fn slots(&self) -> u32 {
        self.slots
    }

    /// The children of a node, in the order in which they were linked.
    pub(crate) fn children(&self, parent: u32) -> impl Iterator<Item = u32> {
        let some = |id: u32| (id != NONE).then_some(id);
        std::iter::successors(some(self[parent].first_child()), move |id| some(self[*id].next))
    }

    /// Which slots hold a node.
    pub(crate) fn used(&self) -> &BitSet {
        &self.used
    }
}

impl Index<u32> for Arena {
    type Output = Node;

    #[inline]
    fn index(&self, id: u32) -> &Node {
        &self.chunks[(id >> CHUNK_BITS) as usize].nodes[id as usize % CHUNK_NODES]
    }
}

impl IndexMut<u32> for Arena {
    fn index_mut(&mut self, id: u32) -> &mut Node {
        &mut self.chunks[(id >> CHUNK_BITS) as usize].nodes[id as usize % CHUNK_NODES]
    }
}

/// A set of small numbers, one bit each.
#[derive(Clone, Default)]
pub(crate) struct BitSet(Vec<u64>);

impl BitSet {
    pub(crate) fn set(&mut self, bit: u32) {
        let word = (bit / 64) as usize;
        if word >= self.0.len() {
            self.0.resize(word + 1, 0);
        }
        self.0[word] |= 1 << (bit % 64);
    }

    pub(crate) fn clear(&mut self, bit: u32) {
        if let Some(word) = self.0.get_mut((bit / 64) as usize) {
            *word &= !(1 << (bit % 64));
        }
    }

    pub(crate) fn contains(&self, bit: u32) -> bool {
        self.0.get((bit / 64) as usize).is_some_and(|word| word >> (bit % 64) & 1 == 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slots_are_used_again_and_chunks_are_crossed() {
        let mut arena = Arena::default();
        let ids: Vec<u32> = (0..5000).map(|_| arena.insert(Node::free(NONE))).collect();
        assert_eq!(ids, (0..5000).collect::<Vec<_>>());
        arena.remove(7);
        arena.remove(4999);
        assert!(!arena.used().contains(7));
        assert_eq!(arena.insert(Node::free(NONE)), 4999);
        assert_eq!(arena.insert(Node::free(NONE)), 7);
        assert_eq!(arena.insert(Node::free(NONE)), 5000);
        assert_eq!(arena.count(), 5001);
        assert!(arena.used().contains(7) && !arena.used().contains(5001));
    }

    #[test]
    fn empty_chunks_are_freed_and_filled_again_in_order() {
        let mut arena = Arena::default();
        let (chunk, end) = (CHUNK_NODES as u32, 3 * CHUNK_NODES as u32);
        (0..end).for_each(|id| assert_eq!(arena.insert(Node::free(NONE)), id));
        (chunk - 1..end).for_each(|id| drop(arena.remove(id)));
        assert_eq!(arena.free_slots(), 1);
        assert!(arena.chunks[1..].iter().all(|chunk| chunk.nodes.capacity() == 0));
        (chunk - 1..=end).for_each(|id| assert_eq!(arena.insert(Node::free(NONE)), id));
        assert_eq!((arena.free_slots(), arena.slots()), (0, end + 1));
    }
}
