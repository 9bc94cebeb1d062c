//! `GET /metrics`: the page for Prometheus.

use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};

use super::gauges;
use crate::admin::authorization::access::Access;
use crate::admin::context::Admin;
use crate::observe::metrics::prometheus;

pub(in crate::admin) async fn get(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
) -> Response {
    let server = admin.server.clone();
    let with_process = server.config().prometheus.with_process;
    let page = move || {
        prometheus::page(gauges::all(&server), with_process) + &server.metrics().latencies.page()
    };
    match admin.scrapes.run_blocking(&access, page).await {
        Ok(page) => ([(CONTENT_TYPE, prometheus::CONTENT_TYPE)], page).into_response(),
        Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}
