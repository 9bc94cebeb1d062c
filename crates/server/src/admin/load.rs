//! `GET /load`: who causes the load on this server.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Extension;
use axum::extract::{self, State};
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use serde_json::json;
use tenancy::query::Query;
use tokio::task::spawn_blocking;

use super::auth;
use super::context::{Admin, Caller};

pub(super) async fn get(
    State(admin): State<Arc<Admin>>,
    Extension(caller): Extension<Caller>,
    extract::Query(parameters): extract::Query<BTreeMap<String, String>>,
    headers: HeaderMap,
) -> Response {
    let report = move || {
        // As on the client port, a caller without credentials is known by its address.
        let credentials = auth::header(&headers);
        if let Err(refusal) = auth::check(&admin.server, credentials.or(Some("ip")), &caller) {
            let status = credentials.map_or(StatusCode::UNAUTHORIZED, |_| refusal.status);
            return error(status, &format!("{}: this needs all permissions on /", refusal.text));
        }
        match Query::parse(parameters.iter().map(|(name, value)| (&**name, &**value))) {
            Ok(query) => answer(StatusCode::OK, &json!(admin.server.load_report(&query))),
            Err(why) => error(StatusCode::BAD_REQUEST, &why),
        }
    };
    let failed = |_| error(StatusCode::INTERNAL_SERVER_ERROR, "the report failed; see the log");
    spawn_blocking(report).await.unwrap_or_else(failed)
}

fn error(status: StatusCode, message: &str) -> Response {
    answer(status, &json!({ "error": message }))
}

fn answer(status: StatusCode, body: &serde_json::Value) -> Response {
    (status, [(CONTENT_TYPE, "application/json")], format!("{body}\n")).into_response()
}
