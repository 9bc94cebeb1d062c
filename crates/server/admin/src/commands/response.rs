//! The JSON response of a command, in Java's shape.

use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};

use super::json::{Fields, Json};

/// A command's response. The command's own `error` field keeps its position.
pub(super) fn answer(
    status: StatusCode,
    name: &str,
    mut data: Fields,
    error: Option<&str>,
) -> Response {
    let has_error = data.iter().any(|(name, _)| name == "error");
    data.push(("command".to_owned(), name.into()));
    if !has_error {
        data.push(("error".to_owned(), error.map_or(Json::Null, Json::from)));
    }
    let text = Json::Object(data).to_string();
    (status, [(CONTENT_TYPE, "application/json")], text).into_response()
}

pub(super) fn failed(name: &str) -> Response {
    answer(StatusCode::INTERNAL_SERVER_ERROR, name, Fields::new(), None)
}
