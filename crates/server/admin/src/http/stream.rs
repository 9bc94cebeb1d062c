//! Long responses. Each has a thread that blocks while its client is slow, so that it costs bounded
//! memory and delays no other request.

use std::io::{self, Write};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::thread;

use axum::body::{Body, Bytes};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use history::Reservation;
use http_body::Frame;
use tokio::sync::{mpsc, oneshot};
use tracing::debug;

use super::connections;
use super::route_error::RouteError;
use super::slots::{Slot, Slots};
use crate::authorization::access::Access;

const CHUNK_BYTES: usize = 64 << 10;
/// How many chunks wait for the connection.
const CHUNKS_QUEUED: usize = 2;
/// The memory of a response: its thread, and the chunks between it and the socket.
const BUFFER_BYTES: usize = 512 << 10;

/// A limited number of streamed responses.
pub(crate) struct Streams {
    /// What an error calls these responses, in the plural.
    name: &'static str,
    slots: Slots,
}

/// The producer's end of a response.
pub(crate) struct StreamWriter {
    /// Where to send the head, with the body that follows it; `None` once the response has begun.
    head: Option<(oneshot::Sender<Response>, StreamBody)>,
    chunks: mpsc::Sender<Option<Bytes>>,
    buffer: Vec<u8>,
}

/// The connection's end. A `None` marks the regular end; without it the response is aborted.
struct StreamBody {
    chunks: mpsc::Receiver<Option<Bytes>>,
    _slot: Arc<(Slot, Reservation)>,
    _pin: connections::Pin,
}

impl Streams {
    pub(crate) fn new(name: &'static str, slots: Slots) -> Self {
        Streams { name, slots }
    }

    /// Runs `produce` on a new thread. An error before [`StreamWriter::begin`] is the response; a
    /// later one aborts it.
    pub(crate) async fn respond(
        &self,
        access: &Access,
        produce: impl FnOnce(&mut StreamWriter) -> Result<(), RouteError> + Send + 'static,
    ) -> Response {
        let Some(slot) = self.slots.try_acquire(access) else {
            let text = format!(
                "the limit of open {} is reached, for this server or for your address. Close \
                 some, retry later, or ask another server",
                self.name
            );
            return RouteError::new(StatusCode::TOO_MANY_REQUESTS, text).into_response();
        };
        let slot = match access.memory().reserve(BUFFER_BYTES) {
            Ok(memory) => Arc::new((slot, memory)),
            Err(error) => return RouteError::from(history::Error::from(error)).into_response(),
        };
        let (to_body, chunks) = mpsc::channel(CHUNKS_QUEUED);
        let (head, response) = oneshot::channel();
        let body = StreamBody { chunks, _slot: slot.clone(), _pin: access.pin() };
        let mut writer = StreamWriter { head: Some((head, body)), chunks: to_body, buffer: vec![] };
        let run = move || {
            let result = produce(&mut writer);
            writer.end(result);
            drop(slot);
        };
        if let Err(error) = thread::Builder::new().name("admin-stream".to_owned()).spawn(run) {
            let text = format!("cannot create a thread for the response: {error}");
            return RouteError::new(StatusCode::SERVICE_UNAVAILABLE, text).into_response();
        }
        let failed = |_| {
            let text = "the request failed; see the server's log";
            RouteError::new(StatusCode::INTERNAL_SERVER_ERROR, text).into_response()
        };
        response.await.unwrap_or_else(failed)
    }
}

impl StreamWriter {
    /// Sends the status 200, unless that has happened. Header names are in lower case.
    pub(crate) fn begin(&mut self, content_type: &'static str, headers: &[(&'static str, String)]) {
        let Some((head, body)) = self.head.take() else { return };
        let standard = [(CONTENT_TYPE, content_type), (CACHE_CONTROL, "no-store")];
        let mut response = (standard, Body::new(body)).into_response();
        for (name, value) in headers {
            if let Ok(value) = HeaderValue::from_str(value) {
                response.headers_mut().insert(*name, value);
            }
        }
        // If the client has gone, the next write fails.
        let _ = head.send(response);
    }

    /// Whether the client has gone.
    pub(crate) fn is_closed(&self) -> bool {
        self.head.as_ref().map_or(self.chunks.is_closed(), |(head, _)| head.is_closed())
    }

    fn end(mut self, result: Result<(), RouteError>) {
        match (result, self.head.take()) {
            (Err(error), Some((head, _))) => drop(head.send(error.into_response())),
            (Err(error), None) => debug!("A streamed response was aborted: {}", error.body),
            (Ok(()), head) => {
                self.head = head;
                // The client may have gone.
                let _ = self.flush().and_then(|()| self.send(None));
            }
        }
    }

    fn send(&mut self, chunk: Option<Bytes>) -> io::Result<()> {
        self.begin("application/octet-stream", &[]);
        self.chunks.blocking_send(chunk).map_err(|_| io::ErrorKind::BrokenPipe.into())
    }
}

impl Write for StreamWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.buffer.len() >= CHUNK_BYTES {
            self.flush()?;
        }
        let count = bytes.len().min(CHUNK_BYTES - self.buffer.len());
        self.buffer.extend_from_slice(&bytes[..count]);
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        if self.buffer.is_empty() {
            return Ok(());
        }
        let next = Vec::with_capacity(self.buffer.len());
        let chunk = std::mem::replace(&mut self.buffer, next);
        self.send(Some(chunk.into()))
    }
}

impl http_body::Body for StreamBody {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        self.chunks.poll_recv(context).map(|received| match received {
            Some(chunk) => chunk.map(|chunk| Ok(Frame::data(chunk))),
            None => Some(Err(io::Error::other("the response was aborted"))),
        })
    }
}
