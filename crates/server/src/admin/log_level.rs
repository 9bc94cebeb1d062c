use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use tracing::warn;

use super::auth;
use super::context::{Admin, Caller};
use crate::observe::log_level::{self, LEVELS};

const NO_LOG: (StatusCode, &str) =
    (StatusCode::NOT_FOUND, "the log level of this process cannot be changed\n");

/// Returns the log level.
pub(super) async fn get() -> Result<String, (StatusCode, &'static str)> {
    let control = log_level::control().ok_or(NO_LOG)?;
    Ok(format!("{}\n", control.get()))
}

/// Sets the log level until the next restart. Callers that are not on loopback must authenticate as
/// for a snapshot.
pub(super) async fn put(
    State(admin): State<Arc<Admin>>,
    Extension(caller): Extension<Caller>,
    headers: HeaderMap,
    wanted: String,
) -> Result<String, (StatusCode, String)> {
    let own = |(status, text): (StatusCode, &str)| (status, text.to_owned());
    let control = log_level::control().ok_or(NO_LOG).map_err(own)?;
    if !caller.address.is_loopback() {
        let server = &admin.server;
        auth::check(server, auth::header(&headers), &caller)
            .map_err(|refusal| (refusal.status, format!("{}\n", refusal.text)))?;
    }
    let wanted = wanted.trim().to_ascii_uppercase();
    let Some(level) = LEVELS.into_iter().find(|level| *level == wanted) else {
        let text = format!("send one of {} as the body\n", LEVELS.join(", "));
        return Err((StatusCode::BAD_REQUEST, text));
    };
    let before = control.get();
    control.set(level);
    warn!("Log level changed from {before} to {level} by {}", caller.address);
    Ok(format!("{level}\n"))
}
