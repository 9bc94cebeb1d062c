//! The nodes of a copy or move.

use client::{AclList, Stat};
use proto::EphemeralType;

use crate::subtree::path::{join, parent};
use crate::subtree::sequence::PLACEHOLDER;

pub struct Node {
    pub source: String,
    pub target: String,
    pub data: Option<Vec<u8>>,
    pub acl: AclList,
    pub stat: Stat,
    pub kind: EphemeralType,
    /// What the sequence counter of the target lacks when its children have been created.
    /// [`Nodes::push`] sets it.
    pub steps: usize,
}

/// Collects the nodes in the order of a walk.
#[derive(Default)]
pub struct Nodes {
    pub list: Vec<Node>,
    /// The positions of the last node and of its ancestors.
    ancestors: Vec<usize>,
}

impl Nodes {
    pub fn push(&mut self, node: Node) {
        let list = &mut self.list;
        while self.ancestors.pop_if(|at| list[*at].source != node.source_parent()).is_some() {}
        if let Some(&at) = self.ancestors.last() {
            list[at].steps = list[at].steps.saturating_sub(1);
        }
        self.ancestors.push(list.len());
        list.push(Node { steps: node.stat.sequence_counter().unsigned_abs() as usize, ..node });
    }
}

impl Node {
    pub fn source_parent(&self) -> &str {
        parent(&self.source).unwrap_or("/")
    }

    pub(super) fn placeholder(&self) -> String {
        join(&self.target, PLACEHOLDER)
    }

    pub fn data_len(&self) -> usize {
        self.data.as_ref().map_or(0, Vec::len)
    }
}
