//! Lists and searches of the watches, for operators.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::paths::PathId;
use super::{WatcherId, Watches};

/// About how many watches one step copies.
const STEP_WATCHES: usize = 4096;

/// A copy of the data watches that is made in steps, so that the tables can be unlocked in between.
/// It has every watch that exists throughout.
#[derive(Debug, Default)]
pub struct WatchListing {
    next: PathId,
    /// Includes those whose watches have all fired.
    watchers: Vec<WatcherId>,
    paths: Vec<(Arc<str>, Vec<WatcherId>)>,
}

/// Finds who watches the paths that begin with a text, in steps as [`WatchListing`] does.
#[derive(Debug)]
pub struct WatcherSearch<'a> {
    prefix: &'a str,
    next: PathId,
    /// The watchers of data and of children so far.
    pub found: BTreeSet<WatcherId>,
}

impl<'a> WatcherSearch<'a> {
    /// A search that has not begun.
    pub fn new(prefix: &'a str) -> Self {
        WatcherSearch { prefix, next: 0, found: BTreeSet::new() }
    }

    /// Looks at some more; false when it is complete.
    pub fn step(&mut self, watches: &Watches) -> bool {
        let tables = [watches.data.paths(), watches.child.paths()];
        let end = tables[0].end().max(tables[1].end());
        let mut seen = 0;
        while self.next < end && seen < STEP_WATCHES {
            let entries = tables.iter().filter(|paths| self.next < paths.end());
            let entries = entries.filter_map(|paths| paths.get(self.next));
            for entry in entries.filter(|entry| entry.path.starts_with(self.prefix)) {
                let watchers = entry.watchers.ids();
                seen += watchers.len();
                self.found.extend(watchers);
            }
            seen += 1;
            self.next += 1;
        }
        self.next < end
    }
}

impl WatchListing {
    /// Copies some more; false when it is complete.
    pub fn step(&mut self, watches: &Watches) -> bool {
        let paths = watches.data.paths();
        if self.next == 0 {
            self.watchers = watches.data.watchers().collect();
        }
        let mut copied = 0;
        while self.next < paths.end() && copied < STEP_WATCHES {
            if let Some(entry) = paths.get(self.next) {
                let watchers = entry.watchers.ids();
                copied += watchers.len();
                self.paths.push((entry.path.clone(), watchers));
            }
            copied += 1;
            self.next += 1;
        }
        self.next < paths.end()
    }

    /// Who watches each path, sorted.
    pub fn by_path(mut self) -> Vec<(Arc<str>, Vec<WatcherId>)> {
        self.paths.sort_by(|(one, _), (other, _)| one.cmp(other));
        // A path that fired and was watched again between two steps may have been copied twice.
        self.paths.dedup_by(|(one, _), (other, _)| one == other);
        self.paths
    }

    /// What each connection watches, sorted.
    pub fn by_watcher(self) -> Vec<(WatcherId, Vec<Arc<str>>)> {
        let mut all: BTreeMap<_, _> = self.watchers.iter().map(|id| (*id, Vec::new())).collect();
        for (path, watchers) in self.by_path() {
            watchers.into_iter().for_each(|id| all.entry(id).or_default().push(path.clone()));
        }
        all.into_iter().collect()
    }
}
