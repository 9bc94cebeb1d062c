//! The web console: its files at `/console/`, and the JSON API at `/api/` (`docs/api.md`).
//!
//! This module has the guards and the routes that need the server's own state. The program adds
//! those that act as a client; they get an [`Access`] with each request.

mod access;
mod assets;
pub(super) mod browser;
mod guard;
mod mode;
mod overview;
mod sessions;

use std::sync::Arc;

use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::middleware::from_fn_with_state;
use axum::response::Response;
use axum::routing::{any, get, post};
use axum::{Extension, Router};

pub use self::access::{Access, MemberPort};
pub use self::mode::ConsoleMode;
pub(super) use self::overview::Overview;
use super::context::Admin;
use super::member_changes::{self, TransferQuery};
use super::route_error::RouteError;

/// All routes of the console, with `client_routes` among them.
pub(super) fn routes(admin: &Arc<Admin>, client_routes: Router) -> Router<Arc<Admin>> {
    let config = admin.server.config();
    mode::explain(config);
    if mode::is_displaced(config) {
        return Router::new();
    }
    // Commands at the root keep their index there.
    let has_free_root = !config.admin.command_url.trim_matches('/').is_empty();
    let api = Router::new()
        .route("/api/session", get(sessions::own))
        .route("/api/client", get(sessions::other))
        .route("/api/ensemble", get(overview::get))
        .route("/api/changes", get(changes))
        .route("/api/transfer-leader", post(transfer_leader))
        .route("/api/{*rest}", any(unknown))
        .merge(client_routes.with_state(()))
        .layer(from_fn_with_state(admin.clone(), guard::admit));
    assets::routes(has_free_root)
        .merge(api)
        .layer(from_fn_with_state(admin.clone(), guard::protect))
}

async fn changes(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, RouteError> {
    super::changes::require_enabled(&admin.server).map_err(|it| it.with("code", "disabled"))?;
    super::changes::get_for(&admin, access.ids().to_vec(), &uri, &headers).await
}

async fn transfer_leader(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
    query: Result<Query<TransferQuery>, QueryRejection>,
) -> Response {
    let (address, ids) = (access.address(), access.ids().to_vec());
    member_changes::transfer_for(admin, address, ids, access.require_operator(), query).await
}

async fn unknown() -> RouteError {
    RouteError::new(StatusCode::NOT_FOUND, "there is no such route; see docs/api.md")
}
