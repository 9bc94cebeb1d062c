//! Watches by subtree. As in [`Watches::watch_count`], a persistent watch that is
//! not recursive counts twice: for the data and for the children.

use std::sync::Arc;

use super::Watches;
use super::paths::Entry;
use super::table::Table;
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
                every_nth(table, 1).for_each(|entry| counts.add(&entry.path, entry.watchers.len()));
            }
            table.subtrees = counts;
        }
    }

    /// The watches at and below `subtree`, if it is counted, else 0.
    pub fn watches_in(&self, subtree: &str) -> usize {
        self.data.subtrees.get(subtree) + self.child.subtrees.get(subtree)
    }

    /// Watched paths with their number of watches, in no order. Of a table with room for more
    /// than `paths_max` paths it is a sample, and the numbers are scaled to stand for all.
    pub fn sample(&self, paths_max: usize) -> Vec<(Arc<str>, f64)> {
        let mut sample = Vec::new();
        for table in [&self.data, &self.child] {
            let step = (table.paths().end() as usize).div_ceil(paths_max).max(1);
            let entries: Vec<_> = every_nth(table, step).collect();
            let scale = table.paths().len() as f64 / entries.len() as f64;
            let scaled = |it: &Entry| (it.path.clone(), it.watchers.len() as f64 * scale);
            sample.extend(entries.into_iter().map(scaled));
        }
        sample
    }
}

fn every_nth(table: &Table, step: usize) -> impl Iterator<Item = &Entry> {
    (0..table.paths().end()).step_by(step).filter_map(|id| table.paths().get(id))
}
