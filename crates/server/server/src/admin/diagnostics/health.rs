use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use axum::extract::State;
use axum::http::StatusCode;

use crate::admin::context::Admin;
use crate::status;

/// The liveness probe. It also succeeds while data is being loaded.
pub(in crate::admin) async fn live() -> &'static str {
    "ok\n"
}

/// The readiness probe: whether clients should be routed here.
pub(in crate::admin) async fn ready(State(admin): State<Arc<Admin>>) -> (StatusCode, String) {
    let server = &admin.server;
    let reason = match server.status().state() {
        status::State::Starting => "not ready: data is being loaded\n",
        status::State::Electing => "not ready: there is no leader\n",
        status::State::Stopping => "not ready: the server is being stopped\n",
        status::State::Serving if server.status().is_log_disk_full.load(Relaxed) => {
            "not ready: the disk of the transaction log is full; reads are served, writes wait\n"
        }
        status::State::Serving => return (StatusCode::OK, "ok\n".to_owned()),
    };
    let is_electing = server.status().state() == status::State::Electing;
    let cause = server.status().wait_reason().filter(|_| is_electing).map(|cause| cause + "\n");
    (StatusCode::SERVICE_UNAVAILABLE, format!("{reason}{}", cause.unwrap_or_default()))
}
