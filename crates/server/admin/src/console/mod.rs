//! The web console: its files at `/console/`, and the JSON API at `/api/`
//! (`docs/reference/api.md`).
//!
//! This module has the guards and the routes that need the server's own state. `api` has
//! those that act as a client; they get an [`Access`] with each request.

mod assets;
pub(super) mod browser;
mod figures;
mod guard;
mod overview;
mod revision;
mod sessions;
pub(super) mod sign_in;

use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::Response;
use config::Config;
use rbac::Capability::Observe;

pub(super) use self::guard::guard;
pub(super) use self::overview::Overview;
use super::authorization::access::Access;
use super::authorization::routes::Requirement::{self, Client, Public, SignIn};
use super::authorization::routes::Routes;
use super::context::Admin;
use super::http::route_error::RouteError;
use super::members;

/// All routes of the console, with `client_routes` among them.
pub(super) fn routes(config: &Config, client_routes: Routes) -> Routes<Arc<Admin>> {
    if config.admin.console.is_displaced {
        return Routes::default();
    }
    // Commands at the root keep their index there.
    let has_free_root = !config.admin.command_url.trim_matches('/').is_empty();
    let mut routes = assets::routes(has_free_root)
        .route("POST /console/sign-in", Public, sign_in::redeem)
        .route("GET /api/session", SignIn, sessions::own)
        .route("GET /api/client", Requirement::Capability(Observe, "session"), sessions::other)
        .route("GET /api/sessions", super::sessions::LIST, super::sessions::list)
        .route("POST /api/close-session", super::sessions::CLOSE, super::sessions::close)
        .route("GET /api/ensemble", Client, overview::get)
        .route("GET /api/figures", Client, figures::get)
        .route("GET /api/revision", Client, revision::get)
        .route("GET /api/changes", Client, changes)
        .route(
            "POST /api/transfer-leader",
            members::changes::TRANSFER,
            members::changes::transfer_leader,
        )
        .merge(client_routes.map(|router| router.with_state(())));
    for method in ["GET", "POST", "PUT", "DELETE"] {
        routes = routes.route(&format!("{method} /api/{{*rest}}"), Client, unknown);
    }
    routes
}

/// Whether a route is one of the JSON API.
pub(super) fn is_api(path: &str) -> bool {
    path.starts_with("/api/")
}

async fn changes(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, RouteError> {
    super::changes::require_enabled(&admin.server)
        .map_err(|error| error.with("code", "disabled"))?;
    super::changes::get_for(&admin, &access, &uri, &headers).await
}

async fn unknown() -> RouteError {
    RouteError::new(StatusCode::NOT_FOUND, "there is no such route; see docs/reference/api.md")
}
