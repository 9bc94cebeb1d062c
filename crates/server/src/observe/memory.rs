//! The server's memory by class, and the shares of `oxkeeper.memoryLimit` that follow from it.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use net::LogRateLimiter;
use tree::{DataTree, Watches};

/// The program, its threads and the requests in flight count as this fraction of the limit, up to
/// [`RESERVED_MAX_BYTES`].
const RESERVED_DIVISOR: usize = 8;
const RESERVED_MAX_BYTES: usize = 64 << 20;
/// However large the tree is, watches and buffers may each use this fraction of the limit. Clients
/// can then still read, wait for locks and delete.
const CLIENT_MIN_DIVISOR: usize = 16;
/// Buffers always have room for a few requests of the largest size.
const BUFFERS_MIN_BYTES: usize = 8 << 20;

/// The memory of one or more connections, bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct ConnectionMemory {
    /// Their state and incomplete requests.
    pub(crate) connections: usize,
    /// Their unsent replies and events.
    pub(crate) unsent: usize,
}

/// Estimates in bytes, each published by the threads that change it.
#[derive(Debug, Default)]
pub(crate) struct MemoryUsage {
    limit: Option<usize>,
    tree: AtomicUsize,
    watches: AtomicUsize,
    connections: AtomicUsize,
    unsent: AtomicUsize,
    /// A refused client tries again at once.
    pub(crate) refusal_log: LogRateLimiter,
}

impl MemoryUsage {
    pub(crate) fn new(limit: Option<usize>) -> Self {
        MemoryUsage { limit, ..MemoryUsage::default() }
    }

    pub(crate) fn limit(&self) -> Option<usize> {
        self.limit
    }

    pub(crate) fn reserved(&self) -> usize {
        self.limit.map_or(0, |limit| (limit / RESERVED_DIVISOR).min(RESERVED_MAX_BYTES))
    }

    pub(crate) fn connections(&self) -> ConnectionMemory {
        let (connections, unsent) = (self.connections.load(Relaxed), self.unsent.load(Relaxed));
        ConnectionMemory { connections, unsent }
    }

    /// Everything that the peer cannot count itself.
    pub(crate) fn outside_peer(&self) -> usize {
        self.reserved() + self.watches.load(Relaxed) + self.buffers()
    }

    pub(crate) fn update_tree(&self, tree: &DataTree) {
        self.tree.store(tree.memory_bytes(), Relaxed);
    }

    /// Also gives the tables their current share.
    pub(crate) fn update_watches(&self, watches: &mut Watches) {
        self.watches.store(watches.memory_bytes(), Relaxed);
        watches.set_memory_max(self.share(self.buffers()));
    }

    /// Replaces what an I/O thread has published before.
    pub(crate) fn update_connections(&self, old: ConnectionMemory, new: ConnectionMemory) {
        self.connections.fetch_add(new.connections.wrapping_sub(old.connections), Relaxed);
        self.unsent.fetch_add(new.unsent.wrapping_sub(old.unsent), Relaxed);
    }

    /// By how much the connections and `more` bytes exceed their share.
    pub(crate) fn buffer_excess(&self, more: usize) -> usize {
        let share = self.share(self.watches.load(Relaxed)).max(BUFFERS_MIN_BYTES);
        (self.buffers() + more).saturating_sub(share)
    }

    fn buffers(&self) -> usize {
        self.connections.load(Relaxed) + self.unsent.load(Relaxed)
    }

    /// What the tree and `others` leave.
    fn share(&self, others: usize) -> usize {
        let Some(limit) = self.limit else { return usize::MAX };
        let used = self.reserved() + self.tree.load(Relaxed) + others;
        limit.saturating_sub(used).max(limit / CLIENT_MIN_DIVISOR)
    }
}
