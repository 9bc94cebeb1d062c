//! What the loader shares with the cache's user.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use super::{CachedNode, Change, Tree};
use crate::Error;

/// Nodes by their paths; `None` for one that does not exist.
pub(super) type Nodes = BTreeMap<String, Option<CachedNode>>;

#[derive(Debug, Default)]
pub(super) struct Published {
    /// `None` until it is loaded.
    pub(super) tree: Option<Arc<Tree>>,
    pub(super) error: Option<Error>,
    /// What the nodes that have changed since were when changes were last taken; `None` before the
    /// first time.
    reported: Mutex<Option<Nodes>>,
}

impl Published {
    /// Puts the nodes into the tree, and returns whether that makes a new snapshot.
    pub(super) fn update(&mut self, nodes: Nodes) -> bool {
        let mut is_new = self.tree.is_none();
        let tree = self.tree.get_or_insert_default();
        let reported = self.reported.get_mut().unwrap_or_else(PoisonError::into_inner);
        for (path, node) in nodes {
            if tree.get(&path) == node.as_ref() {
                continue;
            }
            is_new = true;
            if let Some(reported) = reported {
                let old = reported.entry(path.clone()).or_insert_with(|| tree.get(&path).cloned());
                // Nodes that come and go would otherwise pile up while nobody takes the changes.
                if old.is_none() && node.is_none() {
                    reported.remove(&path);
                }
            }
            match node {
                Some(node) => Arc::make_mut(tree).insert(path, node),
                None => Arc::make_mut(tree).remove(&path),
            };
        }
        is_new
    }

    /// The changes since the last call, in the order of [`super::TreeCache::changes`].
    pub(super) fn take_changes(&self) -> Vec<Change> {
        let Some(tree) = &self.tree else { return Vec::new() };
        let reported =
            self.reported.lock().unwrap_or_else(PoisonError::into_inner).replace(Nodes::new());
        let reported =
            reported.unwrap_or_else(|| tree.keys().map(|path| (path.clone(), None)).collect());
        let (mut deleted, mut others) = (Vec::new(), Vec::new());
        for (path, old) in reported {
            match (old, tree.get(&path).cloned()) {
                (Some(old), Some(node)) if old.stat.mzxid == node.stat.mzxid => {}
                (Some(old), Some(node)) if old.stat.czxid == node.stat.czxid => {
                    others.push(Change::Updated { path, old, node });
                }
                (old, node) => {
                    deleted.extend(old.map(|old| Change::Deleted { path: path.clone(), old }));
                    others.extend(node.map(|node| Change::Created { path, node }));
                }
            }
        }
        deleted.into_iter().rev().chain(others).collect()
    }
}
