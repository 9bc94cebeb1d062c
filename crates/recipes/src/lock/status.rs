//! Lists the holders and waiters of a lock.

use oxkeeper_client::{Client, Data, ErrorCode, SessionId, Stat};

use super::layout::{LockKind, SEMAPHORE_PERMITS, SEMAPHORE_QUEUE};
use super::waiting::in_order;
use crate::Error;
use crate::error::Tolerate;
use crate::node::{self, join};
use crate::retry::{IN_FLIGHT_MAX, retry, retry_all};

/// A holder of a lock, or a waiter.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Contender {
    /// The path of its node.
    pub path: String,
    /// What it asks for.
    pub kind: LockKind,
    /// Whether it holds the lock.
    pub is_holder: bool,
    /// Its fencing token.
    pub token: i64,
    /// The session that owns its node.
    pub session: SessionId,
    /// When it joined the queue, in milliseconds since 1970.
    pub created_ms: i64,
    /// The data of its node: a candidate's id, a host name, or Curator's default, an IP address.
    pub identity: String,
}

/// The contenders for the lock, semaphore or election at `path`, in queue order. They may use
/// these recipes, Curator or kazoo.
///
/// # Errors
/// When the path is invalid, an ACL forbids reading, or the session ends.
pub async fn contenders(client: &Client, path: &str) -> Result<Vec<Contender>, Error> {
    contenders_abridged(client, path, usize::MAX).await
}

/// As [`contenders`], with only the first `max_bytes` of each identity, which can be very long.
///
/// # Errors
/// As [`contenders`].
pub async fn contenders_abridged(
    client: &Client,
    path: &str,
    max_bytes: usize,
) -> Result<Vec<Contender>, Error> {
    node::sync(client, path).await?;
    let names = node::children(client, path).await?;
    let mut all = read_queue(client, path, &names, max_bytes).await?;
    let readers = all.iter().take_while(|contender| contender.kind == LockKind::Read).count();
    all.iter_mut().take(readers.max(1)).for_each(|contender| contender.is_holder = true);
    if names.iter().any(|name| name == SEMAPHORE_PERMITS) {
        all.extend(semaphore_contenders(client, path, max_bytes).await?);
    }
    Ok(all)
}

async fn semaphore_contenders(
    client: &Client,
    path: &str,
    max_bytes: usize,
) -> Result<Vec<Contender>, Error> {
    let permits = join(path, SEMAPHORE_PERMITS);
    let queue = join(path, SEMAPHORE_QUEUE);
    let names = node::children(client, &permits).await?;
    let mut all = read_queue(client, &permits, &names, max_bytes).await?;
    all.retain(|permit| permit.kind == LockKind::Permit);
    if all.is_empty() {
        return Ok(all);
    }
    all.iter_mut().for_each(|permit| permit.is_holder = true);
    let names = node::children(client, &queue).await?;
    let mut waiters = read_queue(client, &queue, &names, max_bytes).await?;
    // The head of the queue has created its permit node and stays queued until that is valid.
    if let (Some(last), Some(head)) = (all.last_mut(), waiters.first())
        && last.session == head.session
        && last.token > head.token
    {
        last.is_holder = false;
        waiters.remove(0);
    }
    all.extend(waiters.into_iter().map(|waiter| Contender { kind: LockKind::Permit, ..waiter }));
    Ok(all)
}

async fn read_queue(
    client: &Client,
    dir: &str,
    names: &[String],
    max_bytes: usize,
) -> Result<Vec<Contender>, Error> {
    // A caller that abridges identities has no room for many whole ones.
    let window = if max_bytes == usize::MAX { IN_FLIGHT_MAX } else { 1 };
    let mut all = Vec::new();
    for entries in in_order(client, dir, names).await?.chunks(window) {
        let paths = Vec::from_iter(entries.iter().map(|entry| join(dir, entry.name)));
        let nodes = retry_all(client, &paths, Client::get).await;
        for ((entry, path), node) in entries.iter().zip(paths).zip(nodes) {
            let node = node.tolerate(ErrorCode::NoNode)?;
            all.extend(node.map(|node| contender(path, entry.kind, &node, max_bytes)));
        }
    }
    Ok(all)
}

/// The head of the queue among `names`.
pub(crate) async fn first_contender(
    client: &Client,
    dir: &str,
    names: &[String],
) -> Result<Option<Contender>, Error> {
    for entry in in_order(client, dir, names).await? {
        let path = join(dir, entry.name);
        if let Some(node) = retry(client, || client.get(&path)).await.tolerate(ErrorCode::NoNode)? {
            let first = contender(path, entry.kind, &node, usize::MAX);
            return Ok(Some(Contender { is_holder: true, ..first }));
        }
    }
    Ok(None)
}

fn contender(path: String, kind: LockKind, node: &(Data, Stat), max_bytes: usize) -> Contender {
    let (data, stat) = node;
    Contender {
        path,
        kind,
        is_holder: false,
        token: stat.czxid.0,
        session: SessionId(stat.ephemeral_owner),
        created_ms: stat.ctime_ms,
        identity: abridged(data.bytes().unwrap_or_default(), max_bytes),
    }
}

fn abridged(bytes: &[u8], max_bytes: usize) -> String {
    String::from_utf8_lossy(&bytes[..bytes.len().min(max_bytes)]).into_owned()
}
