//! The server's memory by class, and the shares of `oxkeeper.memoryLimit` that follow from it.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};

use history::{Need, OutOfMemory};
use net::LogRateLimiter;
use tree::{DataTree, WatchMemory, Watches};

/// However large the tree is, watches and buffers may each use this fraction of the limit. Clients
/// can then still read, wait for locks and delete.
const CLIENT_MIN_DIVISOR: usize = 16;
/// Buffers always have room for a few requests of the largest size.
const BUFFERS_MIN_BYTES: usize = 8 << 20;
/// Callers of the admin port who are not administrators together get at most this fraction of the
/// limit. It must not take room from clients, so it has to fit into the 30 % above the limit beside
/// the recent transactions, which take an eighth.
const CALLERS_MAX_DIVISOR: usize = 6;
/// Under any limit, one of them can still write a node of the largest default size.
const CALLERS_MIN_BYTES: usize = 12 << 20;

/// Whose requests of the admin port hold memory.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Holder {
    /// All administrators together.
    Administrator,
    /// Another caller, by its address.
    Address(IpAddr),
}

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
    /// What requests of the admin port hold. The sums change only under the lock of `holders`.
    holders: Mutex<HashMap<Holder, usize>>,
    administrators: AtomicUsize,
    other_callers: AtomicUsize,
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
        crate::settings::reserved_memory_bytes(self.limit)
    }

    /// See [`peer::first_change_bytes`].
    pub(crate) fn first_changes(&self, tree: &DataTree) -> usize {
        self.limit.map_or(0, |limit| peer::first_change_bytes(tree, limit))
    }

    pub(crate) fn connections(&self) -> ConnectionMemory {
        let (connections, unsent) = (self.connections.load(Relaxed), self.unsent.load(Relaxed));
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

    /// Also gives the tables their current share.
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
        let margin = self.limit.unwrap_or(0) / CLIENT_MIN_DIVISOR / 2;
        WatchMemory { share: left - left / 4, headroom: left / 4, max: left + margin }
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

    /// Counts memory for a request of the admin port, if it fits into its caller's share.
    pub(crate) fn take_for_request(
        &self,
        holder: &Holder,
        bytes: usize,
        need: Need,
    ) -> Result<(), OutOfMemory> {
        let mut holders = self.holders();
        let (own_max, total_max) = self.request_shares(holder);
        let divisor = if need == Need::Optional { 2 } else { 1 };
        let (own, total) = (holders.get(holder).copied().unwrap_or(0), self.total_of(holder));
        let available = usize::min(
            (own_max / divisor).saturating_sub(own),
            (total_max / divisor).saturating_sub(total.load(Relaxed)),
        );
        if bytes > available {
            return Err(OutOfMemory { needed: bytes, available });
        }
        holders.insert(holder.clone(), own + bytes);
        total.fetch_add(bytes, Relaxed);
        Ok(())
    }

    pub(crate) fn release_for_request(&self, holder: &Holder, bytes: usize) {
        let mut holders = self.holders();
        self.total_of(holder).fetch_sub(bytes, Relaxed);
        if let Some(own) = holders.get_mut(holder) {
            *own -= bytes;
            if *own == 0 {
                holders.remove(holder);
            }
        }
    }

    /// The most for one holder, and for all of its kind.
    fn request_shares(&self, holder: &Holder) -> (usize, usize) {
        let Some(limit) = self.limit else { return (usize::MAX, usize::MAX) };
        let left = self.left();
        let callers_max = left.min(limit / CALLERS_MAX_DIVISOR).max(CALLERS_MIN_BYTES);
        match holder {
            Holder::Administrator => (usize::MAX, callers_max.max(left / 2)),
            Holder::Address(_) => (callers_max / 4 * 3, callers_max),
        }
    }

    fn total_of(&self, holder: &Holder) -> &AtomicUsize {
        match holder {
            Holder::Administrator => &self.administrators,
            Holder::Address(_) => &self.other_callers,
        }
    }

    fn holders(&self) -> MutexGuard<'_, HashMap<Holder, usize>> {
        self.holders.lock().unwrap_or_else(PoisonError::into_inner)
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

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1 << 20;

    /// Takes all that it can, and returns how many MiB that is.
    fn fill(usage: &MemoryUsage, holder: &Holder, need: Need) -> usize {
        (0..).take_while(|_| usage.take_for_request(holder, MIB, need).is_ok()).count()
    }

    #[test]
    fn a_caller_leaves_room_for_others_for_administrators_and_for_writes() {
        let usage = MemoryUsage::new(Some(240 * MIB));
        let [one, other] = [1, 2].map(|host| Holder::Address([192, 0, 2, host].into()));
        assert_eq!(fill(&usage, &one, Need::Optional), 15);
        assert_eq!(fill(&usage, &one, Need::Required), 15);
        assert_eq!(fill(&usage, &other, Need::Required), 10);
        assert_eq!((usage.requests(), usage.outside_peer()), (40 * MIB, usage.reserved()));
        assert_eq!(fill(&usage, &Holder::Administrator, Need::Required), 105);
        assert_eq!(usage.outside_peer(), usage.reserved() + 105 * MIB);
        usage.release_for_request(&one, 30 * MIB);
        assert_eq!(fill(&usage, &other, Need::Required), 20);
        assert!(!usage.holders().contains_key(&one));
    }

    #[test]
    fn a_full_tree_leaves_a_sixteenth() {
        let usage = MemoryUsage::new(Some(320 * MIB));
        usage.tree.store(400 * MIB, Relaxed);
        assert_eq!(fill(&usage, &Holder::Address([192, 0, 2, 1].into()), Need::Required), 15);
        assert_eq!(fill(&usage, &Holder::Administrator, Need::Required), 20);
    }
}
