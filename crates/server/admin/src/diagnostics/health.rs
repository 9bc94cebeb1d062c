//! `GET /livez` and `GET /readyz`: the probes for orchestrators and load balancers.

use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use server::control;

use crate::context::Admin;

/// The liveness probe. It also succeeds while data is being loaded.
pub(crate) async fn live() -> &'static str {
    "ok\n"
}

/// The readiness probe: whether clients should be routed here.
pub(crate) async fn ready(State(admin): State<Arc<Admin>>) -> (StatusCode, String) {
    let server = &admin.server;
    let reason = match server.status().state() {
        control::State::Starting => "not ready: data is being loaded\n",
        control::State::Electing => "not ready: there is no leader\n",
        control::State::Draining | control::State::Stopping => {
            "not ready: the server is being stopped\n"
        }
        control::State::Serving if server.status().is_log_disk_full() => {
            "not ready: the disk of the transaction log is full; reads are served, writes wait\n"
        }
        control::State::Serving => return (StatusCode::OK, "ok\n".to_owned()),
    };
    let is_electing = server.status().state() == control::State::Electing;
    let cause = server.status().wait_reason().filter(|_| is_electing).map(|cause| cause + "\n");
    (StatusCode::SERVICE_UNAVAILABLE, format!("{reason}{}", cause.unwrap_or_default()))
}
