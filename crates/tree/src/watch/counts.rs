//! Watches by connection and by subtree. As in [`Watches::watch_count`], a persistent watch that is
//! not recursive counts twice: for the data and for the children.

use std::sync::Arc;

use super::{WatcherId, Watches};
use crate::subtree_counts::SubtreeCounts;

impl Watches {
    /// Counts the watches in these distinct subtrees from now on. A change of the list visits every
    /// watched path.
    pub fn count_watches_in(&mut self, subtrees: &[&str]) {
        for table in [&mut self.data, &mut self.child] {
            if table.subtrees.is_for(subtrees) {
                continue;
            }
            let mut counts = SubtreeCounts::new(subtrees);
            if !subtrees.is_empty() {
                table.watched().for_each(|(path, watchers)| counts.add(path, watchers));
            }
            table.subtrees = counts;
        }
    }

    /// The watches at and below `subtree`, if it is counted, else 0.
    pub fn watches_in(&self, subtree: &str) -> usize {
        self.data.subtrees.get(subtree) + self.child.subtrees.get(subtree)
    }

    /// The number of a connection's watches.
    pub fn watches_of(&self, watcher: WatcherId) -> usize {
        self.data.count_of(watcher) + self.child.count_of(watcher)
    }

    /// Watched paths with their number of watches, in no order. Of a table with more than
    /// `paths_max` paths it is a sample, and the numbers are scaled to stand for all.
    pub fn sample(&self, paths_max: usize) -> Vec<(Arc<str>, f64)> {
        let mut sample = Vec::new();
        for table in [&self.data, &self.child] {
            let scale = (table.paths() as f64 / paths_max as f64).max(1.0);
            let paths = table.watched().take(paths_max);
            sample.extend(paths.map(|(path, watchers)| (path.clone(), watchers as f64 * scale)));
        }
        sample
    }
}
