//! Divides the memory for watches among connections.
//!
//! A watcher may hold twice of what is still free. One that leaks so stops at two thirds, and
//! smaller ones can go on adding watches.

use std::cmp::Reverse;

use super::table::watch_bytes;
use super::{WatcherId, Watches};

/// A watcher whose watches use less memory may add one even when the tables are full. That is
/// enough for the locks and elections of an ordinary client.
const WATCHER_MIN_BYTES: usize = 16 << 10;
/// The same, when such watchers have filled the headroom too.
const WATCHER_LAST_BYTES: usize = 1 << 10;
/// A watcher with less than this fraction of the share is not taken for a leak.
const LEAK_DIVISOR: usize = 64;

/// The memory that watches may use, bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WatchMemory {
    /// For new watches.
    pub share: usize,
    /// Beyond the share, for watchers that have few watches or renew those that have fired.
    pub headroom: usize,
    /// For the watches that exist, when the share has shrunk.
    pub max: usize,
}

impl WatchMemory {
    pub(super) const UNLIMITED: Self = Self { share: usize::MAX, headroom: 0, max: usize::MAX };

    /// Above this, watchers that were refused make room for the others.
    pub fn crowded_bytes(self) -> usize {
        self.share - self.share / 8
    }
}

impl Watches {
    /// Sets the limits for [`Watches::admit`] and [`Watches::evict`].
    pub fn set_memory(&mut self, memory: WatchMemory) {
        self.memory = memory;
    }

    /// Whether the watcher may watch all of `paths`. One that is refused while it grows is
    /// remembered.
    pub fn admit<'a>(
        &mut self,
        paths: impl Iterator<Item = &'a str> + Clone,
        watcher: WatcherId,
    ) -> bool {
        let WatchMemory { share, headroom, .. } = self.memory;
        let total = self.memory_bytes();
        let at_most = total + paths.clone().map(watch_bytes).sum::<usize>();
        if at_most + at_most / 2 <= share {
            return true;
        }
        let is_new = |path: &&str| !self.contains(path, proto::WatcherKind::Any, watcher);
        let added: usize = paths.filter(is_new).map(watch_bytes).sum();
        let (own, total) = (self.memory_bytes_of(watcher) + added, total + added);
        let is_renewal =
            own <= self.data.peak_bytes_of(watcher) + self.child.peak_bytes_of(watcher);
        let may_use_headroom = is_renewal || own <= WATCHER_MIN_BYTES;
        let is_admitted = added == 0
            || total + own / 2 <= share
            || (may_use_headroom && total <= share.saturating_add(headroom))
            || own <= WATCHER_LAST_BYTES;
        if !is_admitted && !is_renewal {
            self.refused.insert(watcher);
        }
        is_admitted
    }

    /// The watchers whose connections must be closed now, with their memory, largest first: leaks
    /// when the share is nearly used up, and any above [`WatchMemory::max`]. Each is named once.
    pub fn evict(&mut self) -> Vec<(WatcherId, usize)> {
        self.forget_minor_refusals();
        let leaving: usize = self.evicted.iter().map(|it| self.memory_bytes_of(*it)).sum();
        let mut total = self.memory_bytes().saturating_sub(leaving);
        let mut candidates: Vec<WatcherId> = if total > self.memory.max {
            self.data.watchers().chain(self.child.watchers()).collect()
        } else {
            self.refused.iter().copied().collect()
        };
        candidates.retain(|it| self.memory_bytes_of(*it) > WATCHER_MIN_BYTES);
        candidates.sort_by_cached_key(|it| (Reverse(self.memory_bytes_of(*it)), *it));
        let mut evicted = Vec::new();
        for watcher in candidates {
            let bytes = self.memory_bytes_of(watcher);
            let is_leak = self.refused.contains(&watcher);
            let allowed = if is_leak { self.memory.crowded_bytes() } else { self.memory.max };
            if total > allowed && self.evicted.insert(watcher) {
                total = total.saturating_sub(bytes);
                evicted.push((watcher, bytes));
            }
        }
        evicted
    }

    /// A small watcher, or one beside another of twice its size, has not caused the shortage.
    fn forget_minor_refusals(&mut self) {
        let mut refused = std::mem::take(&mut self.refused);
        refused.retain(|it| {
            !self.evicted.contains(it)
                && self.memory_bytes_of(*it) >= self.memory.share / LEAK_DIVISOR
        });
        if !refused.is_empty() {
            let all = self.data.watchers().chain(self.child.watchers());
            let largest = all.map(|it| self.memory_bytes_of(it)).max().unwrap_or(0);
            refused.retain(|it| self.memory_bytes_of(*it) >= largest / 2);
        }
        self.refused = refused;
    }

    fn memory_bytes_of(&self, watcher: WatcherId) -> usize {
        self.data.memory_bytes_of(watcher) + self.child.memory_bytes_of(watcher)
    }
}
