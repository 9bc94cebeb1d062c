//! `GET /settings` and `POST /settings/reload`.

use std::sync::Arc;

use admin_types::settings::Reloaded;
use axum::Extension;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde_json::json;

use crate::authorization::access::Access;
use crate::authorization::gate::Action;
use crate::context::Admin;
use crate::http::route_error::{RouteError, json_response};

pub(crate) async fn get(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
) -> Response {
    let server = admin.server.clone();
    admin.commands.answer(&access, move || Ok(json!(server.settings()))).await
}

pub(crate) async fn reload(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
) -> Result<(Extension<Action>, Response), RouteError> {
    let server = admin.server.clone();
    let outcome = admin.commands.run_blocking(&access, move || server.reload()).await;
    let reloaded = outcome
        .map_err(|error| RouteError::new(StatusCode::INTERNAL_SERVER_ERROR, error))?
        .map_err(|error| {
            RouteError::new(StatusCode::CONFLICT, format!("nothing was changed: {error}"))
        })?;
    Ok((Extension(action(&reloaded)), json_response(&json!(reloaded))))
}

/// What the timeline says of a reload.
fn action(reloaded: &Reloaded) -> Action {
    let changes = reloaded.applied.iter();
    let changes =
        changes.map(|it| format!("{}={}", it.key, it.pending.as_deref().unwrap_or_default()));
    match Vec::from_iter(changes) {
        changes if changes.is_empty() => Action::None,
        changes => Action::Done(changes.join(", ")),
    }
}
