//! `DELETE /api/node`

use axum::extract::Query;
use client::{ErrorCode, PageCursor};
use history::Reservation;
use ops::subtree::{self, Deletion};
use serde::Deserialize;
use serde_json::json;

use crate::api::error::{Error, Result};
use crate::api::jobs::to_completion;
use crate::api::memory::{names_bytes, requests_bytes};
use crate::api::node::stat;
use crate::api::request::{Caller, NodePath};
use crate::json_response;

/// The most nodes in one transaction.
const BATCH: u32 = 500;
/// A delete gives up when other clients have added or removed about this many nodes meanwhile.
const SURPRISES_MAX: usize = 1000;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Parameters {
    path: NodePath,
    version: i32,
    #[serde(default)]
    recursive: bool,
}

pub(crate) async fn delete(caller: Caller, Query(query): Query<Parameters>) -> Result {
    let Parameters { path, version, recursive } = query;
    if !recursive {
        caller.client.delete(&path, Some(version)).await?;
        return Ok(json_response(&json!({ "deleted": 1 })));
    }
    if matches!(&*path, "/" | "/zookeeper" | "/zookeeper/quota") {
        return Err(Error::bad_request(format!("{} cannot be deleted", &*path)));
    }
    to_completion(async move {
        let mut deletion = Deletion::new(&caller.client);
        deletion.batch_bytes = caller.access.request_max_bytes() / 2;
        match delete_by_pages(&caller, &mut deletion, &path, version).await {
            Ok(()) => Ok(json_response(&json!({ "deleted": deletion.deleted }))),
            Err(error) => Err(error.with("deleted", deletion.deleted)),
        }
    })
    .await
}

/// Its memory is one page for each level, whatever the size of the subtree.
async fn delete_by_pages(
    caller: &Caller,
    deletion: &mut Deletion,
    top: &str,
    version: i32,
) -> Result<()> {
    let client = &caller.client;
    let error = |code| client::Error::new(code).at(top);
    if version != -1 && stat(client, top).await?.version != version {
        return Err(error(ErrorCode::BadVersion).into());
    }
    // The server checks the permission before the children, so nothing below is lost in vain.
    let expected = client.all_children_number(top).await?.unsigned_abs();
    match client.delete(top, Some(version)).await {
        Err(error) if error.code() == ErrorCode::NotEmpty => {}
        result => return Ok(result.map(|()| deletion.deleted += 1)?),
    }
    let mut parents = vec![top.to_owned()];
    let mut conflicts = 0;
    let mut parents_memory = caller.memory.empty();
    while let Some(parent) = parents.last() {
        let (leaves, inner, _memory) = first_children(caller, parent).await?;
        if leaves.is_empty() && inner.is_empty() {
            parents.pop();
        }
        match deletion.delete(&leaves).await {
            Err(error) if error.code() == ErrorCode::NotEmpty => conflicts += 1,
            result => result?,
        }
        if deletion.deleted + conflicts > expected as usize + SURPRISES_MAX {
            let error = error(ErrorCode::NotEmpty).because("other clients keep changing it");
            return Err(error.into());
        }
        parents.extend(inner);
        parents_memory.resize(names_bytes(&parents))?;
    }
    match client.delete(top, Some(version)).await {
        // The server removes an empty container itself.
        Err(error) if error.code() != ErrorCode::NoNode => return Err(error.into()),
        _ => deletion.deleted += 1,
    }
    Ok(())
}

/// Some children without children of their own, some with, and room for requests about them.
async fn first_children(
    caller: &Caller,
    parent: &str,
) -> Result<(Vec<String>, Vec<String>, Reservation)> {
    let client = &caller.client;
    let names = match client.children_page(parent, PageCursor::default(), BATCH).await {
        Err(error) if error.code() == ErrorCode::NoNode => Vec::new(),
        page => page?.children,
    };
    let memory = caller.memory.reserve(requests_bytes(parent, &names))?;
    let paths = names.iter().map(|name| subtree::path::join(parent, name));
    let stats: Vec<_> = paths.map(|path| (client.exists(&path), path)).collect();
    let mut leaves = Vec::new();
    let mut inner = Vec::new();
    for (stat, path) in stats {
        match stat.await? {
            Some(stat) if stat.num_children > 0 => inner.push(path),
            _ => leaves.push(path),
        }
    }
    Ok((leaves, inner, memory))
}
