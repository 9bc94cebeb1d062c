//! The error responses of JSON routes.

use std::fmt::Display;
use std::io;

use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};

/// A status, and a JSON object with an `error` field.
#[derive(Debug)]
pub struct RouteError {
    pub(crate) status: StatusCode,
    pub(crate) body: Value,
}

impl RouteError {
    /// An error with this text.
    pub fn new(status: StatusCode, message: impl Display) -> Self {
        RouteError { status, body: json!({ "error": message.to_string() }) }
    }

    /// Adds a field for programs.
    #[must_use]
    pub fn with(mut self, field: &str, value: impl Into<Value>) -> Self {
        self.body[field] = value.into();
        self
    }

    pub(crate) fn message(&self) -> String {
        self.body["error"].as_str().unwrap_or_default().to_owned()
    }
}

impl IntoResponse for RouteError {
    fn into_response(mut self) -> Response {
        complete_error(&mut self.body, self.status);
        (self.status, json_response(&self.body)).into_response()
    }
}

/// Adds what every JSON error has: a `message`, and a `code` if it has no better one.
pub(crate) fn complete_error(body: &mut Value, status: StatusCode) {
    body["message"] = body["error"].clone();
    if body.get("code").is_none() {
        body["code"] = json!(match status {
            StatusCode::UNAUTHORIZED => "not_signed_in",
            StatusCode::FORBIDDEN => "no_permission",
            StatusCode::NOT_FOUND => "not_found",
            StatusCode::CONFLICT => "conflict",
            StatusCode::GONE => "purged",
            StatusCode::PAYLOAD_TOO_LARGE => "too_large",
            StatusCode::TOO_MANY_REQUESTS => "limit",
            StatusCode::SERVICE_UNAVAILABLE => "no_quorum",
            StatusCode::GATEWAY_TIMEOUT => "timeout",
            status if status.is_client_error() => "bad_request",
            _ => "internal",
        });
    }
}

/// A successful response of one line.
pub fn json_response(body: &Value) -> Response {
    ([(CONTENT_TYPE, "application/json")], format!("{body}\n")).into_response()
}

impl From<history::Error> for RouteError {
    fn from(error: history::Error) -> Self {
        use history::Error;
        let new = |status| RouteError::new(status, &error);
        match &error {
            Error::NotServing => new(StatusCode::SERVICE_UNAVAILABLE),
            Error::Purged { oldest, .. } => {
                new(StatusCode::GONE).with("oldest", oldest.to_string())
            }
            Error::Ahead { applied, .. } => {
                new(StatusCode::CONFLICT).with("applied", applied.to_string())
            }
            Error::Unknown { .. } => new(StatusCode::CONFLICT),
            Error::Unreadable(_) => new(StatusCode::INTERNAL_SERVER_ERROR),
            Error::OutOfMemory(_) => new(StatusCode::TOO_MANY_REQUESTS).with("code", "limit"),
        }
    }
}

impl From<tokio::task::JoinError> for RouteError {
    fn from(error: tokio::task::JoinError) -> Self {
        RouteError::new(StatusCode::INTERNAL_SERVER_ERROR, error)
    }
}

impl From<io::Error> for RouteError {
    fn from(error: io::Error) -> Self {
        RouteError::new(StatusCode::INTERNAL_SERVER_ERROR, error)
    }
}
