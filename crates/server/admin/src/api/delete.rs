//! `DELETE /api/node`

use axum::extract::Query;
use client::{Client, ErrorCode, Stat};
use history::Reservation;
use ops::subtree::{Deletion, PART_BYTES, Removable, Seen, Unguarded, delete_together};
use serde::Deserialize;
use serde_json::json;

use crate::api::error::{Error, Result};
use crate::api::jobs::to_completion;
use crate::api::memory::{names_bytes, request_bytes};
use crate::api::node::require_version;
use crate::api::request::{Caller, NodePath, ShownZxid};
use crate::json_response;

/// The most nodes in one transaction.
const BATCH: usize = 500;
/// What the nodes that are listed and deleted together may take.
const ROUND_BYTES: usize = 512 << 10;
/// A delete gives up when other clients have added or removed about this many nodes meanwhile.
const SURPRISES_MAX: usize = 1000;
/// How often the rest of a subtree is tried as one transaction, while others change it.
const ATOMIC_ATTEMPTS: usize = 5;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Parameters {
    path: NodePath,
    version: i32,
    mzxid: Option<ShownZxid>,
    #[serde(default)]
    recursive: bool,
    /// The `zxid` and the `nodes` of a preview. A later node is not deleted.
    listed: Option<ShownZxid>,
    nodes: Option<usize>,
    #[serde(default)]
    confirm: bool,
}

pub(crate) async fn delete(caller: Caller, Query(query): Query<Parameters>) -> Result {
    if !query.recursive {
        query.delete_top(&caller.client, &[]).await.map_err(Error::of_guarded)?;
        return Ok(json_response(&json!({ "deleted": 1 })));
    }
    if matches!(&*query.path, "/" | "/zookeeper" | "/zookeeper/quota") {
        return Err(Error::bad_request(format!("{} cannot be deleted", &*query.path)));
    }
    to_completion(async move {
        let mut deletion = Deletion::new(&caller.client);
        deletion.batch_bytes = caller.access.request_max_bytes() / 2;
        deletion.batch_nodes = BATCH;
        match delete_in_rounds(&caller, &mut deletion, &query).await {
            Ok(()) => Ok(json_response(&json!({ "deleted": deletion.deleted }))),
            Err(error) => Err(error.with("deleted", deletion.deleted)),
        }
    })
    .await
}

impl Parameters {
    /// Deletes the nodes `below` and then the top, in one transaction.
    async fn delete_top(&self, client: &Client, below: &[String]) -> Result<(), client::Error> {
        let (path, version) = (&*self.path, self.version);
        match self.mzxid {
            Some(ShownZxid(mzxid)) => {
                let seen = Seen { path: path.to_owned(), version, mzxid };
                require_version(client, &seen).await?;
                seen.delete(client, below, Unguarded::accepted_if(self.confirm)).await
            }
            None => delete_together(client, path, version, below).await,
        }
    }
}

/// Each round deletes the first nodes of a walk, so memory does not grow with the subtree. The last
/// round includes the top, so that no client can create its node again in between.
async fn delete_in_rounds(
    caller: &Caller,
    deletion: &mut Deletion,
    query: &Parameters,
) -> Result<()> {
    let (client, top) = (&caller.client, &*query.path);
    let expected = client.all_children_number(top).await?.unsigned_abs() as usize;
    // The server checks permission and version before the children, so nothing below is lost in vain.
    match query.delete_top(client, &[]).await {
        Err(error) if error.code() == ErrorCode::NotEmpty => {}
        result => return result.map(|()| deletion.deleted += 1).map_err(Error::of_guarded),
    }
    if query.nodes.is_some_and(|listed| expected >= listed) {
        return Err(unlisted(top));
    }
    // A round that reaches no leaf is continued at its deepest node.
    let mut tops = vec![top.to_owned()];
    let mut tops_memory = caller.memory.empty();
    let mut atomic_attempts = 0;
    while let Some(parent) = tops.last() {
        let Round { removable, last, is_whole, _memory } =
            list_round(caller, parent, query.listed)?;
        let bytes: usize = removable.iter().map(|path| path.len() + PART_BYTES).sum();
        let fits = removable.len() < BATCH && bytes + 2 * top.len() < deletion.batch_bytes;
        match last {
            None => drop(tops.pop()),
            Some(_) if parent == top && is_whole && fits && atomic_attempts < ATOMIC_ATTEMPTS => {
                atomic_attempts += 1;
                match query.delete_top(client, &removable).await {
                    Err(error)
                        if matches!(error.code(), ErrorCode::NotEmpty | ErrorCode::NoNode) => {}
                    Err(error) => return Err(Error::of_guarded(error)),
                    Ok(()) => {
                        deletion.deleted += removable.len() + 1;
                        return Ok(());
                    }
                }
            }
            Some(deepest) if removable.is_empty() => tops.push(deepest),
            Some(_) => match deletion.delete(&removable).await {
                Err(error) if error.code() == ErrorCode::NotEmpty => {}
                result => result?,
            },
        }
        if deletion.deleted + deletion.spared > expected + SURPRISES_MAX {
            let error = client::Error::new(ErrorCode::NotEmpty).at(top);
            return Err(error.because("other clients keep changing it").into());
        }
        tops_memory.resize(names_bytes(&tops))?;
    }
    match query.delete_top(client, &[]).await {
        // The server removes an empty container itself.
        Err(error) if error.code() != ErrorCode::NoNode => return Err(Error::of_guarded(error)),
        _ => deletion.deleted += 1,
    }
    Ok(())
}

fn unlisted(path: &str) -> Error {
    let error = client::Error::new(ErrorCode::NotEmpty).at(path);
    error.because("another client has created a node since the preview").into()
}

/// The first descendants of a node.
struct Round {
    /// Those whose subtrees were listed to the end, children first.
    removable: Vec<String>,
    /// `None` if there is no descendant.
    last: Option<String>,
    /// Whether `removable` has all descendants.
    is_whole: bool,
    /// For the requests about them.
    _memory: Reservation,
}

fn list_round(caller: &Caller, top: &str, listed: Option<ShownZxid>) -> Result<Round> {
    let mut bytes = 0;
    let nodes = caller.access.first_descendants(top, |path| {
        bytes += request_bytes(path.len());
        bytes < ROUND_BYTES
    });
    let nodes = nodes.map_err(|path| client::Error::new(ErrorCode::NoAuth).at(&path))?;
    let memory = caller.memory.reserve(bytes)?;
    let last = nodes.last().map(|(path, _)| path.clone());
    let mut removable = Removable::default();
    for (path, stat) in nodes {
        if listed.is_some_and(|ShownZxid(listed)| stat.czxid > listed) {
            return Err(unlisted(&path));
        }
        // Ephemerals go too.
        removable.add(path, &Stat { ephemeral_owner: 0, ..stat });
    }
    let removable = removable.finish().0.into_iter().map(|node| node.path).collect();
    Ok(Round { removable, last, is_whole: bytes < ROUND_BYTES, _memory: memory })
}
