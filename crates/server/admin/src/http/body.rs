//! Request and response bodies that are streamed.

use std::fs::File;
use std::future::poll_fn;
use std::io::{self, Read};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::body::{Body, Bytes};
use http_body::{Frame, SizeHint};
use tokio::sync::mpsc::{Receiver, Sender};

const CHUNK_BYTES: usize = 64 * 1024;

/// A file as a response body. Reading a chunk blocks the admin thread, which is acceptable.
pub(crate) struct Download {
    file: File,
    left_bytes: u64,
}

impl Download {
    pub(crate) fn new(file: File, length_bytes: u64) -> Self {
        Download { file, left_bytes: length_bytes }
    }
}

impl http_body::Body for Download {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
    ) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        if self.left_bytes == 0 {
            return Poll::Ready(None);
        }
        let length = CHUNK_BYTES.min(usize::try_from(self.left_bytes).unwrap_or(CHUNK_BYTES));
        let mut chunk = vec![0; length];
        Poll::Ready(Some(self.file.read_exact(&mut chunk).map(|()| {
            self.left_bytes -= length as u64;
            Frame::data(chunk.into())
        })))
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.left_bytes)
    }
}

/// A request body as a blocking reader.
pub(crate) struct Upload {
    chunks: Receiver<io::Result<Bytes>>,
    rest: Bytes,
}

impl Upload {
    pub(crate) fn new(chunks: Receiver<io::Result<Bytes>>) -> Self {
        Upload { chunks, rest: Bytes::new() }
    }
}

impl Read for Upload {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while self.rest.is_empty() {
            match self.chunks.blocking_recv() {
                Some(chunk) => self.rest = chunk?,
                None => return Ok(0),
            }
        }
        let count = into.len().min(self.rest.len());
        into[..count].copy_from_slice(&self.rest.split_to(count));
        Ok(count)
    }
}

/// Feeds an [`Upload`] until the body ends or the reader is dropped.
pub(crate) async fn feed(mut body: Body, to: Sender<io::Result<Bytes>>) {
    loop {
        let next = poll_fn(|context| http_body::Body::poll_frame(Pin::new(&mut body), context));
        let chunk = match next.await {
            None => return,
            Some(Ok(frame)) => match frame.into_data() {
                Ok(data) => Ok(data),
                Err(_) => continue,
            },
            Some(Err(error)) => Err(io::Error::other(error)),
        };
        let is_end = chunk.is_err();
        if to.send(chunk).await.is_err() || is_end {
            return;
        }
    }
}

/// Calls `check` before each part of the body leaves. An error aborts the response.
pub(crate) fn with_check(
    body: Body,
    check: impl Fn() -> io::Result<()> + Send + Unpin + 'static,
) -> Body {
    Body::new(Checked { body, check })
}

/// Keeps `guard` until the last part of the body has been sent, which is after the body's own end.
pub(crate) fn with_guard(body: Body, guard: impl Send + Sync + 'static) -> Body {
    Body::new(Guarded { body, guard: Arc::new(guard) })
}

/// Keeps `guard` for as long as any clone of the result lives.
pub(super) fn guarded_bytes(bytes: Bytes, guard: Arc<dyn Send + Sync>) -> Bytes {
    Bytes::from_owner(GuardedBytes { bytes, _guard: guard })
}

struct Guarded {
    body: Body,
    guard: Arc<dyn Send + Sync>,
}

struct GuardedBytes {
    bytes: Bytes,
    _guard: Arc<dyn Send + Sync>,
}

impl AsRef<[u8]> for GuardedBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl http_body::Body for Guarded {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let polled = Pin::new(&mut self.body).poll_frame(context);
        polled.map_ok(|frame| frame.map_data(|bytes| guarded_bytes(bytes, self.guard.clone())))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

struct Checked<F> {
    body: Body,
    check: F,
}

impl<F: Fn() -> io::Result<()> + Unpin> http_body::Body for Checked<F> {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let polled = Pin::new(&mut self.body).poll_frame(context);
        polled.map(|next| next.map(|frame| (self.check)().map_err(axum::Error::new).and(frame)))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
