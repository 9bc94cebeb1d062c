//! `GET /api/revision`: whether a node, or the caller's access to it, has changed.
//!
//! The change feed leaves out a change that takes the caller's access away, so the console polls this.
//! Reading the node instead would send its value, and add a refusal to each dry run of access control.

use axum::Extension;
use axum::extract::Query;
use axum::response::Response;
use proto::path::path_prefixes;
use proto::perms;
use serde_json::json;

use crate::api::PathQuery;
use crate::authorization::access::Access;
use crate::http::route_error::json_response;

/// Bounds the work for a very long path.
const DEPTH_MAX: usize = 64;

pub(super) async fn get(
    Extension(access): Extension<Access>,
    Query(PathQuery { path }): Query<PathQuery>,
) -> Response {
    let may = |path: &str, wanted| access.would_allow(path, path, wanted);
    let stat = access.peek(&path).map(|(stat, _)| stat);
    let stat = stat.filter(|_| may(&path, perms::READ | perms::ADMIN));
    let readable = path_prefixes(&path).take(DEPTH_MAX).map(|node| may(node, perms::READ));
    json_response(&json!({
        "mzxid": stat.map(|stat| stat.mzxid.to_string()),
        "pzxid": stat.map(|stat| stat.pzxid.to_string()),
        "aversion": stat.map(|stat| stat.aversion),
        "readable": Vec::from_iter(readable),
    }))
}
