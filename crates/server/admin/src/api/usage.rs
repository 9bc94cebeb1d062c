//! `GET /api/usage`: what `oxkeeper du` shows, in steps whose figures the caller adds up.

use axum::extract::Query;
use ops::subtree::Share;
use ops::subtree::path::{join, relative};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::api::error::Result;
use crate::api::request::{Caller, NodePath};
use crate::api::step::Step;
use crate::json_response;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Parameters {
    #[serde(default)]
    path: NodePath,
    cursor: Option<String>,
}

pub(crate) async fn usage(caller: Caller, Query(query): Query<Parameters>) -> Result {
    let top = &*query.path;
    let _slot = caller.api.jobs.searches.acquire(&caller.access).await;
    let mut step = Step::new(&caller, top, query.cursor.as_deref(), false)?;
    let mut shares = Vec::new();
    let mut open: Option<Share> = None;
    while let Some(node) = step.next().await? {
        let child = relative(&node.path, top).and_then(|below| below.split('/').nth(1));
        let path = child.map_or_else(|| top.to_owned(), |name| join(top, name));
        if let Some(share) = open.take_if(|share| share.path != path) {
            shares.push(step.keep(to_json(&share))?);
        }
        let share = open.get_or_insert_with(|| Share { path, ..Share::default() });
        share.nodes += 1;
        share.bytes += u64::from(node.size.unsigned_abs());
    }
    shares.extend(open.as_ref().map(to_json));
    Ok(json_response(&step.finish(json!({ "shares": shares }))))
}

fn to_json(Share { path, nodes, bytes }: &Share) -> Value {
    json!({ "path": path, "nodes": nodes, "bytes": bytes })
}
