//! Keeps the tables of the snapshots that were used last, so that a small question does not read
//! the whole tree again. They have an account of their own, because they outlive their readers.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex};

use crate::history::lock;
use crate::node_access::SnapshotAccess;
use crate::{Account, Budget, Need, OutOfMemory};

#[derive(Debug, Default)]
pub(crate) struct KeptSnapshots {
    room: Arc<Room>,
    /// The least recently used first.
    snapshots: Mutex<VecDeque<Arc<SnapshotAccess>>>,
}

#[derive(Debug, Default)]
struct Room {
    max_bytes: AtomicUsize,
    /// Includes what was evicted and still has a reader.
    used_bytes: AtomicUsize,
}

impl KeptSnapshots {
    pub(crate) fn used_bytes(&self) -> usize {
        self.room.used_bytes.load(Relaxed)
    }

    pub(crate) fn set_max(&self, bytes: usize) {
        self.room.max_bytes.store(bytes, Relaxed);
        self.shrink_to(bytes);
    }

    /// The account for one more snapshot. Half of the room is freed for it, and the other half
    /// stays, because one request may need several.
    pub(crate) fn make_room(&self) -> Account {
        self.shrink_to(self.room.max_bytes.load(Relaxed) / 2);
        Account::new(self.room.clone())
    }

    /// Makes a snapshot the last to be evicted, unless it is in a reader's account.
    pub(crate) fn keep(&self, snapshot: &Arc<SnapshotAccess>) {
        if snapshot.may_be_kept {
            let mut snapshots = lock(&self.snapshots);
            snapshots.retain(|kept| !Arc::ptr_eq(kept, snapshot));
            snapshots.push_back(snapshot.clone());
        }
    }

    fn shrink_to(&self, bytes: usize) {
        while self.used_bytes() > bytes {
            // Freed without the lock, for which the core may wait.
            let evicted = lock(&self.snapshots).pop_front();
            if evicted.is_none() {
                return;
            }
        }
    }
}

impl Budget for Arc<Room> {
    fn take(&self, needed: usize, _: Need) -> Result<(), OutOfMemory> {
        let max = self.max_bytes.load(Relaxed);
        let add = |used: usize| Some(used + needed).filter(|sum| *sum <= max);
        match self.used_bytes.fetch_update(Relaxed, Relaxed, add) {
            Ok(_) => Ok(()),
            Err(used) => Err(OutOfMemory { needed, available: max.saturating_sub(used) }),
        }
    }

    fn release(&self, bytes: usize) {
        self.used_bytes.fetch_sub(bytes, Relaxed);
    }
}
