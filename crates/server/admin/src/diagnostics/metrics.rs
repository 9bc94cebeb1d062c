//! `GET /metrics`: the page for Prometheus.

use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use server::control::PROMETHEUS_CONTENT_TYPE;

use crate::authorization::access::Access;
use crate::context::Admin;

pub(crate) async fn get(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
) -> Response {
    let server = admin.server.clone();
    let page = move || server.prometheus_page();
    match admin.scrapes.run_blocking(&access, page).await {
        Ok(page) => ([(CONTENT_TYPE, PROMETHEUS_CONTENT_TYPE)], page).into_response(),
        Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}
