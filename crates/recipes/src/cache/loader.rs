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

/// If nodes have kept changing while they were read for this long, each pass is published anyway.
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
            unsettled_since: None,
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
    /// Since when no pass of this connection has found a state that the subtree has had.
    unsettled_since: Option<Instant>,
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
            if self.pass().await? {
                self.unsettled_since = None;
            } else if self.unsettled_since.get_or_insert_with(Instant::now).elapsed() < SETTLE_MAX {
                continue;
            }
            let nodes = std::mem::take(&mut self.unpublished);
            sender.send_if_modified(|published| published.update(nodes));
            self.latest = Zxid::ZERO;
            if self.stale.is_empty() {
                self.stale.insert(watch_event(&self.client, &mut self.watcher).await?);
                self.take_events();
            }
        }
    }

    /// Reads the stale nodes and their new descendants. Returns whether the copy is now a state that the
    /// subtree has had: an event precedes every reply that shows its change, so that holds if all
    /// outstanding events are later than what was read.
    async fn pass(&mut self) -> Result<bool, Error> {
        let mut missing = Vec::new();
        while !self.stale.is_empty() {
            missing.extend(self.read_batch().await?);
        }
        for path in missing {
            self.on_missing(path).await?;
        }
        let is_complete = self.stale.is_empty();
        Ok(self.take_events() && is_complete)
    }

    /// Marks the nodes of all outstanding events, and returns whether those are later than `latest`.
    fn take_events(&mut self) -> bool {
        let mut are_later = true;
        while let Some(event) = self.watcher.try_next() {
            // An event without a zxid has -1.
            let (path, zxid) = match event {
                Event::Node { path, zxid, .. } => (path, zxid),
                Event::Unwatched { path, .. } => (path, Zxid::ZERO),
                _ => {
                    self.unsettled_since = None;
                    continue;
                }
            };
            are_later &= zxid > self.latest;
            self.stale.insert(path);
        }
        are_later
    }

    /// Returns the nodes that are missing.
    async fn read_batch(&mut self) -> Result<Vec<String>, Error> {
        let paths =
            Vec::from_iter(std::iter::from_fn(|| self.stale.pop_first()).take(IN_FLIGHT_MAX));
        let all_found = retry(&self.client, || self.read(&paths)).await?;
        let mut missing = Vec::new();
        for (path, found) in paths.into_iter().zip(all_found) {
            match found {
                Found::Node { node, names, latest } if self.has_parent(&path) => {
                    let children = names.iter().map(|name| join(&path, name));
                    let is_new =
                        |child: &String| !self.watched.contains(child) && child != "/zookeeper";
                    self.stale.extend(children.filter(is_new));
                    self.latest = self.latest.max(latest);
                    self.watched.insert(path.clone());
                    self.unpublished.insert(path, Some(node));
                }
                // Its descendants need no attention: each has its own watch.
                Found::Missing => {
                    self.watched.remove(&path);
                    self.unpublished.insert(path.clone(), None);
                    missing.push(path);
                }
                Found::Node { .. } | Found::Unreadable => self.leave_out(&path),
            }
        }
        Ok(missing)
    }

    fn has_parent(&self, path: &str) -> bool {
        path == self.scope.root
            || node::parent(path).is_some_and(|parent| self.watched.contains(parent))
    }

    /// Removes a subtree that cannot be reached from the root. A listing of its parent finds it again.
    fn leave_out(&mut self, top: &str) {
        if self.watched.contains(top) {
            let below = self.watched.extract_if(|path| proto::path::is_within(path, top));
            self.unpublished.extend(below.map(|path| (path, None)));
        }
    }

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
