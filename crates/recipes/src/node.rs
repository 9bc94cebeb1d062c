//! Paths and child lists.

use oxkeeper_client::{Client, Error, ErrorCode, Watcher};
pub(crate) use proto::path::{join, parent_node as parent};

use crate::error::Tolerate;
use crate::retry::retry;

/// Joins a name from the caller, which must be a single valid path component.
pub(crate) fn checked_join(parent: &str, name: &str, what: &str) -> Result<String, crate::Error> {
    oxkeeper_client::path::check(parent)?;
    let path = join(parent, name);
    if name.is_empty() || name.contains('/') || oxkeeper_client::path::check(&path).is_err() {
        return Err(crate::Error::InvalidArgument(format!(
            "invalid {what} {name:?}: it must be a node name, without slashes or control characters"
        )));
    }
    Ok(path)
}

pub(crate) fn name(path: &str) -> &str {
    proto::path::name(path).unwrap_or(path)
}

/// The children of a node; none if the node is missing.
pub(crate) async fn children(client: &Client, path: &str) -> Result<Vec<String>, Error> {
    let names = retry(client, || client.children(path)).await;
    Ok(names.tolerate(ErrorCode::NoNode)?.unwrap_or_default())
}

/// Like [`children`], with a watch that also fires when a missing node is created.
pub(crate) async fn watch_children(
    client: &Client,
    watcher: &Watcher,
    path: &str,
) -> Result<Vec<String>, Error> {
    let watching = client.watching(watcher);
    loop {
        let names = retry(client, || watching.children(path)).await;
        if let Some(names) = names.tolerate(ErrorCode::NoNode)? {
            return Ok(names);
        }
        if retry(client, || watching.exists(path)).await?.is_none() {
            return Ok(Vec::new());
        }
    }
}

/// Makes later reads see every write that has completed anywhere in the ensemble.
pub(crate) async fn sync(client: &Client, path: &str) -> Result<(), Error> {
    retry(client, || client.sync(path)).await
}
