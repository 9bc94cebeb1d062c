//! A copy of a subtree that says what has changed. Unlike `recipes::TreeCache` it reads only what
//! an event names, knows who may read a node, and never shows part of a transaction.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use client::{Client, Data, Error, ErrorCode, Event, EventKind, Watcher, Zxid};
use command_line::{Failure, Grants, Output};
use ops::access::coverage::Coverage;
use ops::subtree;
use ops::subtree::path::parent;
use recipes::ClientSource;

use super::child_prefix;
use super::directory::{Entries, Entry};
use crate::retry::Retry;

/// How many nodes are read in one pipelined batch.
const BATCH: usize = 1024;
/// How long writes may keep the copy from being consistent before the caller hears of it.
const SETTLE_MAX: Duration = Duration::from_secs(30);
/// Servers send no event for a new ACL or grant, so these are read again: this often, and for
/// each node a little more rarely, which bounds the load.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const CHECK_INTERVAL_PER_NODE: Duration = Duration::from_millis(20);

pub(super) struct Mirror<'a> {
    grants: &'a Grants,
    source: ClientSource,
    client: Client,
    watcher: Watcher,
    root: String,
    nodes: BTreeMap<String, Node>,
    /// The nodes whose data, or whose list of children, must be read.
    stale_data: BTreeSet<String>,
    stale_children: BTreeSet<String>,
    /// Since the last [`take_changes`](Self::take_changes).
    changed: BTreeSet<String>,
    is_synced: bool,
    next_check: Instant,
    /// Set when a node may no longer be read. Servers withhold its events from then on.
    refusal: Option<Error>,
}

struct Node {
    data: Data,
    mzxid: Zxid,
    is_private: bool,
}

impl<'a> Mirror<'a> {
    pub fn new(source: &ClientSource, grants: &'a Grants, root: &str) -> Self {
        let client = source.client();
        Mirror {
            grants,
            source: source.clone(),
            watcher: client.watcher(),
            client,
            root: root.to_owned(),
            nodes: BTreeMap::new(),
            stale_data: BTreeSet::from([root.to_owned()]),
            stale_children: BTreeSet::new(),
            changed: BTreeSet::new(),
            is_synced: false,
            next_check: Instant::now() + CHECK_INTERVAL,
            refusal: None,
        }
    }

    pub fn root_exists(&self) -> bool {
        self.nodes.contains_key(&self.root)
    }

    /// Whether there is nothing below the root.
    pub fn is_empty(&self) -> bool {
        self.nodes.len() <= 1
    }

    /// Why the copy can no longer follow the subtree.
    pub fn refusal(&self) -> Option<&Error> {
        self.refusal.as_ref()
    }

    /// Waits until there is something to read, or a node has become private. Cancel safe.
    pub async fn stale(&mut self) {
        let known_changes = self.changed.len();
        loop {
            if Instant::now() >= self.next_check {
                // After a lost connection or session, the next check or read does the same.
                let _ = self.check_protection().await;
                let nodes = u32::try_from(self.nodes.len()).unwrap_or(u32::MAX);
                self.next_check = Instant::now() + CHECK_INTERVAL + CHECK_INTERVAL_PER_NODE * nodes;
            }
            if !self.is_current() || self.changed.len() > known_changes || self.refusal.is_some() {
                return;
            }
            match tokio::time::timeout_at(self.next_check.into(), self.watcher.next()).await {
                Ok(Some(event)) => self.on_event(event),
                // The next read finds that the session has ended.
                Ok(None) => drop(self.stale_data.insert(self.root.clone())),
                Err(_) => {}
            }
        }
    }

    /// Reads until the copy is a state that the subtree has had. Returns false if writes keep it
    /// from that.
    pub async fn settle(&mut self) -> Result<bool, Failure> {
        const LOSSES_MAX: u32 = 10;
        let mut backoff = Retry::default();
        let mut losses = 0;
        loop {
            let error = match self.read_until_consistent().await {
                Ok(is_consistent) => match self.check_grants(self.changed.clone()).await {
                    Ok(()) => return Ok(is_consistent),
                    Err(error) => error,
                },
                Err(error) => error,
            };
            match error.code() {
                // A reply above jute.maxbuffer closes every connection.
                ErrorCode::ConnectionLoss | ErrorCode::SessionMoved if losses < LOSSES_MAX => {
                    losses += 1;
                    tokio::time::sleep(backoff.next_pause()).await;
                    // An expiry is reported by the next read.
                    let _ = self.client.connected().await;
                }
                ErrorCode::ThrottledOp => tokio::time::sleep(backoff.next_pause()).await,
                _ => {
                    self.source.recover(&self.client, error.into()).await?;
                    let mut fresh = Mirror::new(&self.source, self.grants, &self.root);
                    fresh.changed.append(&mut self.changed);
                    fresh.changed.extend(std::mem::take(&mut self.nodes).into_keys());
                    *self = fresh;
                }
            }
        }
    }

    /// Makes the next [`take_changes`](Self::take_changes) return every entry.
    pub fn mark_all_changed(&mut self) {
        self.changed.extend(self.nodes.keys().cloned());
    }

    pub fn take_changes(&mut self, output: Output) -> Entries {
        let prefix = child_prefix(&self.root);
        let mut entries = Entries::new();
        for path in std::mem::take(&mut self.changed) {
            let entry = self.nodes.get(&path).map(|node| self.entry(&path, node, output));
            if let Some(relative) = path.strip_prefix(&prefix).filter(|_| path != self.root) {
                entries.insert(relative.to_owned(), entry);
            }
        }
        entries
    }

    fn entry(&self, path: &str, node: &Node, output: Output) -> Entry {
        let prefix = child_prefix(path);
        let next = self.nodes.range(prefix.clone()..).next();
        let is_directory =
            path == self.root || next.is_some_and(|(next_path, _)| next_path.starts_with(&prefix));
        match node.data.bytes() {
            Some(data) if !is_directory => {
                Entry::File { data: data.to_vec(), is_private: node.is_private }
            }
            data => {
                if data.is_some_and(|data| !data.is_empty()) {
                    output.note(&format!(
                        "{path} becomes a directory, so its own data is not written"
                    ));
                }
                Entry::Directory
            }
        }
    }

    fn is_current(&self) -> bool {
        self.stale_data.is_empty() && self.stale_children.is_empty()
    }

    fn on_event(&mut self, event: Event) {
        match event {
            Event::Node { kind: EventKind::NodeChildrenChanged, path, .. } => {
                self.stale_children.insert(path);
            }
            Event::Node { kind: EventKind::NodeDataChanged, path, .. } => {
                self.stale_data.insert(path);
            }
            // A new node of this name needs a new watch on its children.
            Event::Node { path, .. } | Event::Unwatched { path, .. } => {
                self.remove(&path);
                self.stale_data.insert(path);
            }
            _ => {}
        }
    }

    /// An event precedes every reply that shows its change, so the copy is consistent when no event
    /// is outstanding.
    async fn read_until_consistent(&mut self) -> Result<bool, Error> {
        if !self.is_synced {
            self.client.sync(&self.root).await?;
            self.is_synced = true;
        }
        let mut first_pass_ended = None;
        loop {
            let is_repeated = first_pass_ended.is_some() && self.stale_children.is_empty();
            let busy =
                (is_repeated && self.stale_data.len() <= BATCH).then(|| self.stale_data.clone());
            while !self.is_current() {
                self.read_data().await?;
                self.read_children().await?;
            }
            let verified = match busy {
                Some(busy) if self.are_unchanged(&busy).await? => busy,
                _ => BTreeSet::new(),
            };
            let mut is_consistent = true;
            while let Some(event) = self.watcher.try_next() {
                is_consistent &= match &event {
                    Event::Node { kind: EventKind::NodeDataChanged, path, .. } => {
                        verified.contains(path)
                    }
                    Event::Node { .. } | Event::Unwatched { .. } => false,
                    _ => true,
                };
                self.on_event(event);
            }
            let since = first_pass_ended.get_or_insert_with(Instant::now);
            if is_consistent || since.elapsed() >= SETTLE_MAX {
                return Ok(is_consistent);
            }
        }
    }

    /// If nodes are unchanged when they are read again, they had their values at the same time,
    /// whatever events have followed.
    async fn are_unchanged(&self, paths: &BTreeSet<String>) -> Result<bool, Error> {
        let stats: Vec<_> = paths.iter().map(|path| (path, self.client.exists(path))).collect();
        let mut are_unchanged = true;
        for (path, stat) in stats {
            let known = self.nodes.get(path).map(|node| node.mzxid);
            are_unchanged &= stat.await?.map(|stat| stat.mzxid) == known;
        }
        Ok(are_unchanged)
    }

    async fn check_protection(&mut self) -> Result<(), Error> {
        let mut paths = BTreeSet::from_iter(self.nodes.keys().cloned());
        paths.insert(self.root.clone());
        for batch in Vec::from_iter(&paths).chunks(BATCH) {
            let acls = Vec::from_iter(batch.iter().map(|path| self.client.acl(path)));
            for (path, acl) in batch.iter().zip(acls) {
                match if_exists(acl.await) {
                    Ok(Some((acl, _))) if !subtree::is_world_readable(&acl) => {
                        self.make_private(path)
                    }
                    Ok(_) => {}
                    Err(error) if error.code() == ErrorCode::NoAuth => {
                        self.make_private(path);
                        self.refusal = Some(error);
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        self.check_grants(paths).await
    }

    /// Makes those of `paths` private that a role protects, or may protect.
    async fn check_grants(&mut self, mut paths: BTreeSet<String>) -> Result<(), Error> {
        paths.retain(|path| self.nodes.get(path).is_some_and(|node| !node.is_private));
        if paths.is_empty() {
            return Ok(());
        }
        let of_root = self.grants.coverage(&self.client, &self.root).await?;
        for path in paths {
            let coverage = match of_root {
                Some(Coverage::Part) => self.grants.coverage(&self.client, &path).await?,
                _ => of_root,
            };
            if matches!(coverage, Some(Coverage::Whole) | None) {
                self.make_private(&path);
            }
        }
        Ok(())
    }

    fn make_private(&mut self, path: &str) {
        if let Some(node) = self.nodes.get_mut(path)
            && !node.is_private
        {
            node.is_private = true;
            self.changed.insert(path.to_owned());
        }
    }

    /// A path stays stale until it has been read, so that an error loses nothing.
    async fn read_data(&mut self) -> Result<(), Error> {
        let watching = self.client.watching(&self.watcher);
        let request = |path: &String| (path.clone(), watching.get(path), self.client.acl(path));
        for (path, data, acl) in self.stale_data.iter().take(BATCH).map(request).collect::<Vec<_>>()
        {
            match if_exists(data.await)?.zip(if_exists(acl.await)?) {
                Some(((data, stat), (acl, _))) => {
                    let is_private = !subtree::is_world_readable(&acl);
                    let node = Node { data, mzxid: stat.mzxid, is_private };
                    if self.nodes.insert(path.clone(), node).is_none() {
                        self.stale_children.insert(path.clone());
                        self.changed.extend(parent(&path).map(str::to_owned));
                    }
                    self.changed.insert(path.clone());
                }
                None => {
                    self.remove(&path);
                    let watching = self.client.watching(&self.watcher);
                    if path == self.root && watching.exists(&path).await?.is_some() {
                        continue;
                    }
                }
            }
            self.stale_data.remove(&path);
        }
        Ok(())
    }

    async fn read_children(&mut self) -> Result<(), Error> {
        let watching = self.client.watching(&self.watcher);
        let request = |path: &String| (path.clone(), watching.children(path));
        for (path, names) in self.stale_children.iter().take(BATCH).map(request).collect::<Vec<_>>()
        {
            let children = if_exists(names.await)?
                .into_iter()
                .flatten()
                .map(|name| subtree::path::join(&path, &name));
            let is_new = |child: &String| !self.nodes.contains_key(child) && child != "/zookeeper";
            self.stale_data.extend(children.filter(is_new));
            self.stale_children.remove(&path);
        }
        Ok(())
    }

    /// Descendants need no attention: each has its own watch.
    fn remove(&mut self, path: &str) {
        if self.nodes.remove(path).is_some() {
            let parent = parent(path).map(str::to_owned);
            self.changed.extend([path.to_owned()].into_iter().chain(parent.clone()));
            // The parent may have listed a new node of this name while the old one was known.
            self.stale_children.extend(parent.filter(|_| path != self.root));
        }
    }
}

fn if_exists<T>(result: Result<T, Error>) -> Result<Option<T>, Error> {
    match result {
        Err(error) if error.code() == ErrorCode::NoNode => Ok(None),
        result => result.map(Some),
    }
}
