use hashbrown::HashTable;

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
    shards: Box<[HashTable<Entry>]>,
    memory_bytes: usize,
}

#[derive(Clone, Copy)]
struct Entry {
    id: u32,
    half: u32,
}

impl<const SHARDS: usize> IdTable<SHARDS> {
    pub(crate) fn new() -> Self {
        let shards = (0..SHARDS).map(|_| HashTable::new()).collect();
        IdTable { shards, memory_bytes: SHARDS * size_of::<HashTable<Entry>>() }
    }

    /// Adds an id that is not yet here.
    pub(crate) fn insert(&mut self, hash: u64, id: u32) {
        let (shard, half) = Self::split(hash);
        if self.shards[shard].len() == self.shards[shard].capacity() {
            self.resize(shard, |table| table.reserve(1, rehash));
        }
        self.shards[shard].insert_unique(in_table(half), Entry { id, half }, rehash);
    }

    pub(crate) fn remove(&mut self, hash: u64, id: u32) {
        let (shard, half) = Self::split(hash);
        let table = &mut self.shards[shard];
        if let Ok(entry) = table.find_entry(in_table(half), |entry| entry.id == id) {
            entry.remove();
        }
        if table.num_buckets() > SHRINK_ABOVE.max(table.len() * 6) {
            self.resize(shard, |table| table.shrink_to(table.len() * 2, rehash));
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
        let mut duplicate = None;
        self.resize(shard, |table| {
            table.reserve(batch.len(), rehash);
            for new in batch.drain(..) {
                let is_equal = |old: &Entry| old.half == new.half && is_same(old.id, new.id);
                if table.find(rehash(&new), is_equal).is_some() {
                    duplicate = duplicate.or(Some(new.id));
                }
                table.insert_unique(rehash(&new), new, rehash);
            }
        });
        duplicate
    }

    /// The id with this hash for which `is_it` holds.
    pub(crate) fn find(&self, hash: u64, is_it: impl Fn(u32) -> bool) -> Option<u32> {
        let (shard, half) = Self::split(hash);
        let found =
            self.shards[shard].find(in_table(half), |entry| entry.half == half && is_it(entry.id));
        found.map(|entry| entry.id)
    }

    /// The id in the first bucket for this hash, near which an insertion would write.
    pub(crate) fn bucket(&self, hash: u64) -> Option<&u32> {
        let (shard, half) = Self::split(hash);
        let table = &self.shards[shard];
        table.get_bucket(half as usize & (table.num_buckets() - 1)).map(|entry| &entry.id)
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }

    fn resize(&mut self, shard: usize, resize: impl FnOnce(&mut HashTable<Entry>)) {
        let table = &mut self.shards[shard];
        self.memory_bytes -= table.allocation_size();
        resize(table);
        self.memory_bytes += table.allocation_size();
    }

    fn split(hash: u64) -> (usize, u32) {
        (hash as usize % SHARDS, (hash >> 32) as u32)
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

fn rehash(entry: &Entry) -> u64 {
    in_table(entry.half)
}

/// The table uses the lowest and the highest bits of a hash, so both come from the half.
fn in_table(half: u32) -> u64 {
    u64::from(half) << 32 | u64::from(half)
}
