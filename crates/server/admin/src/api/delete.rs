//! `DELETE /api/node`

use axum::extract::Query;
use client::{ErrorCode, Stat};
use history::Reservation;
use ops::subtree::{Deletion, Removable};
use serde::Deserialize;
use serde_json::json;

use crate::api::error::{Error, Result};
use crate::api::jobs::to_completion;
use crate::api::memory::{names_bytes, request_bytes};
use crate::api::node::stat;
use crate::api::request::{Caller, NodePath};
use crate::json_response;

/// The most nodes in one transaction.
const BATCH: usize = 500;
/// What the nodes that are listed and deleted together may take.
const ROUND_BYTES: usize = 512 << 10;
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
        deletion.batch_nodes = BATCH;
        match delete_in_rounds(&caller, &mut deletion, &path, version).await {
            Ok(()) => Ok(json_response(&json!({ "deleted": deletion.deleted }))),
            Err(error) => Err(error.with("deleted", deletion.deleted)),
        }
    })
    .await
}

/// Each round deletes the first nodes of a walk, so memory does not grow with the subtree.
async fn delete_in_rounds(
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
    // A round that reaches no leaf is continued at its deepest node.
    let mut tops = vec![top.to_owned()];
    let mut tops_memory = caller.memory.empty();
    while let Some(parent) = tops.last() {
        let Round { removable, last, _memory } = list_round(caller, parent)?;
        match last {
            None => drop(tops.pop()),
            Some(deepest) if removable.is_empty() => tops.push(deepest),
            Some(_) => match deletion.delete(&removable).await {
                Err(error) if error.code() == ErrorCode::NotEmpty => {}
                result => result?,
            },
        }
        if deletion.deleted + deletion.spared > expected as usize + SURPRISES_MAX {
            let error = error(ErrorCode::NotEmpty).because("other clients keep changing it");
            return Err(error.into());
        }
        tops_memory.resize(names_bytes(&tops))?;
    }
    match client.delete(top, Some(version)).await {
        // The server removes an empty container itself.
        Err(error) if error.code() != ErrorCode::NoNode => return Err(error.into()),
        _ => deletion.deleted += 1,
    }
    Ok(())
}

/// The first descendants of a node.
struct Round {
    /// Those whose subtrees were listed to the end, children first.
    removable: Vec<String>,
    /// `None` if there is no descendant.
    last: Option<String>,
    /// For the requests about them.
    _memory: Reservation,
}

fn list_round(caller: &Caller, top: &str) -> Result<Round> {
    let mut bytes = 0;
    let nodes = caller.access.first_descendants(top, |path| {
        bytes += request_bytes(path.len());
        bytes < ROUND_BYTES
    });
    let nodes = nodes.map_err(|path| client::Error::new(ErrorCode::NoAuth).at(&path))?;
    let memory = caller.memory.reserve(bytes)?;
    let last = nodes.last().map(|(path, _)| path.clone());
    let mut removable = Removable::default();
    for (path, children) in nodes {
        removable.add(path, &Stat { num_children: children as i32, ..Stat::default() });
    }
    let removable = removable.finish().0.into_iter().map(|node| node.path).collect();
    Ok(Round { removable, last, _memory: memory })
}
