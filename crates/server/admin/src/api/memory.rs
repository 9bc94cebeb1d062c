//! What requests reserve of their caller's share of the memory limit.
//!
//! Invariant: whatever a request holds while it waits is reserved. The rest lives only between two
//! waits on the admin thread, and so exists once for all requests.

use std::io::{self, Write};
use std::time::Duration;

use axum::body::{Body, BodyDataStream, Bytes, HttpBody};
use axum::extract::Request;
use axum::http::StatusCode;
use axum::middleware::Next;
use futures_util::{StreamExt, future};
use history::{Account, Reservation};
use serde_json::Value;
use tokio::time::{Instant, sleep, timeout};

use crate::api::BODY_MAX_BYTES;
use crate::api::error::{Error, Result};
use crate::{Access, counted};

/// A parsed item of a list or object, in a vector that may be half empty.
const ITEM_BYTES: usize = 128;
/// The first node of a parsed object.
const OBJECT_BYTES: usize = 704;
/// A path is in its request, in the send buffer, and in the request's future.
const PATH_COPIES: usize = 3;
const PENDING_BYTES: usize = 256;
/// A new request waits this long for room, so that a burst of short ones is not refused.
const ADMISSION_TIMEOUT: Duration = Duration::from_secs(2);
const ADMISSION_POLL: Duration = Duration::from_millis(10);
/// How long the rest of a refused body is read.
const DISCARD_TIMEOUT: Duration = Duration::from_secs(10);

/// Reads the body within the caller's account.
pub(crate) async fn count(request: Request, next: Next) -> Result {
    let (head, body) = request.into_parts();
    let access = head.extensions.get::<Access>();
    let account =
        access.ok_or_else(|| Error::internal("the request has passed no guard"))?.memory();
    let body = if head.method.is_safe() { Bytes::new() } else { read(body, &account).await? };
    // An import is parsed line by line.
    let is_parsed_whole = head.uri.path() != "/api/import";
    let _parsed = account.reserve(if is_parsed_whole { parsed_bytes(&body) } else { 0 })?;
    Ok(next.run(Request::from_parts(head, body.into())).await)
}

/// The first reservation of a request.
pub(crate) async fn admit(account: &Account, bytes: usize) -> Result<Reservation> {
    let deadline = Instant::now() + ADMISSION_TIMEOUT;
    loop {
        match account.reserve(bytes) {
            Err(_) if Instant::now() < deadline => sleep(ADMISSION_POLL).await,
            result => return Ok(result?),
        }
    }
}

/// The most that parsing this JSON allocates, which can be ninety times its length.
pub(crate) fn parsed_bytes(json: &[u8]) -> usize {
    // A string with escapes is copied twice.
    let mut bytes = 2 * json.len();
    let mut is_in_string = false;
    let mut is_escaped = false;
    for byte in json {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'"' => is_in_string = !is_in_string,
            b'\\' => is_escaped = is_in_string,
            b'[' | b',' if !is_in_string => bytes += ITEM_BYTES,
            b'{' if !is_in_string => bytes += OBJECT_BYTES,
            _ => {}
        }
    }
    bytes
}

/// Appends a line of JSON to the bytes that `memory` is for. Escaping can make a value six times
/// as long, so the line is measured first.
pub(crate) fn append_line(to: &mut Vec<u8>, value: &Value, memory: &mut Reservation) -> Result<()> {
    let mut length = Length(1);
    serde_json::to_writer(&mut length, value).map_err(Error::internal)?;
    memory.cover(to.len() + length.0)?;
    to.reserve(length.0);
    serde_json::to_writer(&mut *to, value).map_err(Error::internal)?;
    to.push(b'\n');
    Ok(())
}

/// What a part of an answer takes.
pub(crate) fn value_bytes(value: &Value) -> usize {
    match value {
        Value::String(text) => text.len(),
        Value::Array(items) => items.iter().map(|item| ITEM_BYTES + value_bytes(item)).sum(),
        Value::Object(fields) => {
            let field = |(key, value): (&String, _)| ITEM_BYTES + key.len() + value_bytes(value);
            OBJECT_BYTES + fields.iter().map(field).sum::<usize>()
        }
        _ => 0,
    }
}

/// What a list of names takes.
pub(crate) fn names_bytes(names: &[String]) -> usize {
    names.iter().map(|name| 2 * size_of::<String>() + name.len().next_multiple_of(16)).sum()
}

/// What a request with a small reply takes while it is in flight.
pub(crate) fn request_bytes(path_len: usize) -> usize {
    PENDING_BYTES + PATH_COPIES * path_len
}

/// What one small request for each of these children takes while they are in flight.
pub(crate) fn requests_bytes(parent: &str, names: &[String]) -> usize {
    names.iter().map(|name| request_bytes(parent.len() + 1 + name.len())).sum()
}

/// What the paths of all ancestors take.
pub(crate) fn parents_bytes(path: &str) -> usize {
    path.match_indices('/').map(|(end, _)| 2 * size_of::<String>() + end).sum()
}

async fn read(body: Body, account: &Account) -> Result<Bytes> {
    let announced = usize::try_from(body.size_hint().lower()).unwrap_or(usize::MAX);
    let mut chunks = body.into_data_stream();
    let result = read_chunks(&mut chunks, announced, account).await;
    if result.is_err() {
        // A client that is still sending would see a reset connection in place of the error.
        let rest = chunks.take_while(|chunk| future::ready(chunk.is_ok())).count();
        tokio::spawn(timeout(DISCARD_TIMEOUT, rest));
    }
    result
}

async fn read_chunks(
    chunks: &mut BodyDataStream,
    announced: usize,
    account: &Account,
) -> Result<Bytes> {
    check_length(announced)?;
    let mut memory = admit(account, announced).await?;
    let mut bytes = Vec::with_capacity(announced);
    while let Some(chunk) = chunks.next().await {
        let unreadable = |error| Error::bad_request(format!("cannot read the body: {error}"));
        let chunk = chunk.map_err(unreadable)?;
        let length = bytes.len() + chunk.len();
        check_length(length)?;
        if length > bytes.capacity() {
            // Both the old and the new buffer exist for a moment.
            let capacity = length.next_power_of_two();
            memory.grow(capacity)?;
            bytes.reserve_exact(capacity - bytes.len());
            memory.shrink_to(capacity);
        }
        bytes.extend_from_slice(&chunk);
    }
    Ok(counted(bytes, memory))
}

fn check_length(bytes: usize) -> Result<()> {
    if bytes > BODY_MAX_BYTES {
        let max_mib = BODY_MAX_BYTES >> 20;
        let text = format!("the body has more than {max_mib} MiB; use `oxkeeper import`");
        return Err(Error::new(StatusCode::PAYLOAD_TOO_LARGE, text));
    }
    Ok(())
}

/// Counts what is written.
struct Length(usize);

impl Write for Length {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0 += bytes.len();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
