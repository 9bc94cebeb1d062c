//! The parts of the transactions of a copy or move, and their sizes.

use std::time::Duration;

use client::{Acl, CreateMode, NewNode, Op};
use proto::EphemeralType;

use super::node::Node;
use crate::subtree::path::join;
use crate::subtree::sequence;

/// What an operation has besides its path, data and ACL, in a request and in the log.
const OP_BYTES: usize = 48;
const ACL_ENTRY_BYTES: usize = 12;
/// Created and deleted in the same transaction, so no client can read it.
pub(super) const CHECK_PREFIX: &str = "oxkeeper-move-check-";

pub(super) enum Part<'a> {
    Create(&'a Node),
    /// Advances a sequence counter with this placeholder.
    Advance(String),
    /// Fails with NONODE unless a sequential child gets the expected name.
    CheckCounter {
        prefix: String,
        expected: String,
    },
    Delete(&'a Node),
}

impl<'a> Part<'a> {
    /// Creates the nodes, which are in the order of a walk, and advances their counters.
    ///
    /// A counter is advanced before a child exists that could have the placeholder's name. But the
    /// servers remove an empty container that has a counter, so that one waits for its first child.
    pub fn creating(nodes: &'a [Node]) -> impl Iterator<Item = Self> + Send {
        let is_container = |node: &&Node| node.kind == EphemeralType::Container;
        (0..=nodes.len()).flat_map(move |at| {
            let node = nodes.get(at);
            let own = node.filter(|node| !is_container(node)).map(|node| (node, node.steps));
            let container = at.checked_sub(1).map(|at| &nodes[at]).filter(is_container);
            let earlier = container.map(|container| {
                let has_child = node.is_some_and(|it| it.source_parent() == container.source);
                // After one step an empty container is due for removal, with its counter.
                (container, if has_child { container.steps } else { container.steps.min(1) })
            });
            let advances = earlier
                .into_iter()
                .chain(own)
                .flat_map(|(node, steps)| (0..steps).map(|_| Part::Advance(node.placeholder())));
            node.map(Part::Create).into_iter().chain(advances)
        })
    }

    /// Fails if `parent` has got a child since it had this counter. A version check cannot see
    /// that a child was deleted and created again.
    pub fn check_counter(parent: &str, counter: i32) -> Self {
        let prefix = join(parent, CHECK_PREFIX);
        Part::CheckCounter { expected: format!("{prefix}{counter:010}"), prefix }
    }

    pub fn bytes(&self) -> usize {
        match self {
            Part::Create(node) => {
                let entry =
                    |entry: &Acl| ACL_ENTRY_BYTES + entry.id.scheme().len() + entry.id.text().len();
                let acl: usize = node.acl.entries().iter().map(entry).sum();
                OP_BYTES + node.target.len() + node.data_len() + acl
            }
            Part::Advance(path) | Part::CheckCounter { expected: path, .. } => {
                2 * (OP_BYTES + path.len())
            }
            Part::Delete(node) => OP_BYTES + node.source.len(),
        }
    }

    pub fn ops(&self) -> Vec<Op<'_>> {
        match self {
            Part::Create(Node { target, data, acl, kind, .. }) => {
                let node = match *kind {
                    EphemeralType::Container => NewNode::from(CreateMode::Container),
                    EphemeralType::Ttl(ttl_ms) => NewNode::from(CreateMode::Persistent)
                        .ttl(Duration::from_millis(ttl_ms.unsigned_abs())),
                    EphemeralType::Void | EphemeralType::Session => CreateMode::Persistent.into(),
                };
                let mut node = node.acl(acl.clone());
                if let Some(data) = data.as_deref() {
                    node = node.data(data);
                }
                vec![Op::Create { path: target, node }]
            }
            Part::Advance(path) => sequence::step(path).into(),
            Part::CheckCounter { prefix, expected } => vec![
                Op::Create { path: prefix, node: CreateMode::PersistentSequential.into() },
                Op::Delete { path: expected, version: None },
            ],
            Part::Delete(node) => {
                vec![Op::Delete { path: &node.source, version: Some(node.stat.version) }]
            }
        }
    }
}

/// The size of a move as one transaction, if that is at most `max`.
pub(super) fn move_bytes(nodes: &[Node], max: usize) -> Option<usize> {
    let inner =
        nodes.iter().filter(|node| node.stat.num_children > 0).map(|node| node.source.as_str());
    let parents = inner.chain(nodes.first().map(Node::source_parent));
    let checks = parents.map(|parent| Part::check_counter(parent, 0));
    let changes = Part::creating(nodes).chain(nodes.iter().map(Part::Delete));
    let add = |sum, part: Part<'_>| Some(sum + part.bytes()).filter(|sum| *sum <= max);
    checks.chain(changes).try_fold(OP_BYTES, add)
}

/// The most that deleting a node adds to a transaction.
pub(super) fn deletion_bytes(node: &Node) -> usize {
    Part::Delete(node).bytes() + Part::check_counter(node.source_parent(), 0).bytes()
}
