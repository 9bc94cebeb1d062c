//! The parts of the transactions of a copy or move, and their sizes.

use std::time::Duration;

use client::{Acl, Client, CreateMode, Error, NewNode, Op};
use proto::{EphemeralType, guard};

use super::Action;
use super::node::Node;
use crate::subtree::path::join;
use crate::subtree::{guards, sequence};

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
    /// Fails with BADVERSION if the node has changed, and with NOAUTH if it may not be deleted.
    CheckPermission(&'a Node),
    Delete(&'a Node, Checks),
}

/// How the transactions of a move notice that a node has changed since it was read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Checks {
    /// By a guard for each node.
    Guards,
    /// By versions and the counters of the parents, which do not show a new ACL.
    Counters,
}

impl Checks {
    /// The best that the leader knows; `None` for a copy, which needs none.
    pub async fn offered(client: &Client, action: Action) -> Result<Option<Self>, Error> {
        Ok(match action {
            Action::Copy => None,
            Action::Move if guards::are_guards_known(client).await? => Some(Checks::Guards),
            Action::Move => Some(Checks::Counters),
        })
    }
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
            Part::CheckPermission(node) | Part::Delete(node, _) => OP_BYTES + node.source.len(),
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
            Part::CheckPermission(node) => {
                vec![Op::Check { path: &node.source, version: Some(guard::of_whole(&node.stat)) }]
            }
            Part::Delete(node, checks) => {
                let version = match checks {
                    Checks::Guards => guard::of_whole(&node.stat),
                    Checks::Counters => node.stat.version,
                };
                vec![Op::Delete { path: &node.source, version: Some(version) }]
            }
        }
    }
}

/// The size of a move as one transaction, if that is at most `max`.
pub(super) fn move_bytes(nodes: &[Node], checks: Checks, max: usize) -> Option<usize> {
    let add = |sum, part: Part<'_>| Some(sum + part.bytes()).filter(|sum| *sum <= max);
    let with_checks = match checks {
        Checks::Guards => Some(OP_BYTES),
        Checks::Counters => {
            let inner = nodes.iter().filter(|node| node.stat.num_children > 0);
            let inner = inner.map(|node| node.source.as_str());
            let parents = inner.chain(nodes.first().map(Node::source_parent));
            parents.map(|parent| Part::check_counter(parent, 0)).try_fold(OP_BYTES, add)
        }
    };
    let deletes = nodes.iter().map(|node| Part::Delete(node, checks));
    Part::creating(nodes).chain(deletes).try_fold(with_checks?, add)
}

/// The most that deleting a node adds to a transaction.
pub(super) fn deletion_bytes(node: &Node, checks: Checks) -> usize {
    let check_bytes = match checks {
        Checks::Guards => 0,
        Checks::Counters => Part::check_counter(node.source_parent(), 0).bytes(),
    };
    Part::Delete(node, checks).bytes() + check_bytes
}
