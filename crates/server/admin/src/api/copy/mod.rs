//! `POST /api/copy` and `POST /api/move`

mod late_acls;
mod plan;

use std::sync::Arc;

use axum::extract::Query;
use axum::http::StatusCode;
use ops::subtree::copy::{Action, Checks, Writer};
use recipes::Parents;
use serde::Deserialize;
use serde_json::json;

use self::late_acls::LateAcls;
use self::plan::Plan;
use crate::api::error::{Error, Result, is_outcome_unknown};
use crate::api::jobs::to_completion;
use crate::api::memory::{parents_bytes, request_bytes};
use crate::api::node::require_same;
use crate::api::request::{Caller, NodePath, PATHS_SHOWN, ShownZxid};
use crate::json_response;

/// A transaction is in its parts, its request, the send buffer and the request's future.
const TRANSACTION_COPIES: usize = 4;
const READS_IN_FLIGHT: usize = 256;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Parameters {
    path: NodePath,
    to: NodePath,
    #[serde(default)]
    dry_run: bool,
    #[serde(default)]
    confirm: bool,
    czxid: Option<ShownZxid>,
}

pub(crate) async fn copy_subtree(caller: Caller, Query(query): Query<Parameters>) -> Result {
    to_completion(run(Arc::new(caller), query, Action::Copy)).await
}

pub(crate) async fn move_subtree(caller: Caller, Query(query): Query<Parameters>) -> Result {
    to_completion(run(Arc::new(caller), query, Action::Move)).await
}

async fn run(caller: Arc<Caller>, query: Parameters, action: Action) -> Result {
    let Parameters { path, to, dry_run, confirm, czxid } = query;
    let plan = Plan::new(&caller, &path, &to, action).await?;
    require_same(&path, &plan.top().stat, czxid)?;
    let nodes = &plan.nodes.list;
    let request_max_bytes = caller.access.request_max_bytes();
    let moving = plan.moving;
    let mut writer = Writer::new(&caller.client, nodes, moving, request_max_bytes, READS_IN_FLIGHT);
    let longest = nodes.iter().map(|node| node.source.len()).fold(0, usize::max);
    let reads = READS_IN_FLIGHT.min(nodes.len()) * request_bytes(longest);
    let transactions = TRANSACTION_COPIES * writer.transaction_bytes();
    let _memory = caller.memory.reserve(transactions + reads + parents_bytes(&to))?;
    if !dry_run {
        if plan.opens && !confirm {
            let text =
                format!("{}. Nothing was changed; to proceed, pass confirm=true", plan.warnings[0]);
            return Err(Error::new(StatusCode::CONFLICT, text));
        }
        let parents = Parents::create(&caller.client, &to, &plan.top().acl).await?;
        let late_acls = (moving == Some(Checks::Counters)).then(|| LateAcls::watch(&caller));
        let written = writer.write().await;
        written.and(parents.finish().await).map_err(|error| {
            let error = Error::part_way(&error, &writer.state(is_outcome_unknown(&error)));
            error.with("created", writer.created).with("deleted", writer.deleted)
        })?;
        if let Some(late_acls) = late_acls {
            late_acls.take_along(&caller, &plan).await?;
        }
    }
    let mut answer = json!({
        "nodes": nodes.len(),
        "ephemerals": plan.ephemerals,
        "warnings": plan.warnings,
        "dry_run": dry_run,
    });
    if dry_run {
        answer["paths"] = nodes.iter().take(PATHS_SHOWN).map(|node| &*node.target).collect();
    }
    Ok(json_response(&answer))
}
