//! Copies the nodes of a snapshot out of the tree in steps, so that nothing is written while the tree
//! is locked.

use std::ops::Range;

use proto::{Data, DataRef, StatPersisted, ZxidDigest};
use tree::{DataTree, SnapshotCursor, SnapshotPlan, node_digest};

/// The walk over one version of the tree.
pub(crate) struct SnapshotWalk {
    plan: SnapshotPlan,
    cursor: SnapshotCursor,
    nodes: Vec<Node>,
    /// The paths of `nodes`, and the data that the tree cannot share, concatenated.
    paths: String,
    copied: Vec<u8>,
    is_complete: bool,
    /// How many nodes were passed on.
    count: usize,
    /// Computed anew from what is passed on: the tree keeps the digest of each node's last change.
    digest: i64,
}

/// A node that was collected and is not written yet.
#[derive(Debug)]
struct Node {
    path_len: usize,
    data: Content,
    acl_key: i64,
    stat: StatPersisted,
}

#[derive(Debug)]
enum Content {
    Copied(Range<usize>),
    Shared(Data),
}

impl SnapshotWalk {
    pub(crate) fn new(plan: &SnapshotPlan) -> Self {
        SnapshotWalk {
            plan: plan.clone(),
            cursor: SnapshotCursor::default(),
            nodes: Vec::new(),
            paths: String::new(),
            copied: Vec::new(),
            is_complete: false,
            count: 0,
            digest: 0,
        }
    }

    /// Takes the next nodes from the tree, about `count`.
    pub(crate) fn collect(&mut self, tree: &DataTree, count: usize) {
        self.is_complete = tree.walk_snapshot(&self.plan, &mut self.cursor, count, &mut |node| {
            self.paths.push_str(node.path);
            let data = match node.data {
                DataRef::Shared(data) => Content::Shared(data.clone()),
                DataRef::Bytes(bytes) => {
                    self.copied.extend_from_slice(bytes);
                    Content::Copied(self.copied.len() - bytes.len()..self.copied.len())
                }
            };
            self.nodes.push(Node {
                path_len: node.path.len(),
                data,
                acl_key: node.acl_key,
                stat: node.stat,
            });
        });
    }

    /// Passes on what was collected; returns whether the walk is complete.
    pub(crate) fn drain<E>(
        &mut self,
        mut write: impl FnMut(&str, Option<&[u8]>, i64, &StatPersisted) -> Result<(), E>,
    ) -> Result<bool, E> {
        let mut paths = &*self.paths;
        for node in self.nodes.drain(..) {
            let (path, rest) = paths.split_at(node.path_len);
            paths = rest;
            let data = match &node.data {
                Content::Copied(range) => Some(&self.copied[range.clone()]),
                Content::Shared(data) => data.bytes(),
            };
            let content = DataRef::Bytes(data.unwrap_or_default());
            self.digest = self.digest.wrapping_add(node_digest(path, content, &node.stat));
            self.count += 1;
            write(path, data, node.acl_key, &node.stat)?;
        }
        self.paths.clear();
        self.copied.clear();
        Ok(self.is_complete)
    }

    /// The digest of the nodes that were passed on.
    pub(crate) fn digest(&self) -> i64 {
        self.digest
    }

    /// Whether nodes are missing, because the tree was replaced meanwhile.
    pub(crate) fn is_cut_short(&self) -> bool {
        self.count < self.plan.nodes
    }

    /// Fails if the nodes do not have the digest of their tree.
    pub(crate) fn check_digest(&self) -> storage::Result<()> {
        let stated = self.plan.digest;
        if stated != ZxidDigest::EMPTY && stated.digest != self.digest {
            return Err(storage::Error::WrongTree { zxid: stated.zxid });
        }
        Ok(())
    }
}
