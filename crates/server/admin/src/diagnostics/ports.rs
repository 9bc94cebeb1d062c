//! `GET /ports`: the other ports of this server.

use std::sync::Arc;

use axum::extract::State;

use crate::context::Admin;

pub(crate) async fn get(State(admin): State<Arc<Admin>>) -> String {
    admin.server.ports_line()
}
