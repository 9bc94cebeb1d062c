//! Keeps the memory of a response reserved until its client has read it.

use std::sync::Arc;

use axum::body::{Bytes, HttpBody};
use axum::http::StatusCode;
use axum::response::Response;
use history::{Account, Reservation};

use super::body::{guarded_bytes, with_guard};
use super::route_error::RouteError;

/// A response up to this size is part of the cost of its connection, so probes are never refused.
const UNCOUNTED_MAX_BYTES: u64 = 64 << 10;
/// The type of a snapshot, which is read from its file as it is sent.
const FILE_TYPE: &str = "application/octet-stream";

/// Keeps `memory` reserved for as long as any clone of the result lives.
pub fn counted(bytes: impl Into<Bytes>, memory: Reservation) -> Bytes {
    guarded_bytes(bytes.into(), Arc::new(memory))
}

/// Counts a large response until its client has read it. Streamed responses count themselves.
pub(crate) fn count_response(
    account: &Account,
    is_read: bool,
    response: Response,
) -> Result<Response, RouteError> {
    let size = response.body().size_hint().exact().filter(|size| *size > UNCOUNTED_MAX_BYTES);
    let is_file = response
        .headers()
        .get("content-type")
        .is_some_and(|content_type| content_type == FILE_TYPE);
    let Some(size) = size.filter(|_| !is_file) else { return Ok(response) };
    let memory = account.reserve(size as usize).map_err(|error| {
        if is_read {
            RouteError::from(history::Error::from(error))
        } else {
            let text = format!("the request ended with status {}, but {error}", response.status());
            RouteError::new(StatusCode::TOO_MANY_REQUESTS, text).with("code", "limit")
        }
    })?;
    Ok(response.map(|body| with_guard(body, memory)))
}
