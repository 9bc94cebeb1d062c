//! A local copy of a subtree that follows the server.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use oxkeeper_client::{Client, Data, ErrorCode, Event, Stat, Watcher};
use tokio::sync::watch;

use crate::error::Tolerate;
use crate::lock::AbortOnDrop;
use crate::node::{self, join};
use crate::presence::runtime_stopped;
use crate::retry::{retry, watch_event};
use crate::{ClientSource, Error};

/// How many nodes are read in one pipelined batch.
const BATCH: usize = 64;
/// If changes keep arriving for this long, the copy is published although it is not settled.
const SETTLE_MAX: Duration = Duration::from_secs(2);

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
/// all, unless writes continue without a pause for two seconds. While the client is disconnected,
/// the last snapshot stays available.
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
    /// The snapshot that the changes so far have led to.
    reported: Arc<Tree>,
    _task: AbortOnDrop,
}

#[derive(Debug, Default)]
struct Published {
    tree: Option<Arc<Tree>>,
    error: Option<Error>,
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
        let (sender, published) = watch::channel(Published::default());
        let task = tokio::spawn(run(source.into(), path.to_owned(), depth, sender));
        let _task = AbortOnDrop(task.abort_handle());
        let mut cache = TreeCache { published, reported: Arc::default(), _task };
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
        let mut tree = self.snapshot();
        loop {
            let changes = differences(&self.reported, &tree);
            self.reported = tree;
            if !changes.is_empty() {
                return Ok(changes);
            }
            tree = self.next().await?;
        }
    }
}

fn differences(before: &Tree, after: &Tree) -> Vec<Change> {
    let is_gone = |(path, old): &(&String, &CachedNode)| {
        after.get(*path).is_none_or(|node| node.stat.czxid != old.stat.czxid)
    };
    let gone = before.iter().rev().filter(is_gone);
    let mut changes = Vec::from_iter(
        gone.map(|(path, old)| Change::Deleted { path: path.clone(), old: old.clone() }),
    );
    for (path, node) in after {
        match before.get(path).filter(|old| old.stat.czxid == node.stat.czxid) {
            None => changes.push(Change::Created { path: path.clone(), node: node.clone() }),
            Some(old) if old.stat.mzxid == node.stat.mzxid => {}
            Some(old) => {
                let (path, old, node) = (path.clone(), old.clone(), node.clone());
                changes.push(Change::Updated { path, old, node });
            }
        }
    }
    changes
}

async fn run(source: ClientSource, root: String, depth: usize, sender: watch::Sender<Published>) {
    loop {
        let client = source.client();
        let loader = Loader {
            watcher: client.watcher(),
            client: client.clone(),
            stale: BTreeSet::from([root.clone()]),
            root: root.clone(),
            depth,
            tree: Tree::new(),
        };
        let Err(error) = loader.follow(&sender).await;
        if let Err(error) = source.recover(&client, error).await {
            return sender.send_modify(|published| published.error = Some(error));
        }
    }
}

/// Follows the subtree within one session, with a data and a child watch on every node.
struct Loader {
    client: Client,
    watcher: Watcher,
    root: String,
    depth: usize,
    tree: Tree,
    /// The nodes to read.
    stale: BTreeSet<String>,
}

impl Loader {
    async fn follow(mut self, sender: &watch::Sender<Published>) -> Result<Infallible, Error> {
        node::sync(&self.client, &self.root).await?;
        loop {
            self.settle().await?;
            if sender.borrow().tree.as_deref() != Some(&self.tree) {
                let tree = Arc::new(self.tree.clone());
                sender.send_modify(|published| published.tree = Some(tree));
            }
            if self.stale.is_empty() {
                self.stale.insert(watch_event(&self.client, &mut self.watcher).await?);
            }
        }
    }

    /// Reads until no event is outstanding. An event precedes every reply that shows its change,
    /// so the copy is then consistent.
    async fn settle(&mut self) -> Result<(), Error> {
        let mut first_pass_ended = None;
        loop {
            while !self.stale.is_empty() {
                self.read_batch().await?;
            }
            while let Some(event) = self.watcher.try_next() {
                if let Event::Node { path, .. } | Event::Unwatched { path, .. } = event {
                    self.stale.insert(path);
                }
            }
            let since = first_pass_ended.get_or_insert_with(Instant::now);
            if self.stale.is_empty() || since.elapsed() >= SETTLE_MAX {
                return Ok(());
            }
        }
    }

    async fn read_batch(&mut self) -> Result<(), Error> {
        let paths: Vec<_> = std::iter::from_fn(|| self.stale.pop_first()).take(BATCH).collect();
        let nodes = retry(&self.client, || self.read(&paths)).await?;
        for (path, node) in paths.into_iter().zip(nodes) {
            let Some((node, names)) = node else {
                self.on_missing(path).await?;
                continue;
            };
            let children = names.iter().map(|name| join(&path, name));
            let is_new = |child: &String| !self.tree.contains_key(child) && child != "/zookeeper";
            self.stale.extend(children.filter(is_new));
            self.tree.insert(path, node);
        }
        Ok(())
    }

    /// Descendants need no attention: each has its own watch.
    async fn on_missing(&mut self, path: String) -> Result<(), Error> {
        self.tree.remove(&path);
        let client = &self.client;
        let watching = self.client.watching(&self.watcher);
        if path != self.root {
            // The parent may have listed a new node of this name while the old one was cached.
            self.stale.extend(node::parent(&path).map(str::to_owned));
        } else if retry(client, || watching.exists(&path)).await?.is_some() {
            self.stale.insert(path);
        }
        Ok(())
    }

    async fn read(
        &self,
        paths: &[String],
    ) -> Result<Vec<Option<(CachedNode, Vec<String>)>>, oxkeeper_client::Error> {
        let watching = self.client.watching(&self.watcher);
        let request = |path: &String| {
            let has_children = level(path) - level(&self.root) < self.depth;
            (watching.get(path), has_children.then(|| watching.children(path)))
        };
        let mut nodes = Vec::new();
        for (node, names) in paths.iter().map(request).collect::<Vec<_>>() {
            let node = node.await.tolerate(ErrorCode::NoNode)?;
            let names = match names {
                Some(names) => names.await.tolerate(ErrorCode::NoNode)?,
                None => Some(Vec::new()),
            };
            nodes.push(node.map(|(data, stat)| CachedNode { data, stat }).zip(names));
        }
        Ok(nodes)
    }
}

fn level(path: &str) -> usize {
    path.trim_end_matches('/').matches('/').count()
}

/// The names and data of the children of `parent`, in a cache of depth 1.
pub(crate) fn child_data<'a>(
    tree: &'a Tree,
    parent: &'a str,
) -> impl Iterator<Item = (&'a str, &'a [u8])> {
    let children = tree.iter().filter(move |(path, _)| *path != parent);
    children.map(|(path, node)| (node::name(path), node.data.bytes().unwrap_or_default()))
}
