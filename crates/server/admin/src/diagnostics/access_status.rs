//! `GET /access_status`: this server's mode of access control, and what it has refused.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;

use crate::context::Admin;
use crate::http::route_error::json_response;

pub(crate) async fn get(State(admin): State<Arc<Admin>>) -> Response {
    json_response(&admin.server.access_status())
}
