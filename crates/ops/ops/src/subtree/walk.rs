//! Visits the nodes of a subtree on any ZooKeeper-compatible server.

use std::collections::VecDeque;

use client::{AclList, Client, Data, Error, ErrorCode, Pending, Stat, Watching};

use super::listing::Listing;

/// Limits on the contents that are requested ahead. One node may exceed the byte limit.
const CONTENTS_MAX: usize = 2048;
const CONTENT_BYTES_MAX: usize = 4 << 20;

/// A subtree, parents first, siblings sorted. Nodes that go away meanwhile are left out.
///
/// It holds a few thousand nodes and their lists of children, however large the subtree is.
pub struct Walk<'a> {
    client: &'a Client,
    listing: Listing<'a>,
    with_content: bool,
    /// Whether a missing root is an error.
    needs_root: bool,
    /// Listed nodes with their depths. A stat tells the size of the data before that is requested.
    ahead: VecDeque<(usize, Result<Requested, Error>)>,
    ahead_bytes: usize,
    /// The depth of the last node, if that was left out. Its descendants are left out too.
    failed_depth: Option<usize>,
}

struct Requested {
    node: Visited,
    data: Pending<(Data, Stat)>,
    acl: Pending<(AclList, Stat)>,
}

/// A node of the subtree.
pub struct Visited {
    pub path: String,
    /// How far below the root.
    pub depth: usize,
    /// It is never newer than the content.
    pub stat: Stat,
    /// The names of the children that the walk goes on to, sorted.
    pub children: Vec<String>,
    pub content: Option<Content>,
}

/// What a node holds.
pub struct Content {
    pub data: Data,
    pub acl: AclList,
}

impl<'a> Walk<'a> {
    /// A walk that reads names and stats only.
    pub fn names(client: &'a Client, root: &str) -> Self {
        Self::watching(client, client.reading(), root)
    }

    /// A walk that also reads the data and the ACL of each node.
    pub fn contents(client: &'a Client, root: &str) -> Self {
        Walk { with_content: true, ..Self::names(client, root) }
    }

    /// As [`Walk::names`]. A `reads` that watches sets a watch on every list of children.
    pub fn watching(client: &'a Client, reads: Watching<'a>, root: &str) -> Self {
        Walk {
            client,
            listing: Listing::new(reads, vec![root.to_owned()]),
            needs_root: true,
            with_content: false,
            ahead: VecDeque::new(),
            ahead_bytes: 0,
            failed_depth: None,
        }
    }

    /// The names in these subtrees, one after the other. Each of them may be gone.
    pub(super) fn of_several(client: &'a Client, roots: Vec<String>) -> Self {
        let listing = Listing::new(client.reading(), roots);
        Walk { listing, needs_root: false, ..Self::names(client, "/") }
    }

    /// Visits nothing that is further below the root.
    #[must_use]
    pub fn down_to(mut self, depth: usize) -> Self {
        self.listing.depth_max = depth;
        self
    }

    /// Leaves out the subtree at `top`, if that is below the root.
    #[must_use]
    pub fn except(mut self, top: Option<&str>) -> Self {
        self.listing.except = top.map(str::to_owned);
        self
    }

    /// The next node; `None` after the last. After the error of a node that cannot be read, the walk
    /// can go on without that node's subtree.
    pub async fn next(&mut self) -> Result<Option<Visited>, Error> {
        loop {
            let next = if self.with_content {
                self.next_content().await
            } else {
                self.listing.next().await
            };
            let Some((depth, node)) = next else { return Ok(None) };
            if self.failed_depth.is_some_and(|failed| depth > failed) {
                continue;
            }
            self.failed_depth = node.is_err().then_some(depth);
            let is_needed = depth == 0 && self.needs_root;
            match node {
                Err(error) if error.code() == ErrorCode::NoNode && !is_needed => {}
                node => return node.map(Some),
            }
        }
    }

    /// The paths of all nodes, children first.
    pub async fn paths_to_delete(mut self) -> Result<Vec<String>, Error> {
        let mut paths = Vec::new();
        while let Some(node) = self.next().await? {
            paths.push(node.path);
        }
        paths.reverse();
        Ok(paths)
    }

    async fn next_content(&mut self) -> Option<(usize, Result<Visited, Error>)> {
        while self.ahead.len() < CONTENTS_MAX
            && self.ahead_bytes < CONTENT_BYTES_MAX
            && let Some((depth, node)) = self.listing.next().await
        {
            let requested = node.map(|node| {
                self.ahead_bytes += node.held_bytes();
                let data = self.client.get(&node.path);
                Requested { data, acl: self.client.acl(&node.path), node }
            });
            self.ahead.push_back((depth, requested));
        }
        let (depth, requested) = self.ahead.pop_front()?;
        let node = async {
            let Requested { node, data, acl } = requested?;
            self.ahead_bytes -= node.held_bytes();
            let content = Content { data: data.await?.0, acl: acl.await?.0 };
            Ok(Visited { content: Some(content), ..node })
        };
        Some((depth, node.await))
    }
}

impl Visited {
    fn held_bytes(&self) -> usize {
        self.stat.data_length.unsigned_abs() as usize + size_of_val(&*self.children)
    }
}
