use proto::Access;
use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};

use crate::admin::commands::json::{Json, fields};
use crate::admin::context::Admin;

/// The paths that are read and written most.
pub(in crate::admin) async fn top(State(admin): State<Arc<Admin>>) -> Response {
    let server = &admin.server;
    let Some(stats) = server.path_stats() else {
        let text = "path statistics are off; set pathStats.enabled=true\n";
        return (StatusCode::NOT_FOUND, text).into_response();
    };
    let list = |access| -> Json {
        let top = stats.top(access, server.clock().monotonic_us()).into_iter();
        top.map(|(path, count)| fields([("path", (*path).into()), ("count", count.into())]))
            .collect()
    };
    let lists = fields([("reads", list(Access::Read)), ("writes", list(Access::Write))]);
    ([(CONTENT_TYPE, "application/json")], Json::from(lists).to_string()).into_response()
}
