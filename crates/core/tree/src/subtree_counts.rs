//! Counts of ephemerals or watches below chosen paths, for the limits of tenants.

use std::collections::BTreeMap;

use proto::{EphemeralType, path};

use crate::data_tree::{DataTree, NodeId};

/// Counts things by the subtrees that contain them. Without subtrees it costs one comparison.
#[derive(Debug, Default)]
pub(crate) struct SubtreeCounts {
    /// The root is the empty path.
    counts: BTreeMap<Box<str>, usize>,
    longest_path: usize,
}

impl SubtreeCounts {
    /// Starts at zero for each of `subtrees`.
    pub(crate) fn new(subtrees: &[&str]) -> Self {
        SubtreeCounts {
            counts: subtrees.iter().map(|subtree| (key(subtree).into(), 0)).collect(),
            longest_path: subtrees.iter().map(|subtree| subtree.len()).max().unwrap_or(0),
        }
    }

    #[inline]
    pub(crate) fn add(&mut self, path: &str, count: usize) {
        if !self.counts.is_empty() {
            self.update(path, |sum| sum + count);
        }
    }

    #[inline]
    pub(crate) fn remove(&mut self, path: &str, count: usize) {
        if !self.counts.is_empty() {
            self.update(path, |sum| sum.saturating_sub(count));
        }
    }

    /// 0 for a subtree that is not counted.
    pub(crate) fn get(&self, subtree: &str) -> usize {
        self.counts.get(key(subtree)).copied().unwrap_or(0)
    }

    /// Whether exactly these distinct subtrees are counted.
    pub(crate) fn is_for(&self, subtrees: &[&str]) -> bool {
        self.counts.len() == subtrees.len()
            && subtrees.iter().all(|subtree| self.counts.contains_key(key(subtree)))
    }

    fn update(&mut self, path: &str, change: impl Fn(usize) -> usize) {
        let subtrees = std::iter::successors(Some(key(path)), |path| path::parent(path));
        for subtree in subtrees.filter(|subtree| subtree.len() <= self.longest_path) {
            if let Some(sum) = self.counts.get_mut(subtree) {
                *sum = change(*sum);
            }
        }
    }
}

fn key(path: &str) -> &str {
    if path == "/" { "" } else { path }
}

impl DataTree {
    /// Counts the ephemerals in these distinct subtrees from now on. A change of the list visits
    /// every ephemeral.
    pub fn count_ephemerals_in(&mut self, subtrees: &[&str]) {
        if self.ephemeral_counts.as_ref().is_some_and(|counts| counts.is_for(subtrees)) {
            return;
        }
        let mut counts = SubtreeCounts::new(subtrees);
        if !subtrees.is_empty() {
            let ids = self.owners.sessions().flat_map(|session| self.owners.ephemerals(session));
            ids.for_each(|id| counts.add(&self.path(NodeId(id)), 1));
        }
        self.ephemeral_counts = Some(counts);
    }

    /// Whether [`DataTree::count_ephemerals_in`] has been called on this tree.
    pub fn counts_ephemerals(&self) -> bool {
        self.ephemeral_counts.is_some()
    }

    /// The ephemerals at and below `subtree`, if it is counted, else 0.
    pub fn ephemerals_in(&self, subtree: &str) -> usize {
        self.ephemeral_counts.as_ref().map_or(0, |counts| counts.get(subtree))
    }

    /// The counts, if a node with this owner belongs in them.
    pub(crate) fn counts_for(&mut self, owner: i64) -> Option<&mut SubtreeCounts> {
        let counts = self.ephemeral_counts.as_mut()?;
        (self.owners.kind(owner) == EphemeralType::Session).then_some(counts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_counts_for_itself_and_its_ancestors() {
        let mut counts = SubtreeCounts::new(&["/", "/a", "/a/b"]);
        ["/", "/a", "/ab", "/a/b/c/d"].into_iter().for_each(|path| counts.add(path, 2));
        counts.remove("/a/b/c/d", 1);
        assert_eq!(["/", "/a", "/a/b", "/ab"].map(|path| counts.get(path)), [7, 3, 1, 0]);
    }
}
