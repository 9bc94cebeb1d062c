//! The barrier recipe.

use oxkeeper_client::{Client, CreateMode, ErrorCode};

use crate::error::Tolerate;
use crate::retry::{retry, watch_event};
use crate::{Error, create_parents, node};

/// Blocks clients while a node exists, shared with Curator's `DistributedBarrier` and kazoo's
/// `Barrier`.
#[derive(Debug, Clone)]
pub struct Barrier {
    client: Client,
    path: String,
}

impl Barrier {
    /// The barrier at `path`. Nothing is sent yet.
    pub fn new(client: &Client, path: &str) -> Self {
        Barrier { client: client.clone(), path: path.to_owned() }
    }

    /// Sets the barrier. It outlives the session.
    ///
    /// # Errors
    /// When the server refuses the node, or the session ends.
    pub async fn set(&self) -> Result<(), Error> {
        let client = &self.client;
        let path = self.path.as_str();
        loop {
            let created = retry(client, || client.create(path, CreateMode::Persistent)).await;
            if created.tolerate(ErrorCode::NodeExists).tolerate(ErrorCode::NoNode)?.is_some() {
                return Ok(());
            }
            create_parents(client, path, CreateMode::Container).await?;
        }
    }

    /// Removes the barrier, if it is set.
    ///
    /// # Errors
    /// When the server refuses the deletion, or the session ends.
    pub async fn remove(&self) -> Result<(), Error> {
        let deleted = retry(&self.client, || self.client.delete(&self.path, None)).await;
        Ok(deleted.tolerate(ErrorCode::NoNode).map(drop)?)
    }

    /// Waits until the barrier is removed, even if it is set again at once. Cancel safe.
    ///
    /// # Errors
    /// When an ACL forbids reading, or the session ends.
    pub async fn wait(&self) -> Result<(), Error> {
        let client = &self.client;
        let path = self.path.as_str();
        node::sync(client, path).await?;
        let mut watcher = client.watcher();
        let mut first = None;
        loop {
            let found = retry(client, || client.watching(&watcher).get(path)).await;
            let Some((_, stat)) = found.tolerate(ErrorCode::NoNode)? else { return Ok(()) };
            if *first.get_or_insert(stat.czxid) != stat.czxid {
                return Ok(());
            }
            watch_event(client, &mut watcher).await?;
        }
    }
}
