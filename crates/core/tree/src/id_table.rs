use crate::memory::{allocated, size_class};
use crate::node::NONE;

/// A shard of this capacity or less does not shrink.
const SHRINK_ABOVE: usize = 32;
/// The batches of 1,024 shards take at most 4 MiB.
const BATCH_IDS: usize = 512;

/// A hash table of ids whose keys are stored elsewhere.
///
/// Comparing a key costs a cache miss, so each entry also stores half of its hash, which rejects
/// most other entries and lets a table grow without reading keys. The table is sharded to bound the
/// pause of a resize.
pub(crate) struct IdTable<const SHARDS: usize> {
    shards: Box<[Shard]>,
    memory_bytes: usize,
}

/// Linear probing, at most four fifths full. Unlike the standard table it grows in small steps, and
/// a lookup mostly reads one cache line.
#[derive(Default)]
struct Shard {
    slots: Box<[Entry]>,
    len: usize,
}

#[derive(Clone, Copy)]
struct Entry {
    id: u32,
    half: u32,
}

const EMPTY: Entry = Entry { id: NONE, half: u32::MAX };

impl<const SHARDS: usize> IdTable<SHARDS> {
    pub(crate) fn new() -> Self {
        let shards = (0..SHARDS).map(|_| Shard::default()).collect();
        IdTable { shards, memory_bytes: SHARDS * size_of::<Shard>() }
    }

    /// Adds an id that is not yet here.
    pub(crate) fn insert(&mut self, hash: u64, id: u32) {
        let (shard, half) = Self::split(hash);
        self.reserve(shard, 1).insert(Entry { id, half }, |_| {});
    }

    pub(crate) fn remove(&mut self, hash: u64, id: u32) {
        let (number, half) = Self::split(hash);
        let shard = &mut self.shards[number];
        if let Some(at) = shard.position(half, |other| other == id) {
            shard.remove(at);
        }
        if shard.slots.len() > SHRINK_ABOVE.max(shard.len * 5) {
            let slots = shard.len * 2;
            self.resize(number, slots);
        }
    }

    /// Adds the ids that `batches` holds for one shard, and returns the first that `is_same` as one
    /// already here.
    pub(crate) fn insert_batch(
        &mut self,
        batches: &mut Batches<SHARDS>,
        shard: usize,
        is_same: impl Fn(u32, u32) -> bool,
    ) -> Option<u32> {
        let batch = &mut batches.0[shard];
        let (shard, mut duplicate) = (self.reserve(shard, batch.len()), None);
        std::hint::black_box(
            batch.iter().fold(0, |seen, new| seen ^ shard.slots[shard.home(new.half)].id),
        );
        for new in batch.drain(..) {
            shard.insert(new, |old| {
                duplicate = duplicate.or(is_same(old, new.id).then_some(new.id))
            });
        }
        duplicate
    }

    /// The id with this hash for which `is_it` holds.
    #[inline]
    pub(crate) fn find(&self, hash: u64, is_it: impl Fn(u32) -> bool) -> Option<u32> {
        let (shard, half) = Self::split(hash);
        let shard = &self.shards[shard];
        shard.position(half, is_it).map(|at| shard.slots[at].id)
    }

    /// Loads the slot where the search for this hash begins into the CPU cache.
    #[inline]
    pub(crate) fn touch(&self, hash: u64) -> usize {
        let (shard, half) = Self::split(hash);
        let shard = &self.shards[shard];
        shard.slots.get(shard.home(half)).map_or(0, |entry| entry.id as usize)
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }

    fn reserve(&mut self, shard: usize, more: usize) -> &mut Shard {
        let needed = ((self.shards[shard].len + more) * 5).div_ceil(4);
        if needed > self.shards[shard].slots.len() {
            self.resize(shard, needed);
        }
        &mut self.shards[shard]
    }

    fn resize(&mut self, shard: usize, slots_min: usize) {
        let slots = size_class(slots_min.max(8) * size_of::<Entry>()) / size_of::<Entry>();
        let shard = &mut self.shards[shard];
        let old = std::mem::replace(shard, Shard { slots: vec![EMPTY; slots].into(), len: 0 });
        old.slots.iter().filter(|it| it.id != NONE).for_each(|entry| shard.insert(*entry, |_| {}));
        self.memory_bytes += allocated(size_of_val(&*shard.slots));
        self.memory_bytes -= allocated(size_of_val(&*old.slots));
    }

    #[inline]
    fn split(hash: u64) -> (usize, u32) {
        (hash as usize % SHARDS, (hash >> 32) as u32)
    }
}

impl Shard {
    /// Where the search for a hash begins.
    #[inline]
    fn home(&self, half: u32) -> usize {
        ((u64::from(half) * self.slots.len() as u64) >> 32) as usize
    }

    #[inline]
    fn after(&self, at: usize) -> usize {
        if at + 1 == self.slots.len() { 0 } else { at + 1 }
    }

    #[inline]
    fn position(&self, half: u32, is_it: impl Fn(u32) -> bool) -> Option<usize> {
        let mut at = self.home(half);
        loop {
            let entry = self.slots.get(at).filter(|entry| entry.id != NONE)?;
            if entry.half == half && is_it(entry.id) {
                return Some(at);
            }
            at = self.after(at);
        }
    }

    /// Passes the ids with the same half of the hash to `on_alike`.
    fn insert(&mut self, new: Entry, mut on_alike: impl FnMut(u32)) {
        let mut at = self.home(new.half);
        while self.slots[at].id != NONE {
            if self.slots[at].half == new.half {
                on_alike(self.slots[at].id);
            }
            at = self.after(at);
        }
        self.slots[at] = new;
        self.len += 1;
    }

    /// Moves later entries into the gap, where it would end the search for them.
    fn remove(&mut self, mut gap: usize) {
        let mut at = self.after(gap);
        while self.slots[at].id != NONE {
            // Distances that wrap around the end stay in their order.
            if at.wrapping_sub(self.home(self.slots[at].half)) >= at.wrapping_sub(gap) {
                self.slots[gap] = self.slots[at];
                gap = at;
            }
            at = self.after(at);
        }
        self.slots[gap] = EMPTY;
        self.len -= 1;
    }
}

/// Ids that wait to be inserted, by shard. In a large table each single insertion misses the cache
/// and the TLB; the insertions of a batch share both.
pub(crate) struct Batches<const SHARDS: usize>(Box<[Vec<Entry>]>);

impl<const SHARDS: usize> Batches<SHARDS> {
    pub(crate) fn new() -> Self {
        Batches((0..SHARDS).map(|_| Vec::new()).collect())
    }

    /// Returns whether the batch of the shard is full.
    pub(crate) fn push(&mut self, hash: u64, id: u32) -> bool {
        let (shard, half) = IdTable::<SHARDS>::split(hash);
        self.0[shard].push(Entry { id, half });
        self.0[shard].len() == BATCH_IDS
    }

    pub(crate) fn shard(hash: u64) -> usize {
        IdTable::<SHARDS>::split(hash).0
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::{Config, RngSeed};

    use super::*;

    proptest! {
        #![proptest_config(Config { rng_seed: RngSeed::Fixed(50), ..Config::default() })]

        #[test]
        fn ids_are_found_through_collisions_and_resizes(
            hashes in prop::collection::vec(prop_oneof![any::<u64>(), Just(0), Just(u64::MAX)], 80),
            toggled in prop::collection::vec(0..80_usize, 0..200),
        ) {
            let (mut table, mut present) = (IdTable::<1>::new(), [false; 80]);
            let steps = toggled.into_iter().map(|id| (id, true));
            for (id, may_insert) in steps.chain((0..80).map(|id| (id, false))) {
                present[id] = !present[id] && may_insert;
                if present[id] {
                    table.insert(hashes[id], id as u32);
                } else {
                    table.remove(hashes[id], id as u32);
                }
                let is_found = |id: usize| table.find(hashes[id], |it| it == id as u32).is_some();
                prop_assert_eq!(std::array::from_fn(is_found), present);
            }
            prop_assert!(table.shards[0].slots.len() <= SHRINK_ABOVE);
        }
    }
}
