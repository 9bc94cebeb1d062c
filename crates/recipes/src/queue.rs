//! The queue recipe.

use oxkeeper_client::{Client, CreateMode, ErrorCode, NewNode, Op};

use crate::error::Tolerate;
use crate::node::{self, join};
use crate::parents::create_parents;
use crate::retry::{retry, watch_event};
use crate::{Error, exactly_once};

const PREFIX: &str = "qn-";

/// A persistent first-in, first-out queue, shared with Curator's `SimpleDistributedQueue`.
///
/// A connection loss neither duplicates nor loses an item. An item is removed when it is taken, so
/// it is lost if the consumer crashes, or cancels the future during the removal. Each removal lists
/// the whole queue: keep it to thousands of items.
#[derive(Debug, Clone)]
pub struct Queue {
    client: Client,
    path: String,
}

impl Queue {
    /// The queue at `path`. Nothing is sent yet.
    pub fn new(client: &Client, path: &str) -> Self {
        Queue { client: client.clone(), path: path.to_owned() }
    }

    /// Appends an item.
    ///
    /// # Errors
    /// When the server refuses it, or the session ends. After an expiry the outcome is unknown.
    pub async fn push(&self, item: &[u8]) -> Result<(), Error> {
        oxkeeper_client::path::check(&self.path)?;
        let path = join(&self.path, PREFIX);
        loop {
            let node = NewNode::from(CreateMode::PersistentSequential).data(item);
            let op = Op::Create { path: &path, node };
            let pushed = exactly_once::apply(&self.client, &self.path, op).await;
            if pushed.tolerate(ErrorCode::NoNode)?.is_some() {
                return Ok(());
            }
            create_parents(&self.client, &path, CreateMode::Container).await?;
        }
    }

    /// Removes the oldest item; `None` if the queue is empty.
    ///
    /// # Errors
    /// As [`push`](Self::push).
    pub async fn try_pop(&self) -> Result<Option<Vec<u8>>, Error> {
        node::sync(&self.client, &self.path).await?;
        self.take_first(node::children(&self.client, &self.path).await?).await
    }

    /// Removes the oldest item, waiting for one if necessary.
    ///
    /// # Errors
    /// As [`push`](Self::push).
    pub async fn pop(&self) -> Result<Vec<u8>, Error> {
        loop {
            let mut watcher = self.client.watcher();
            let names = node::watch_children(&self.client, &watcher, &self.path).await?;
            if let Some(item) = self.take_first(names).await? {
                return Ok(item);
            }
            watch_event(&self.client, &mut watcher).await?;
        }
    }

    async fn take_first(&self, mut names: Vec<String>) -> Result<Option<Vec<u8>>, Error> {
        let client = &self.client;
        names.retain(|name| name.starts_with(PREFIX));
        names.sort_unstable();
        for name in names {
            let path = join(&self.path, &name);
            let found = retry(client, || client.get(&path)).await;
            let Some((data, _)) = found.tolerate(ErrorCode::NoNode)? else { continue };
            let op = Op::Delete { path: &path, version: None };
            let taken = exactly_once::apply(client, &self.path, op).await;
            if taken.tolerate(ErrorCode::NoNode)?.is_some() {
                return Ok(Some(data.bytes().unwrap_or_default().to_vec()));
            }
        }
        Ok(None)
    }
}
