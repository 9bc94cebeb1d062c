//! A reader-writer lock whose readers mostly write to different cache lines.
//!
//! Of the cache lines that another I/O thread may write to, a read without a watch writes only to
//! one of the eight shards of this lock, once for a connection's turn. A watch also takes the lock
//! of the watches, and a value of 32 KiB or more a reference count.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{LockResult, Mutex};

use crossbeam_utils::CachePadded;
use crossbeam_utils::sync::{ShardedLock, ShardedLockReadGuard, ShardedLockWriteGuard};

/// A writer locks one shard after the other. New readers wait for it meanwhile, or it would wait
/// for another reader at each shard.
pub(crate) struct TreeLock<T> {
    shards: ShardedLock<T>,
    /// Only a hint: the shards alone exclude readers from a write.
    is_writer_waiting: CachePadded<AtomicBool>,
    /// Held by the writer that is locking the shards.
    gate: Mutex<()>,
}

impl<T> TreeLock<T> {
    pub(crate) fn new(value: T) -> Self {
        let (is_writer_waiting, gate) = Default::default();
        TreeLock { shards: ShardedLock::new(value), is_writer_waiting, gate }
    }

    pub(crate) fn read(&self) -> LockResult<ShardedLockReadGuard<'_, T>> {
        if self.is_writer_waiting.load(Relaxed) {
            drop(self.gate.lock());
        }
        self.shards.read()
    }

    pub(crate) fn write(&self) -> LockResult<ShardedLockWriteGuard<'_, T>> {
        let _gate = self.gate.lock();
        self.is_writer_waiting.store(true, Relaxed);
        let guard = self.shards.write();
        self.is_writer_waiting.store(false, Relaxed);
        guard
    }
}
