//! The server's memory by class, and the shares of `oxkeeper.memoryLimit` that follow from it.

mod requests;

use std::collections::HashMap;
use std::sync::Mutex;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use net::LogRateLimiter;
use tree::{DataTree, WatchMemory, Watches};

pub(crate) use self::requests::{Holder, account};

/// However large the tree is, watches and buffers may each use this fraction of the limit. Clients
/// can then still read, wait for locks and delete.
const CLIENT_MIN_DIVISOR: usize = 16;
/// Buffers always have room for a few requests of the largest size.
const BUFFERS_MIN_BYTES: usize = 8 << 20;

/// The memory of one or more connections, bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct ConnectionMemory {
    /// The connections' state and incomplete requests.
    pub(crate) connections: usize,
    /// The connections' unsent replies and events.
    pub(crate) unsent: usize,
}

/// Estimates in bytes, each published by the threads that change it.
#[derive(Debug, Default)]
pub(crate) struct MemoryUsage {
    /// 0 for none.
    limit: AtomicUsize,
    tree: AtomicUsize,
    watches: AtomicUsize,
    connections: AtomicUsize,
    unsent: AtomicUsize,
    /// The unsent watch events that connections share.
    events: AtomicUsize,
    /// What requests of the admin port hold. The sums change only under the lock of `holders`.
    holders: Mutex<HashMap<Holder, usize>>,
    administrators: AtomicUsize,
    other_callers: AtomicUsize,
    /// Limits the log lines about refused sessions, because a refused client tries again at once.
    pub(crate) refusal_log: LogRateLimiter,
}

impl MemoryUsage {
    pub(crate) fn new(limit: Option<usize>) -> Self {
        MemoryUsage { limit: AtomicUsize::new(limit.unwrap_or(0)), ..MemoryUsage::default() }
    }

    pub(crate) fn limit(&self) -> Option<usize> {
        Some(self.limit.load(Relaxed)).filter(|limit| *limit > 0)
    }

    pub(crate) fn set_limit(&self, limit: Option<usize>) {
        self.limit.store(limit.unwrap_or(0), Relaxed);
    }

    pub(crate) fn reserved(&self) -> usize {
        crate::settings::reserved_memory_bytes(self.limit())
    }

    /// See [`peer::first_change_bytes`].
    pub(crate) fn first_changes(&self, tree: &DataTree) -> usize {
        self.limit().map_or(0, |limit| peer::first_change_bytes(tree, limit))
    }

    pub(crate) fn connections(&self) -> ConnectionMemory {
        let connections = self.connections.load(Relaxed);
        let unsent = self.unsent.load(Relaxed);
        ConnectionMemory { connections, unsent }
    }

    /// What the requests of the admin port hold.
    pub(crate) fn requests(&self) -> usize {
        self.administrators.load(Relaxed) + self.other_callers.load(Relaxed)
    }

    /// What the tree and the clients leave, and at least a sixteenth of the limit.
    pub(crate) fn left(&self) -> usize {
        self.share(self.watches.load(Relaxed) + self.buffers())
    }

    /// Everything that takes room from writes and that the peer cannot count itself.
    pub(crate) fn outside_peer(&self) -> usize {
        let clients = self.watches.load(Relaxed) + self.buffers();
        self.reserved() + clients + self.administrators.load(Relaxed)
    }

    pub(crate) fn update_tree(&self, tree: &DataTree) {
        self.tree.store(tree.memory_bytes() + self.first_changes(tree), Relaxed);
    }

    /// Publishes the memory of the watches, and gives their tables the current share.
    pub(crate) fn update_watches(&self, watches: &mut Watches) {
        self.watches.store(watches.memory_bytes(), Relaxed);
        watches.set_memory(self.watch_memory());
    }

    /// Whether [`Watches::evict`] may have something to do.
    pub(crate) fn are_watches_crowded(&self) -> bool {
        self.watches.load(Relaxed) > self.watch_memory().crowded_bytes()
    }

    /// Large sets of watches leave a quarter of the free memory to writes.
    fn watch_memory(&self) -> WatchMemory {
        let left = self.share(self.buffers());
        let margin = self.limit().unwrap_or(0) / CLIENT_MIN_DIVISOR / 2;
        WatchMemory { share: left - left / 4, headroom: left / 4, max: left + margin }
    }

    pub(crate) fn update_events(&self, bytes: usize) {
        self.events.store(bytes, Relaxed);
    }

    /// At most this much is held by the watch events that connections share.
    pub(crate) fn events(&self) -> usize {
        self.events.load(Relaxed)
    }

    /// Whether unsent output holds more than half of the free memory. The rest is left to writes.
    pub(crate) fn is_output_above_share(&self) -> bool {
        let free = self.share(self.watches.load(Relaxed) + self.connections.load(Relaxed));
        self.events() + self.unsent.load(Relaxed) > free / 2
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
        let Some(limit) = self.limit() else { return usize::MAX };
        let used = self.reserved() + self.tree.load(Relaxed) + others;
        limit.saturating_sub(used).max(limit / CLIENT_MIN_DIVISOR)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unsent_output_has_half_of_the_free_memory_and_no_bound_without_a_limit() {
        for (limit, events_mib, is_above) in
            [(Some(1064 << 20), 390, false), (Some(1064 << 20), 410, true), (None, 2000, false)]
        {
            let usage = MemoryUsage::new(limit);
            let copied = ConnectionMemory { connections: 0, unsent: 100 << 20 };
            usage.update_connections(ConnectionMemory::default(), copied);
            usage.update_events(events_mib << 20);
            assert_eq!(usage.is_output_above_share(), is_above, "{limit:?} {events_mib}");
        }
    }
}
