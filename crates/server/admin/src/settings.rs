//! `GET /settings`, `GET /settings/diff` and `POST /settings/reload`.

use std::sync::Arc;

use admin_types::settings::{
    Comparison, Difference, Pending, ROUTE, Reloaded, Report, differences,
};
use axum::Extension;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use config::keys;
use serde_json::json;
use tokio::task::spawn_blocking;

use crate::authorization::access::Access;
use crate::authorization::gate::Action;
use crate::context::Admin;
use crate::http::route_error::{RouteError, json_response};
use crate::members::survey::ask_others;

pub(crate) async fn get(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
) -> Response {
    let server = admin.server.clone();
    admin.commands.answer(&access, move || Ok(json!(server.settings()))).await
}

pub(crate) async fn diff(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
) -> Result<Response, RouteError> {
    let _slot = admin.member_lists.acquire(&access).await;
    Ok(json_response(&json!(compare(&access).await?)))
}

/// Compares this server with the members that may be asked in the caller's name.
pub(crate) async fn compare(access: &Access) -> Result<Comparison, RouteError> {
    let server = access.server().clone();
    let own = spawn_blocking(move || server.settings());
    let (own, others) = tokio::join!(own, ask_others::<Report>(access, ROUTE));
    let mut reports = vec![own?];
    let mut found = Comparison::default();
    for (id, answer) in others {
        match answer {
            Ok(report) => reports.push(report),
            Err(cause) => found.missing.push(format!("server {id}: {cause}")),
        }
    }
    reports.sort_by_key(|report| report.server);
    let mut values = Vec::new();
    for Report { server, file_error, settings } in reports {
        found.servers.push(server);
        found.file_errors.extend(file_error.map(|error| (server, error)));
        for setting in settings {
            if !keys::is_of_host(&setting.key) {
                values.push((server, setting.key.clone(), setting.value.clone()));
            }
            if setting.pending.is_some() {
                found.pending.push(Pending { server, setting });
            }
        }
    }
    for (key, values) in differences(values) {
        let harm = keys::harm_of_difference(&key).map(str::to_owned);
        found.differences.push(Difference { key, values, harm });
    }
    Ok(found)
}

pub(crate) async fn reload(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
) -> Result<(Extension<Action>, Response), RouteError> {
    let server = admin.server.clone();
    let outcome = admin.commands.run_blocking(&access, move || server.reload()).await?;
    let reloaded = outcome.map_err(|error| {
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
