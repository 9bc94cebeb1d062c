//! Finds the parents of ephemerals for a caller, without a walk through the tree.
//!
//! Invariant: the result depends only on nodes that the caller could reach by listing children.

use std::collections::{BTreeSet, HashSet};
use std::iter::successors;
use std::time::{Duration, Instant};

use proto::{EphemeralType, Zxid, path};
use tokio::task::yield_now;
use tree::{DataTree, EphemeralCursor, NodeId, NodeRef};

use super::access::Access;

/// The tree is unlocked after this many ephemerals, or after this time.
const SLICE_NODES: usize = 2048;
const SLICE_TIME: Duration = Duration::from_micros(200);
/// The memory of a parent in a page, without its path.
const PARENT_BYTES: usize = 96;

/// The czxid and the path, whose order is the same on every server.
type Parent = (Zxid, String);

/// The oldest parents behind `after` that fit into `max_bytes`, and at least one.
struct Page<'a> {
    after: Option<&'a Parent>,
    parents: BTreeSet<Parent>,
    bytes: usize,
    max_bytes: usize,
    /// The oldest parent that did not fit.
    next: Option<Parent>,
}

impl Access {
    /// A page of the nodes at and below `top` that have an ephemeral child, as czxid and path, and
    /// whether more follow.
    pub async fn ephemeral_parents(
        &self,
        top: &str,
        after: Option<&(Zxid, String)>,
        max_bytes: usize,
    ) -> (BTreeSet<(Zxid, String)>, bool) {
        let mut page = Page { after, parents: BTreeSet::new(), bytes: 0, max_bytes, next: None };
        let mut cursor = EphemeralCursor::default();
        while let Some(next) = self.scan_slice(top, cursor, &mut page) {
            cursor = next;
            yield_now().await;
        }
        (page.parents, page.next.is_some())
    }

    /// Whether one of the `oldest` children of a node is ephemeral.
    pub fn has_ephemeral_child(&self, path: &str, oldest: usize) -> bool {
        let tree = self.server().tree();
        let is_ephemeral = |id| tree.node(id).ephemeral_type() == EphemeralType::Session;
        tree.find(path).is_some_and(|id| tree.child_ids(id).take(oldest).any(is_ephemeral))
    }

    /// Adds parents to the page under one lock of the tree. Returns where to go on; `None` at the
    /// end.
    fn scan_slice(
        &self,
        top: &str,
        from: EphemeralCursor,
        page: &mut Page<'_>,
    ) -> Option<EphemeralCursor> {
        let tree = self.server().tree();
        let began = Instant::now();
        let mut seen = HashSet::new();
        for (count, (id, next)) in (1..).zip(tree.ephemeral_parents(from)) {
            let czxid = tree.node(id).persisted().czxid;
            let is_candidate = page.spans(czxid) && seen.insert(id);
            if is_candidate {
                let parent = (czxid, tree.path(id));
                if page.lacks(&parent) && self.can_reach(&tree, top, id, &parent.1) {
                    page.insert(parent);
                }
            }
            if count == SLICE_NODES || (is_candidate && began.elapsed() >= SLICE_TIME) {
                return Some(next);
            }
        }
        None
    }

    /// Whether the caller may list every node from `top` down to this one.
    fn can_reach(&self, tree: &DataTree, top: &str, id: NodeId, path: &str) -> bool {
        let paths = successors(Some(path), |child| path::parent(child));
        let paths = paths.map(|ancestor| if ancestor.is_empty() { "/" } else { ancestor });
        let upwards = paths.zip(successors(Some(tree.node(id)), NodeRef::parent));
        let mut readable = upwards.take_while(|(path, node)| self.may_read(path, node.acl()));
        path.starts_with(top) && path::is_valid(path) && readable.any(|(path, _)| path == top)
    }
}

impl Page<'_> {
    /// Rules out most parents before their path is built.
    fn spans(&self, czxid: Zxid) -> bool {
        self.after.is_none_or(|(after, _)| *after <= czxid)
            && self.next.as_ref().is_none_or(|(next, _)| czxid <= *next)
    }

    fn lacks(&self, parent: &Parent) -> bool {
        self.after.is_none_or(|after| after < parent)
            && self.next.as_ref().is_none_or(|next| parent < next)
            && !self.parents.contains(parent)
    }

    fn insert(&mut self, parent: Parent) {
        self.bytes += PARENT_BYTES + parent.1.len();
        self.parents.insert(parent);
        while self.bytes > self.max_bytes
            && self.parents.len() > 1
            && let Some(newest) = self.parents.pop_last()
        {
            self.bytes -= PARENT_BYTES + newest.1.len();
            self.next = Some(newest);
        }
    }
}
