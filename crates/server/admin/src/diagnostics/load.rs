//! `GET /load`: who causes the load on this server, its slow requests and its events.

use std::collections::BTreeMap;
use std::sync::Arc;

use admin_types::query::Query;
use axum::Extension;
use axum::body::{Body, to_bytes};
use axum::extract::{self, State};
use axum::http::StatusCode;
use axum::response::Response;
use serde_json::json;

use crate::authorization::access::Access;
use crate::authorization::gate::Action;
use crate::context::Admin;
use crate::http::route_error::{RouteError, json_response};

pub(crate) async fn get(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
    extract::Query(parameters): extract::Query<BTreeMap<String, String>>,
) -> Response {
    let caller = access.clone();
    let report = move || {
        let query = Query::parse(parameters.iter().map(|(name, value)| (&**name, &**value)));
        let query = query.map_err(|why| RouteError::new(StatusCode::BAD_REQUEST, why))?;
        Ok(json!(caller.load_report(&query)?))
    };
    admin.commands.answer(&access, report).await
}

/// Sets the threshold of slow requests until the next restart.
pub(crate) async fn put_threshold(
    Extension(access): Extension<Access>,
    body: Body,
) -> Result<(Extension<Action>, Response), RouteError> {
    const BODY_MAX_BYTES: usize = 64;
    let body = to_bytes(body, BODY_MAX_BYTES).await.unwrap_or_default();
    let threshold_ms = admin_types::slow::parse_threshold_ms(&body)
        .map_err(|why| RouteError::new(StatusCode::BAD_REQUEST, why))?;
    let action = access.set_slow_threshold(threshold_ms)?;
    Ok((Extension(action), json_response(&json!({ "threshold_ms": threshold_ms }))))
}
