//! `GET /api/search`

use axum::extract::Query;
use client::Data;
use serde::Deserialize;
use serde_json::json;

use crate::api::error::{Error, Result};
use crate::api::request::{Caller, NodePath, limit};
use crate::api::step::Step;
use crate::json_response;

const TEXT_MAX_BYTES: usize = 1000;
/// How much of the data is shown on each side of a match.
const CONTEXT_BYTES: usize = 40;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Parameters {
    #[serde(default)]
    path: NodePath,
    #[serde(default)]
    name: String,
    #[serde(default)]
    data: String,
    limit: Option<u32>,
    cursor: Option<String>,
}

pub(crate) async fn search(caller: Caller, Query(query): Query<Parameters>) -> Result {
    let limit = limit(query.limit, 100, 1000)? as usize;
    let name = query.name.to_ascii_lowercase();
    let data = query.data.to_ascii_lowercase();
    if !(1..=TEXT_MAX_BYTES).contains(&name.len().max(data.len())) {
        return Err(Error::bad_request(format!(
            "give name or data, of 1 to {TEXT_MAX_BYTES} bytes"
        )));
    }
    let _slot = caller.api.jobs.searches.acquire(&caller.access).await;
    let mut step = Step::new(&caller, &query.path, query.cursor.as_deref(), !data.is_empty())?;
    let mut matches = Vec::new();
    while matches.len() < limit
        && let Some(node) = step.next().await?
    {
        let excerpt =
            node.data.as_ref().and_then(Data::bytes).and_then(|bytes| excerpt(bytes, &data));
        let is_in_name = !name.is_empty() && ends_in_name(&node.path.to_ascii_lowercase(), &name);
        if is_in_name || excerpt.is_some() {
            let place = if is_in_name { "name" } else { "data" };
            matches.push(step.keep(json!({ "path": node.path, "in": place, "excerpt": excerpt }))?);
        }
    }
    Ok(json_response(&step.finish(json!({ "matches": matches }))))
}

/// Whether `wanted` occurs in the path and ends in its last name. So a path finds its own node, and
/// not the descendants.
fn ends_in_name(path: &str, wanted: &str) -> bool {
    let wanted = if wanted.len() > 1 { wanted.trim_end_matches('/') } else { wanted };
    let name_start = path.rfind('/').map_or(0, |slash| slash + 1);
    path.rfind(wanted).is_some_and(|at| !wanted.is_empty() && at + wanted.len() > name_start)
}

/// The surroundings of the first occurrence of `wanted`, which is in lower case.
fn excerpt(data: &[u8], wanted: &str) -> Option<String> {
    let text = String::from_utf8_lossy(data);
    let at = text.to_ascii_lowercase().find(wanted)?;
    let start = text.floor_char_boundary(at.saturating_sub(CONTEXT_BYTES));
    let end = text.floor_char_boundary(at + wanted.len() + CONTEXT_BYTES);
    Some(text[start..end].to_owned())
}
