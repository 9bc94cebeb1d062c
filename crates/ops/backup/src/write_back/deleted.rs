//! Collects the nodes of a deletion, each as it was when it was deleted.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use ops::subtree::path::{is_within, parent};
use proto::{Txn, Zxid};
use tree::DataTree;

use super::{NODE_BYTES, Node, Subtree, granted_paths, is_ephemeral};
use crate::deletion::Deletion;
use crate::error::Result;
use crate::replay::State;
use crate::source::{Source, decode};

pub(crate) struct Deleted {
    /// `None` if only ephemerals were deleted.
    pub subtree: Option<Subtree>,
    /// Whether the first transaction removed all persistent children of the path.
    pub has_emptied: bool,
}

#[derive(Default)]
struct Collector {
    nodes: BTreeMap<String, Node>,
    ephemerals: usize,
    bytes: usize,
}

/// `state` is the one just before the deletion.
pub(crate) fn collect(
    source: &dyn Source,
    mut state: State,
    deletion: &Deletion,
    root: &str,
) -> Result<Deleted> {
    let mut collector = Collector::default();
    let mut has_emptied = false;
    let granted = granted_paths(&state, root);
    let mut tree_bytes = 0;
    source.scan(deletion.before, &mut |header, txn| {
        let record = decode(source, header, txn)?;
        let is_own = deletion.sessions.contains(&header.client_id);
        for part in parts(&record.txn).iter().filter(|_| is_own) {
            if let Txn::Delete { path } | Txn::DeleteContainer { path } = part
                && is_within(path, root)
                && !is_within(path, "/zookeeper")
            {
                collector.add(&state.tree, path);
            }
        }
        if header.zxid == deletion.first {
            has_emptied = collector.has_all_children(&state.tree, root);
        }
        // The collected nodes keep the data that the tree releases.
        tree_bytes = state.tree.memory_bytes().max(tree_bytes);
        source.check_tree_size(tree_bytes)?;
        source.hold(tree_bytes + collector.bytes)?;
        state.apply(source, record);
        let is_done = header.zxid >= deletion.last;
        Ok(if is_done { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    })?;
    Ok(Deleted { subtree: collector.into_subtree(root, granted), has_emptied })
}

impl Subtree {
    /// Whether one of the nodes of a deletion was deleted again between two later positions. They
    /// have to be sorted, as [`collect`] leaves them.
    pub(crate) fn is_deleted_again(
        &self,
        source: &dyn Source,
        after: Zxid,
        until: Zxid,
    ) -> Result<bool> {
        let has = |path: &str| {
            let found = self.nodes.binary_search_by(|node| node.path.as_str().cmp(path));
            found.is_ok_and(|index| !self.nodes[index].is_only_parent)
        };
        let mut is_found = false;
        if after < until {
            source.scan(after, &mut |header, txn| {
                let record = decode(source, header, txn)?;
                let mut parts = parts(&record.txn).iter();
                is_found = parts.any(|part| matches!(part, Txn::Delete { path } if has(path)));
                let is_done = is_found || header.zxid >= until;
                Ok(if is_done { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
            })?;
        }
        Ok(is_found)
    }
}

fn parts(txn: &Txn) -> &[Txn] {
    match txn {
        Txn::Multi(parts) => parts,
        single => std::slice::from_ref(single),
    }
}

impl Collector {
    fn add(&mut self, tree: &DataTree, deleted: &str) {
        let Some(id) = tree.find(deleted) else { return };
        if is_ephemeral(tree, id) {
            self.ephemerals += 1;
            return;
        }
        // A node that was created again during the deletion comes back as it was at first.
        if self.nodes.get(deleted).is_none_or(|known| known.is_only_parent) {
            self.insert(Node::of(tree, id, deleted));
        }
        let mut child = deleted;
        while let Some(parent) = parent(child).filter(|path| !self.nodes.contains_key(*path)) {
            let Some(id) = tree.find(parent) else { return };
            self.insert(Node { is_only_parent: true, ..Node::of(tree, id, parent) });
            child = parent;
        }
    }

    fn insert(&mut self, node: Node) {
        self.bytes += 2 * (NODE_BYTES + node.path.len());
        self.nodes.insert(node.path.clone(), node);
    }

    fn has_all_children(&self, tree: &DataTree, root: &str) -> bool {
        let is_gone = |child| {
            let path = super::join(root, tree.node(child).name());
            is_ephemeral(tree, child)
                || path == "/zookeeper"
                || self.nodes.get(&path).is_some_and(|node| !node.is_only_parent)
        };
        tree.find(root).is_some_and(|id| tree.child_ids(id).all(is_gone))
    }

    fn into_subtree(self, root: &str, granted: Vec<String>) -> Option<Subtree> {
        // Sorted by path, a parent precedes its children.
        let mut nodes: Vec<Node> = self.nodes.into_values().collect();
        nodes.retain(|node| node.path != "/" || root == "/");
        let index_of = |nodes: &[Node], path: &str| {
            nodes.binary_search_by(|node| node.path.as_str().cmp(path)).ok()
        };
        for index in 0..nodes.len() {
            if let Some(parent) = parent(&nodes[index].path).and_then(|path| index_of(&nodes, path))
            {
                nodes[parent].children.push(index);
            }
        }
        let top = index_of(&nodes, root)?;
        nodes[..top].iter_mut().for_each(|ancestor| ancestor.counter = 0);
        Some(Subtree { nodes, top, ephemerals: self.ephemerals, granted, is_own: true })
    }
}
