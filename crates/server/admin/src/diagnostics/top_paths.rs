//! `GET /top_paths`: the paths that are read and written most.

use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use proto::Access;
use server::control::ServerHandle;

use crate::commands::json::{Json, fields};
use crate::context::Admin;

/// The paths that are read and written most.
pub(crate) async fn top(State(admin): State<Arc<Admin>>) -> Response {
    let server = &admin.server;
    let (Some(reads), Some(writes)) = (list(server, Access::Read), list(server, Access::Write))
    else {
        let text = "path statistics are off; set pathStats.enabled=true\n";
        return (StatusCode::NOT_FOUND, text).into_response();
    };

    let lists = fields([("reads", reads), ("writes", writes)]);
    ([(CONTENT_TYPE, "application/json")], Json::from(lists).to_string()).into_response()
}

fn list(server: &ServerHandle, access: Access) -> Option<Json> {
    let top = server.top_paths(access)?.into_iter();
    let rows = top.map(|(path, count)| fields([("path", (*path).into()), ("count", count.into())]));
    Some(rows.collect())
}
