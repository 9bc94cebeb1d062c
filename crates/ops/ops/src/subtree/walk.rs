//! Visits the nodes of a subtree on any ZooKeeper-compatible server.

use client::{AclList, Client, Data, Error, ErrorCode, Pending, Stat, Watching};

use super::traversal::{Reader, Received, Traversal};

/// A subtree, parents first, siblings sorted. Nodes that go away meanwhile are left out.
///
/// Memory is that of the lists of children between the root and the present node.
pub type Walk<'a> = Traversal<WholeLists<'a>>;

/// Reads each list of children with one request.
pub struct WholeLists<'a> {
    client: &'a Client,
    reads: Watching<'a>,
    with_content: bool,
}

pub struct PendingNode {
    children: Pending<(Vec<String>, Stat)>,
    content: Option<PendingContent>,
}

struct PendingContent {
    data: Pending<(Data, Stat)>,
    acl: Pending<(AclList, Stat)>,
}

/// A node of the subtree.
pub struct Visited {
    pub path: String,
    /// How far below the root.
    pub depth: usize,
    pub stat: Stat,
    /// The names of the children, sorted.
    pub children: Vec<String>,
    pub content: Option<Content>,
}

/// What a node holds.
pub struct Content {
    pub data: Data,
    pub acl: AclList,
}

impl<'a> Walk<'a> {
    /// A walk that reads names and stats only. A `reads` that watches sets a watch on every list of
    /// children.
    pub fn names(client: &'a Client, reads: Watching<'a>, root: &str) -> Self {
        Self::new(WholeLists { client, reads, with_content: false }, root)
    }

    /// A walk that also reads the data and the ACL of each node.
    pub fn contents(client: &'a Client, reads: Watching<'a>, root: &str) -> Self {
        Self::new(WholeLists { client, reads, with_content: true }, root)
    }
}

impl Reader for WholeLists<'_> {
    type Request = PendingNode;
    type Node = Visited;
    type Listing = Option<Vec<String>>;
    type Error = Error;

    fn request(&self, path: &str) -> PendingNode {
        let content = self
            .with_content
            .then(|| PendingContent { data: self.client.get(path), acl: self.client.acl(path) });
        PendingNode { children: self.reads.children2(path), content }
    }

    async fn receive(
        &mut self,
        path: &str,
        depth: usize,
        request: PendingNode,
    ) -> Result<Option<Received<Self>>, Error> {
        match visit(path, depth, request).await {
            Err(error) if error.code() == ErrorCode::NoNode && depth > 0 => Ok(None),
            Err(error) => Err(error),
            Ok(node) => {
                let listing = Some(node.children.clone());
                Ok(Some((node, Some(listing))))
            }
        }
    }

    async fn more_names(&self, _: &str, names: &mut Self::Listing) -> Result<Self::Listing, Error> {
        Ok(names.take())
    }
}

async fn visit(path: &str, depth: usize, pending: PendingNode) -> Result<Visited, Error> {
    let content = match pending.content {
        Some(pending) => {
            let (data, _) = pending.data.await?;
            let (acl, _) = pending.acl.await?;
            Some(Content { data, acl })
        }
        None => None,
    };
    let (mut children, stat) = pending.children.await?;
    children.sort_unstable();
    Ok(Visited { path: path.to_owned(), depth, stat, children, content })
}
