//! Follows a subtree with a data and a child watch on every node.

use std::collections::{BTreeSet, HashSet};
use std::convert::Infallible;
use std::time::{Duration, Instant};

use oxkeeper_client::{Client, ErrorCode, Event, Watcher, Zxid};
use tokio::sync::watch;

use super::CachedNode;
use super::published::{Nodes, Published};
use crate::node::{self, join};
use crate::retry::{IN_FLIGHT_MAX, retry, watch_event};
use crate::{ClientSource, Error};

/// If nodes keep changing while they are read, the copy is published after this time anyway.
const SETTLE_MAX: Duration = Duration::from_secs(2);

/// Which nodes a cache holds.
pub(super) struct Scope {
    pub(super) root: String,
    pub(super) depth: usize,
    pub(super) skips_unreadable: bool,
}

pub(super) async fn run(source: ClientSource, scope: Scope, sender: watch::Sender<Published>) {
    loop {
        let client = source.client();
        // What a new session does not find again is gone.
        let unpublished = sender
            .borrow()
            .tree
            .iter()
            .flat_map(|tree| tree.keys())
            .map(|path| (path.clone(), None))
            .collect();
        let loader = Loader {
            watcher: client.watcher(),
            client: client.clone(),
            scope: &scope,
            watched: HashSet::new(),
            stale: BTreeSet::from([scope.root.clone()]),
            unpublished,
            latest: Zxid::ZERO,
        };
        let Err(error) = loader.follow(&sender).await;
        if let Err(error) = source.recover(&client, error).await {
            return sender.send_modify(|published| published.error = Some(error));
        }
    }
}

/// The work of one session.
struct Loader<'a> {
    client: Client,
    watcher: Watcher,
    scope: &'a Scope,
    /// The nodes that were found when they were last read.
    watched: HashSet<String>,
    /// The nodes to read.
    stale: BTreeSet<String>,
    unpublished: Nodes,
    /// The latest transaction that `unpublished` may show.
    latest: Zxid,
}

/// What the reads of a node have found.
enum Found {
    Node { node: CachedNode, names: Vec<String>, latest: Zxid },
    Missing,
    Unreadable,
}

impl Loader<'_> {
    async fn follow(mut self, sender: &watch::Sender<Published>) -> Result<Infallible, Error> {
        node::sync(&self.client, &self.scope.root).await?;
        loop {
            self.settle().await?;
            let nodes = std::mem::take(&mut self.unpublished);
            sender.send_if_modified(|published| published.update(nodes));
            self.latest = Zxid::ZERO;
            if self.stale.is_empty() {
                self.stale.insert(watch_event(&self.client, &mut self.watcher).await?);
            }
        }
    }

    /// Reads until all outstanding events are later than what was read. An event precedes every reply
    /// that shows its change, so the copy is then a state that the subtree has had.
    async fn settle(&mut self) -> Result<(), Error> {
        let mut first_pass_ended = None;
        loop {
            while !self.stale.is_empty() {
                self.read_batch().await?;
            }
            let mut is_consistent = true;
            while let Some(event) = self.watcher.try_next() {
                // An event without a zxid has -1.
                let (path, zxid) = match event {
                    Event::Node { path, zxid, .. } => (path, zxid),
                    Event::Unwatched { path, .. } => (path, Zxid::ZERO),
                    _ => continue,
                };
                is_consistent &= zxid > self.latest;
                self.stale.insert(path);
            }
            let since = first_pass_ended.get_or_insert_with(Instant::now);
            if is_consistent || since.elapsed() >= SETTLE_MAX {
                return Ok(());
            }
        }
    }

    async fn read_batch(&mut self) -> Result<(), Error> {
        let paths =
            Vec::from_iter(std::iter::from_fn(|| self.stale.pop_first()).take(IN_FLIGHT_MAX));
        let all_found = retry(&self.client, || self.read(&paths)).await?;
        for (path, found) in paths.into_iter().zip(all_found) {
            let Found::Node { node, names, latest } = found else {
                self.watched.remove(&path);
                self.unpublished.insert(path.clone(), None);
                if let Found::Missing = found {
                    self.on_missing(path).await?;
                }
                continue;
            };
            let children = names.iter().map(|name| join(&path, name));
            let is_new = |child: &String| !self.watched.contains(child) && child != "/zookeeper";
            self.stale.extend(children.filter(is_new));
            self.latest = self.latest.max(latest);
            self.watched.insert(path.clone());
            self.unpublished.insert(path, Some(node));
        }
        Ok(())
    }

    /// Descendants need no attention: each has its own watch.
    async fn on_missing(&mut self, path: String) -> Result<(), Error> {
        if path != self.scope.root {
            // The parent shows when the node was deleted, and may have listed a new one of this name.
            self.stale.extend(node::parent(&path).map(str::to_owned));
            return Ok(());
        }
        // Nothing shows when the root was deleted.
        self.latest = Zxid(i64::MAX);
        let watching = self.client.watching(&self.watcher);
        if retry(&self.client, || watching.exists(&path)).await?.is_some() {
            self.stale.insert(path);
        }
        Ok(())
    }

    async fn read(&self, paths: &[String]) -> Result<Vec<Found>, oxkeeper_client::Error> {
        let Scope { root, depth, skips_unreadable } = self.scope;
        let watching = self.client.watching(&self.watcher);
        let request = |path: &String| {
            let has_children = level(path) - level(root) < *depth;
            (watching.get(path), has_children.then(|| watching.children2(path)))
        };
        let mut all_found = Vec::new();
        for (path, (node, listing)) in paths.iter().zip(Vec::from_iter(paths.iter().map(request))) {
            let found = async {
                let (data, stat) = node.await?;
                let (names, latest) = match listing {
                    Some(listing) => {
                        let (names, listed) = listing.await?;
                        (names, stat.mzxid.max(listed.pzxid))
                    }
                    None => (Vec::new(), stat.mzxid),
                };
                Ok::<_, oxkeeper_client::Error>(Found::Node {
                    node: CachedNode { data, stat },
                    names,
                    latest,
                })
            };
            all_found.push(match found.await {
                Err(error) if error.code() == ErrorCode::NoNode => Found::Missing,
                Err(error)
                    if error.code() == ErrorCode::NoAuth && *skips_unreadable && path != root =>
                {
                    Found::Unreadable
                }
                found => found?,
            });
        }
        Ok(all_found)
    }
}

fn level(path: &str) -> usize {
    path.trim_end_matches('/').matches('/').count()
}
