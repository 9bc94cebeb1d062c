//! What the tree must be, kept from the test's own requests.

use std::collections::BTreeMap;

use proto::{Zxid, path};

/// The data of the nodes from `/m` on.
pub(super) type Tree = BTreeMap<String, Vec<u8>>;

/// A moment between two writes.
#[derive(Debug, Clone)]
pub(super) struct Moment {
    pub zxid: Zxid,
    /// The write after it.
    pub next: Zxid,
    /// By the leader's clock.
    pub time_ms: i64,
    pub tree: Tree,
}

/// What one session deleted.
#[derive(Debug, Clone)]
pub(super) struct Deletion {
    pub first: Zxid,
    pub last: Zxid,
    pub before: Tree,
    pub paths: Vec<String>,
    /// Unset for a `--prune`, whose transactions are only known to lie between the two.
    pub is_exact: bool,
}

#[derive(Debug, Default)]
pub(super) struct Model {
    pub tree: Tree,
    pub moments: Vec<Moment>,
    pub deletions: Vec<Deletion>,
}

pub(super) fn is_within(path: &str, root: &str) -> bool {
    path.strip_prefix(root).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

impl Model {
    /// After `restore --path`, and `None` if the path did not exist then.
    pub fn restored(&self, then: &Tree, root: &str, overwrite: bool, prune: bool) -> Option<Tree> {
        then.get(root)?;
        let mut tree = self.tree.clone();
        tree.retain(|path, _| !prune || !is_within(path, root) || then.contains_key(path));
        for (path, data) in then.iter().filter(|(path, _)| is_within(path, root)) {
            bring_back(&mut tree, then, path);
            if overwrite {
                tree.insert(path.clone(), data.clone());
            }
        }
        Some(tree)
    }

    /// After `undelete` of a deletion.
    pub fn undeleted(&self, deletion: &Deletion, root: &str) -> Tree {
        let mut tree = self.tree.clone();
        for path in deletion.paths.iter().filter(|path| is_within(path, root)) {
            bring_back(&mut tree, &deletion.before, path);
        }
        tree
    }

    /// The deletion that `undelete` has to take by itself: the last one, if it removed `root` with
    /// children. A `--prune` before it may look like its interrupted beginning.
    pub fn obvious_deletion(&self, root: &str) -> Option<&Deletion> {
        let removed = |it: &Deletion| it.paths.iter().filter(|path| is_within(path, root)).count();
        let has_root = |it: &Deletion| it.paths.iter().any(|path| path == root);
        let mut newest_first = self.deletions.iter().rev().filter(|it| removed(it) > 0);
        let last = newest_first.next()?;
        let follows_prune = newest_first.take_while(|it| !has_root(it)).any(|it| !it.is_exact);
        (last.is_exact && removed(last) > 1 && has_root(last) && !follows_prune).then_some(last)
    }
}

/// Adds a node and its ancestors, unless they exist.
fn bring_back(tree: &mut Tree, then: &Tree, path: &str) {
    for path in std::iter::successors(Some(path), |path| path::parent(path)) {
        if let Some(data) = then.get(path) {
            tree.entry(path.to_owned()).or_insert_with(|| data.clone());
        }
    }
}
