//! `GET /log_level` and `PUT /log_level`.

use axum::Extension;
use axum::body::{Body, to_bytes};
use axum::http::StatusCode;
use server::LEVELS;
use server::control::log_level_control;
use tracing::warn;

use crate::authorization::access::Access;
use crate::authorization::gate::Action;

const NO_LOG: (StatusCode, &str) =
    (StatusCode::NOT_FOUND, "the log level of this process cannot be changed\n");

/// Returns the log level.
pub(crate) async fn get() -> Result<String, (StatusCode, &'static str)> {
    let control = log_level_control().ok_or(NO_LOG)?;
    Ok(format!("{}\n", control.get()))
}

/// Sets the log level until the next reload or restart.
pub(crate) async fn put(
    Extension(access): Extension<Access>,
    body: Body,
) -> Result<(Extension<Action>, String), (StatusCode, String)> {
    const BODY_MAX_BYTES: usize = 64;
    let control = log_level_control().ok_or((NO_LOG.0, NO_LOG.1.to_owned()))?;
    let body = to_bytes(body, BODY_MAX_BYTES).await.unwrap_or_default();
    let wanted = String::from_utf8_lossy(&body).trim().to_ascii_uppercase();
    let Some(level) = LEVELS.into_iter().find(|level| *level == wanted) else {
        let text = format!("send one of {} as the body\n", LEVELS.join(", "));
        return Err((StatusCode::BAD_REQUEST, text));
    };
    let before = control.get();
    control.set(level);
    access.server().note_override("console.threshold", level.to_owned());
    warn!("Log level changed from {before} to {level} by {}", access.address());
    Ok((Extension(Action::Done(level.to_owned())), format!("{level}\n")))
}
