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
    let is_same_machine = access.is_same_machine();
    let line = move || server.ports_line(is_same_machine);
    admin.port_lists.run_blocking(&access, line).await.unwrap_or_default()
}
