//! What every request of the console passes, and what every answer gets.

use std::sync::Arc;

use axum::body::to_bytes;
use axum::extract::{MatchedPath, Request, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::http::{HeaderValue, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use config::ConsoleMode;
use serde_json::{Value, json};
use server::control::ServerHandle;

use super::browser;
use crate::context::Admin;
use crate::http::route_error::{RouteError, complete_error};

const HEADERS: [(&str, &str); 6] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; \
         connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
    ),
    ("x-content-type-options", "nosniff"),
    ("x-frame-options", "DENY"),
    ("referrer-policy", "same-origin"),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
];
/// The size limit of an error's body, which may quote a long path twice.
const ERROR_MAX_BYTES: usize = 16 << 20;

/// The middleware of the console's files and API. The other routes of the admin port pass
/// unchanged.
pub(crate) async fn guard(
    State(admin): State<Arc<Admin>>,
    path: MatchedPath,
    request: Request,
    next: Next,
) -> Response {
    let path = path.as_str();
    if !(path == "/" || path.starts_with("/console") || super::is_api(path)) {
        return next.run(request).await;
    }
    let admitted = admit(&admin.server, super::is_api(path), &request);
    let mut response = match admitted {
        Ok(()) => next.run(request).await,
        Err(refusal) => refusal.into_response(),
    };
    if response.status().is_client_error() || response.status().is_server_error() {
        response = with_code(response).await;
    }
    let headers = response.headers_mut();
    headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    for (name, value) in HEADERS {
        headers.insert(name, HeaderValue::from_static(value));
    }
    response
}

/// Checks the console's mode and the request's origin. In read-only mode, no handler of a method
/// that changes anything is reached.
fn admit(server: &ServerHandle, is_api: bool, request: &Request) -> Result<(), RouteError> {
    let mode = server.reloadable().console_mode;
    if mode == ConsoleMode::Off {
        let text = "the console is off; set oxkeeper.console to read-only or read-write";
        return Err(RouteError::new(StatusCode::NOT_FOUND, text).with("code", "off"));
    }
    browser::check_host(server, request.headers())?;
    if !is_api {
        return Ok(());
    }
    browser::check_origin(server, request.headers())?;
    if !request.method().is_safe() && mode != ConsoleMode::ReadWrite {
        let text = "the console is read-only; set oxkeeper.console=read-write to allow changes";
        return Err(RouteError::new(StatusCode::FORBIDDEN, text).with("code", "read_only"));
    }
    Ok(())
}

/// Gives every error the documented form, also those of the framework and of shared handlers.
async fn with_code(response: Response) -> Response {
    let (mut head, body) = response.into_parts();
    let bytes = to_bytes(body, ERROR_MAX_BYTES).await.unwrap_or_default();
    let object = serde_json::from_slice(&bytes).ok().filter(Value::is_object);
    let mut body = object.unwrap_or_else(|| {
        if bytes.is_empty() {
            json!({ "error": head.status.canonical_reason() })
        } else {
            // What follows this prefix names the parameter and the cause.
            let text = String::from_utf8_lossy(&bytes);
            json!({ "error": text.trim_start_matches("Failed to deserialize query string: ") })
        }
    });
    complete_error(&mut body, head.status);
    head.headers.remove("content-length");
    head.headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    Response::from_parts(head, format!("{body}\n").into())
}
