//! `GET /ports`: the other ports of this server.

use std::sync::Arc;

use axum::Extension;
use axum::extract::State;

use crate::authorization::access::Access;
use crate::context::Admin;

pub(crate) async fn get(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
) -> String {
    let server = admin.server.clone();
    admin.port_lists.run_blocking(&access, move || server.ports_line()).await.unwrap_or_default()
}
