//! A local copy of a subtree that follows the server.

mod loader;
mod published;

use std::collections::BTreeMap;
use std::sync::Arc;

use oxkeeper_client::{Data, Stat};
use tokio::sync::watch;

use self::loader::Scope;
use self::published::Published;
use crate::lock::AbortOnDrop;
use crate::presence::runtime_stopped;
use crate::{ClientSource, Error, node};

/// The nodes of a subtree by their full paths, the root included. Empty if the root is missing.
pub type Tree = BTreeMap<String, CachedNode>;

/// A node in a [`Tree`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CachedNode {
    /// Its data.
    pub data: Data,
    /// Its stat when it was last read.
    pub stat: Stat,
}

/// How a node differs between two snapshots; see [`TreeCache::changes`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// The node is new.
    Created {
        /// Its full path.
        path: String,
        /// What it is now.
        node: CachedNode,
    },
    /// Its data was written, possibly with the same bytes.
    Updated {
        /// Its full path.
        path: String,
        /// What it was.
        old: CachedNode,
        /// What it is now.
        node: CachedNode,
    },
    /// The node is gone.
    Deleted {
        /// Its full path.
        path: String,
        /// What it was.
        old: CachedNode,
    },
}

/// A copy of a subtree that a background task keeps current.
///
/// Each snapshot is a state that the subtree really had, so a transaction appears whole or not at
/// all, unless nodes keep changing faster than they can be read for two seconds. While the client is
/// disconnected, the last snapshot stays available.
///
/// A snapshot that is still held when the subtree changes is copied. For a large subtree,
/// [`changes`](Self::changes) is therefore cheaper than comparing snapshots.
///
/// ```no_run
/// # async fn example(client: oxkeeper_client::Client) -> Result<(), oxkeeper_recipes::Error> {
/// let mut cache = oxkeeper_recipes::TreeCache::start(&client, "/config").await?;
/// loop {
///     println!("{} nodes", cache.next().await?.len());
/// }
/// # }
/// ```
#[derive(Debug)]
pub struct TreeCache {
    published: watch::Receiver<Published>,
    _task: AbortOnDrop,
}

impl TreeCache {
    /// Loads the subtree at `path`, which need not exist yet. A cache of `/` omits `/zookeeper`.
    ///
    /// # Errors
    /// When the path is invalid, an ACL forbids reading a node, or the session ends.
    pub async fn start(source: impl Into<ClientSource>, path: &str) -> Result<Self, Error> {
        Self::with_depth(source, path, usize::MAX).await
    }

    /// Like [`start`](Self::start), for at most `depth` levels below `path`.
    ///
    /// # Errors
    /// As [`start`](Self::start).
    pub async fn with_depth(
        source: impl Into<ClientSource>,
        path: &str,
        depth: usize,
    ) -> Result<Self, Error> {
        Self::load(source.into(), Scope { root: path.to_owned(), depth, skips_unreadable: false })
            .await
    }

    /// Like [`start`](Self::start), but leaves out the nodes that an ACL forbids reading, with their
    /// descendants, as Curator's cache does. Servers send no event for a new ACL, so a node that is
    /// opened later appears when its parent next changes.
    ///
    /// # Errors
    /// When the path is invalid or may not be read, or the session ends.
    pub async fn of_readable(source: impl Into<ClientSource>, path: &str) -> Result<Self, Error> {
        let scope = Scope { root: path.to_owned(), depth: usize::MAX, skips_unreadable: true };
        Self::load(source.into(), scope).await
    }

    async fn load(source: ClientSource, scope: Scope) -> Result<Self, Error> {
        let (sender, published) = watch::channel(Published::default());
        let task = tokio::spawn(loader::run(source, scope, sender));
        let mut cache = TreeCache { published, _task: AbortOnDrop(task.abort_handle()) };
        cache.next().await?;
        cache.published.mark_changed();
        Ok(cache)
    }

    /// The latest snapshot.
    pub fn snapshot(&self) -> Arc<Tree> {
        self.published.borrow().tree.clone().unwrap_or_default()
    }

    /// The latest snapshot on the first call; later calls wait for a newer one. Cancel safe.
    ///
    /// # Errors
    /// As [`start`](Self::start). The cache is not updated after an error.
    pub async fn next(&mut self) -> Result<Arc<Tree>, Error> {
        let changed = self.published.changed().await;
        let published = self.published.borrow_and_update();
        match (&published.error, &published.tree, changed) {
            (Some(error), ..) => Err(error.clone()),
            (None, Some(tree), Ok(())) => Ok(tree.clone()),
            _ => Err(runtime_stopped()),
        }
    }

    /// Waits until nodes differ from those of the last call, and returns the differences. The first
    /// call reports every node as created. Cancel safe.
    ///
    /// Deletions come first, children before their parents, and then the others, parents first. A node
    /// that was replaced is deleted and created. Of several writes between two calls only the result
    /// shows.
    ///
    /// ```no_run
    /// # use oxkeeper_recipes::{Change, Error, TreeCache};
    /// # async fn example(mut cache: TreeCache) -> Result<(), Error> {
    /// for change in cache.changes().await? {
    ///     match change {
    ///         Change::Created { path, .. } | Change::Updated { path, .. } => println!("load {path}"),
    ///         Change::Deleted { path, .. } => println!("forget {path}"),
    ///     }
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`next`](Self::next).
    pub async fn changes(&mut self) -> Result<Vec<Change>, Error> {
        loop {
            let changes = self.published.borrow().take_changes();
            if !changes.is_empty() {
                return Ok(changes);
            }
            self.next().await?;
        }
    }
}

/// The names and data of the children of `parent`, in a cache of depth 1.
pub(crate) fn child_data<'a>(
    tree: &'a Tree,
    parent: &'a str,
) -> impl Iterator<Item = (&'a str, &'a [u8])> {
    let children = tree.iter().filter(move |(path, _)| *path != parent);
    children.map(|(path, node)| (node::name(path), node.data.bytes().unwrap_or_default()))
}
