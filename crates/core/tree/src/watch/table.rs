use std::sync::Arc;

use foldhash::quality::FixedState;
use hashbrown::HashMap;
use slab::Slab;
use smallvec::SmallVec;

use super::paths::{Entry, PathId, Paths};
use super::watchers::{Modes, Watch};
use super::{Recipients, WatcherId};
use crate::subtree_counts::SubtreeCounts;

/// Estimates of resident memory: a path besides its text, the map of a path with several watchers,
/// and a watch.
const PATH_BYTES: usize = 112;
const MANY_BYTES: usize = 256;
const WATCH_BYTES: usize = 56;

/// The watches, indexed by path and by watcher (`WatchManager`).
pub(super) struct Table {
    paths: Paths,
    /// A watcher whose watches all fired stays until it is closed; `wchs` counts it, as in Java.
    watchers: HashMap<WatcherId, Watched, FixedState>,
    len: usize,
    /// The memory of the paths.
    path_bytes: usize,
    /// Changes wherever `len` does.
    pub(super) subtrees: SubtreeCounts,
    recursive: usize,
    /// No longer path has a recursive watch.
    recursive_path_max: usize,
    /// The last set that fired. When the same connections watch many nodes, all events share it.
    last_fired: Option<Arc<[WatcherId]>>,
}

/// What one watcher watches.
#[derive(Default)]
struct Watched {
    paths: Slab<PathId>,
    /// The memory of its watches if it shared no path with others.
    bytes: usize,
    /// The most that this has been.
    peak_bytes: usize,
    /// Where [`Table::remove_watcher`] continues.
    next_slot: usize,
}

impl Watched {
    fn remove(&mut self, slot: u32, path: &str) {
        self.paths.remove(slot as usize);
        self.bytes -= watch_bytes(path);
    }
}

impl Table {
    pub(super) fn new(state: FixedState) -> Self {
        Table {
            paths: Paths::new(state.clone()),
            watchers: HashMap::with_hasher(state),
            len: 0,
            path_bytes: 0,
            subtrees: SubtreeCounts::default(),
            recursive: 0,
            recursive_path_max: 0,
            last_fired: None,
        }
    }

    pub(super) fn add(&mut self, path: &str, watcher: WatcherId, modes: Modes) {
        let id = self.paths.find(path).unwrap_or_else(|| self.paths.insert(path));
        let entry = &mut self.paths[id];
        let old = entry.watchers.get(watcher);
        if modes.has(Modes::RECURSIVE) && !old.is_some_and(|old| old.modes.has(Modes::RECURSIVE)) {
            self.recursive += 1;
            self.recursive_path_max = self.recursive_path_max.max(path.len());
        }
        let watch = match old {
            Some(old) if old.modes.with(modes) == old.modes => return,
            Some(old) => Watch { modes: old.modes.with(modes), ..old },
            None => {
                self.len += 1;
                self.subtrees.add(path, 1);
                let watched = self.watchers.entry(watcher).or_default();
                watched.bytes += watch_bytes(path);
                watched.peak_bytes = watched.peak_bytes.max(watched.bytes);
                Watch { modes, slot: watched.paths.insert(id) as u32 }
            }
        };
        let bytes = entry_bytes(entry);
        entry.watchers.insert(watcher, watch);
        self.changed(id, bytes);
    }

    /// Whether the watcher has a watch of one of these modes.
    pub(super) fn contains(&self, path: &str, watcher: WatcherId, modes: Modes) -> bool {
        let watch = self.paths.find(path).and_then(|id| self.paths[id].watchers.get(watcher));
        watch.is_some_and(|watch| watch.modes.has(modes))
    }

    /// Removes the watch in these modes; false if there was none.
    pub(super) fn remove(&mut self, path: &str, watcher: WatcherId, modes: Modes) -> bool {
        self.paths.find(path).is_some_and(|id| self.remove_from(id, watcher, modes))
    }

    fn remove_from(&mut self, id: PathId, watcher: WatcherId, modes: Modes) -> bool {
        let entry = &mut self.paths[id];
        let Some(old) = entry.watchers.get(watcher).filter(|old| old.modes.has(modes)) else {
            return false;
        };
        if old.modes.has(Modes::RECURSIVE) && modes.has(Modes::RECURSIVE) {
            self.recursive -= 1;
            if self.recursive == 0 {
                self.recursive_path_max = 0;
            }
        }
        let left = old.modes.without(modes);
        if !left.is_empty() {
            entry.watchers.insert(watcher, Watch { modes: left, ..old });
            return true;
        }
        let bytes = entry_bytes(entry);
        entry.watchers.remove(watcher);
        self.len -= 1;
        self.subtrees.remove(&entry.path, 1);
        if let Some(watched) = self.watchers.get_mut(&watcher) {
            watched.remove(old.slot, &entry.path);
            if watched.paths.is_empty() {
                self.watchers.remove(&watcher);
            }
        }
        self.changed(id, bytes);
        true
    }

    /// Removes up to `count_max` of a watcher's watches; true if none is left.
    pub(super) fn remove_watcher(&mut self, watcher: WatcherId, count_max: usize) -> bool {
        for _ in 0..count_max {
            let Some(watched) = self.watchers.get_mut(&watcher) else { break };
            if watched.paths.is_empty() {
                self.watchers.remove(&watcher);
                break;
            }
            // It wraps around, because a request in flight may have filled an earlier slot.
            let slot = watched.next_slot;
            watched.next_slot = (slot + 1) % watched.paths.capacity();
            if let Some(&id) = watched.paths.get(slot) {
                self.remove_from(id, watcher, Modes::ALL);
            }
        }
        !self.watchers.contains_key(&watcher)
    }

    /// Adds the watchers that a change of `path` triggers, and ends the watches that fire once.
    /// Returns the path as it is stored, if it is.
    pub(super) fn trigger(
        &mut self,
        path: &str,
        recipients: &mut SmallVec<[Recipients; 1]>,
    ) -> Option<Arc<str>> {
        if self.recursive > 0 {
            self.collect_recursive(path, recipients);
        }
        let id = self.paths.find(path)?;
        let entry = &mut self.paths[id];
        let (stored, bytes) = (entry.path.clone(), entry_bytes(entry));
        let mut fired = entry.watchers.fire(|watcher, watch| {
            self.len -= 1;
            self.subtrees.remove(path, 1);
            if let Some(watched) = self.watchers.get_mut(&watcher) {
                watched.remove(watch.slot, path);
            }
        });
        self.changed(id, bytes);
        if let Some(Recipients::Many(watchers)) = &mut fired {
            match &self.last_fired {
                Some(last) if Arc::ptr_eq(last, watchers) => {}
                Some(last) if last == watchers => *watchers = last.clone(),
                _ => self.last_fired = Some(watchers.clone()),
            }
        }
        recipients.extend(fired);
        Some(stored)
    }

    /// Collects the recursive watchers of the path's ancestors.
    fn collect_recursive(&mut self, mut path: &str, recipients: &mut SmallVec<[Recipients; 1]>) {
        while path != "/" {
            path = match proto::path::parent(path) {
                Some("") => "/",
                Some(parent) => parent,
                None => return,
            };
            if path.len() <= self.recursive_path_max
                && let Some(id) = self.paths.find(path)
            {
                recipients.extend(self.paths[id].watchers.recursive());
            }
        }
    }

    /// Accounts for an entry that used `old_bytes`, and drops it if nobody watches it any more.
    fn changed(&mut self, id: PathId, old_bytes: usize) {
        let entry = &self.paths[id];
        self.path_bytes = self.path_bytes + entry_bytes(entry) - old_bytes;
        if entry.watchers.is_empty() {
            self.paths.remove(id);
        }
    }

    /// Watches, one per path and watcher.
    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn len_of(&self, watcher: WatcherId) -> usize {
        self.watchers.get(&watcher).map_or(0, |watched| watched.paths.len())
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.path_bytes + self.len * WATCH_BYTES
    }

    pub(super) fn memory_bytes_of(&self, watcher: WatcherId) -> usize {
        self.watchers.get(&watcher).map_or(0, |watched| watched.bytes)
    }

    pub(super) fn peak_bytes_of(&self, watcher: WatcherId) -> usize {
        self.watchers.get(&watcher).map_or(0, |watched| watched.peak_bytes)
    }

    pub(super) fn paths(&self) -> &Paths {
        &self.paths
    }

    pub(super) fn watchers(&self) -> impl Iterator<Item = WatcherId> {
        self.watchers.keys().copied()
    }

    pub(super) fn connections(&self) -> usize {
        self.watchers.len()
    }
}

fn entry_bytes(entry: &Entry) -> usize {
    if entry.watchers.is_empty() {
        0
    } else {
        path_bytes(&entry.path) + usize::from(entry.watchers.is_many()) * MANY_BYTES
    }
}

/// The memory of a watch whose path nobody else watches.
pub(super) fn watch_bytes(path: &str) -> usize {
    path_bytes(path) + WATCH_BYTES
}

/// The allocator rounds sizes up, by an eighth on average.
fn path_bytes(path: &str) -> usize {
    PATH_BYTES + path.len() + path.len() / 8
}
