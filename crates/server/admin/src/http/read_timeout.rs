//! Ends a request whose body stops or trickles, which frees what its handler holds.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::body::{Body, Bytes};
use http_body::{Frame, SizeHint};
use tokio::time::{Instant, Sleep, sleep};

/// A body that arrives more slowly than this uses up its allowance of time.
const BYTES_PER_SECOND_MIN: u32 = 16 << 10;

/// A body that has an allowance of time. Waiting for it uses that up, and bytes refill it.
pub(super) struct ReadTimeout {
    body: Body,
    timeout: Duration,
    allowance: Duration,
    /// Runs while the handler waits for bytes.
    deadline: Option<Pin<Box<Sleep>>>,
}

impl ReadTimeout {
    pub(super) fn new(body: Body, timeout: Duration) -> Self {
        ReadTimeout { body, timeout, allowance: timeout, deadline: None }
    }
}

impl http_body::Body for ReadTimeout {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let Poll::Ready(frame) = Pin::new(&mut self.body).poll_frame(context) else {
            let allowance = self.allowance;
            let deadline = self.deadline.get_or_insert_with(|| Box::pin(sleep(allowance)));
            ready!(deadline.as_mut().poll(context));
            let text = "the request body arrives too slowly; see admin.idleTimeout";
            let error = io::Error::new(io::ErrorKind::TimedOut, text);
            return Poll::Ready(Some(Err(axum::Error::new(error))));
        };
        if let Some(deadline) = self.deadline.take() {
            self.allowance = deadline.deadline().saturating_duration_since(Instant::now());
        }
        let data = frame.as_ref().and_then(|frame| frame.as_ref().ok()?.data_ref());
        let earned = Duration::from_secs(data.map_or(0, Bytes::len) as u64) / BYTES_PER_SECOND_MIN;
        self.allowance = (self.allowance + earned).min(self.timeout);
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
