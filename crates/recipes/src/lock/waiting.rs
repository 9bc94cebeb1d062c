//! The queue of sequential nodes behind every lock and election.

use std::time::Duration;

use oxkeeper_client::{AclList, Client, CreateMode, ErrorCode, NewNode, Watcher};
use tokio::time::{Instant, sleep_until};

use super::guard::{Guard, heartbeat_interval};
use super::layout::{Compat, Entry, LockKind, first_ignoring};
use crate::Error;
use crate::error::Tolerate;
use crate::node::{self, join};
use crate::parents::create_lock_parents;
use crate::protected_node::ProtectedNode;
use crate::retry::{IN_FLIGHT_MAX, retry, retry_all, watch_event};

/// Where and how a contender creates its node.
#[derive(Debug, Clone)]
pub(crate) struct LockConfig {
    pub client: Client,
    pub path: String,
    pub compat: Compat,
    pub data: Vec<u8>,
    pub acl: AclList,
}

/// How a wait ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Wait {
    Ready,
    TimedOut,
    /// Another client deleted the contender's node.
    Evicted,
}

impl LockConfig {
    pub fn new(client: &Client, path: &str) -> Self {
        LockConfig {
            client: client.clone(),
            path: path.to_owned(),
            compat: Compat::default(),
            data: gethostname::gethostname().to_string_lossy().into_owned().into_bytes(),
            acl: AclList::open(),
        }
    }

    /// `None` if conflicting contenders are still ahead at the deadline.
    pub async fn acquire_until(
        &self,
        kind: LockKind,
        deadline: Option<Instant>,
    ) -> Result<Option<Guard>, Error> {
        loop {
            let node = self.enqueue(&self.path, kind).await?;
            match wait_for_turn(&node, deadline).await? {
                Wait::Ready => {
                    if let Some(guard) = Guard::confirm(node).await? {
                        return Ok(Some(guard));
                    }
                }
                Wait::TimedOut => return Ok(None),
                Wait::Evicted => {}
            }
        }
    }

    pub async fn acquire(&self, kind: LockKind) -> Result<Guard, Error> {
        let guard = self.acquire_until(kind, None).await?;
        Ok(guard.expect("a wait without a deadline does not time out"))
    }

    pub(super) async fn enqueue(&self, dir: &str, kind: LockKind) -> Result<ProtectedNode, Error> {
        let node =
            NewNode::from(CreateMode::EphemeralSequential).data(&self.data).acl(self.acl.clone());
        let prefix = self.compat.unique_prefix(kind);
        let mode = self.compat.parent_mode();
        let path = join(dir, &prefix);
        let parents = || create_lock_parents(&self.client, &self.path, &path, mode, &self.acl);
        Ok(ProtectedNode::create(&self.client, dir, &prefix, node, parents).await?)
    }
}

/// `None` if the timeout is too long for the clock.
pub(crate) fn deadline_after(timeout: Duration) -> Option<Instant> {
    Instant::now().checked_add(timeout)
}

pub(super) fn has_passed(deadline: Option<Instant>) -> bool {
    deadline.is_some_and(|deadline| Instant::now() >= deadline)
}

/// Waits until no conflicting contender precedes `node`, watching only the nearest one.
pub(super) async fn wait_for_turn(
    node: &ProtectedNode,
    deadline: Option<Instant>,
) -> Result<Wait, Error> {
    let client = &node.client;
    let dir = node::parent(&node.path).unwrap_or("/");
    loop {
        let names = node::children(client, dir).await?;
        if let Some(other) = first_ignoring(node.name(), &names) {
            let reason = format!(
                "this contender would not respect our lock, so both could hold it. It is of {}",
                other.advice()
            );
            return Err(Error::InvalidData { path: join(dir, other.name), reason });
        }
        let queue = in_order(client, dir, &names).await?;
        let Some(own) = queue.iter().position(|entry| entry.name == node.name()) else {
            return Ok(Wait::Evicted);
        };
        let Some(predecessor) =
            queue[..own].iter().rfind(|other| other.conflicts_with(&queue[own]))
        else {
            return Ok(Wait::Ready);
        };
        if has_passed(deadline) {
            return Ok(Wait::TimedOut);
        }
        let path = join(dir, predecessor.name);
        let mut watcher = client.watcher();
        // Unlike `exists`, `get` leaves no watch on a node that is already gone.
        let found = retry(client, || client.watching(&watcher).get(&path)).await;
        if found.tolerate(ErrorCode::NoNode)?.is_some() {
            match wait_for_event(node, &mut watcher, deadline).await? {
                Wait::Ready => {}
                ended => return Ok(ended),
            }
        }
    }
}

/// Waits for a watch. Reading the contender's own node meanwhile detects its deletion, and renews
/// the session often enough for the lock to start with a full lease.
pub(super) async fn wait_for_event(
    node: &ProtectedNode,
    watcher: &mut Watcher,
    deadline: Option<Instant>,
) -> Result<Wait, Error> {
    let client = &node.client;
    loop {
        let poll = Instant::now() + heartbeat_interval(client);
        tokio::select! {
            event = watch_event(client, watcher) => return Ok(event.map(|_| Wait::Ready)?),
            () = sleep_until(deadline.map_or(poll, |deadline| deadline.min(poll))) => {}
        }
        if has_passed(deadline) {
            return Ok(Wait::TimedOut);
        }
        if retry(client, || client.exists(&node.path)).await?.is_none() {
            return Ok(Wait::Evicted);
        }
    }
}

/// The contenders among the children of `dir`, oldest first.
pub(super) async fn in_order<'a>(
    client: &Client,
    dir: &str,
    names: &'a [String],
) -> Result<Vec<Entry<'a>>, Error> {
    let mut entries: Vec<_> = names.iter().filter_map(|name| Entry::parse(name)).collect();
    if !entries.iter().any(Entry::has_overflowed) {
        entries.sort_unstable_by_key(|entry| (entry.sequence, entry.name));
        return Ok(entries);
    }
    let mut by_creation = Vec::new();
    for some in entries.chunks(IN_FLIGHT_MAX) {
        let paths = Vec::from_iter(some.iter().map(|entry| join(dir, entry.name)));
        for (entry, stat) in some.iter().zip(retry_all(client, &paths, Client::exists).await) {
            by_creation.extend(stat?.map(|stat| (stat.czxid, *entry)));
        }
    }
    by_creation.sort_unstable_by_key(|(czxid, _)| *czxid);
    Ok(by_creation.into_iter().map(|(_, entry)| entry).collect())
}
