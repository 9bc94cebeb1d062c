//! Keeps many writes in flight.

use std::collections::VecDeque;

use client::{Error, Pending};
use futures_util::future::BoxFuture;

const REQUESTS_MAX: usize = 2048;
/// One request may exceed this.
const BYTES_MAX: usize = 4 << 20;

/// Requests that were sent and are not answered yet. A `Tag` tells the caller what each was for.
///
/// They take effect in the order in which they were made, so a child can follow its parent at once.
pub struct Pipeline<Tag> {
    sent: VecDeque<Sent<Tag>>,
    requests_max: usize,
    bytes_max: usize,
    bytes: usize,
}

struct Sent<Tag> {
    tag: Tag,
    bytes: usize,
    reply: BoxFuture<'static, Result<(), Error>>,
}

impl<Tag> Default for Pipeline<Tag> {
    fn default() -> Self {
        Self::with_window(REQUESTS_MAX)
    }
}

impl<Tag> Pipeline<Tag> {
    pub fn with_window(requests_max: usize) -> Self {
        Pipeline { sent: VecDeque::new(), requests_max, bytes_max: BYTES_MAX, bytes: 0 }
    }

    #[must_use]
    pub fn with_bytes(self, bytes_max: usize) -> Self {
        Pipeline { bytes_max, ..self }
    }

    /// Adds a request of about this size.
    pub fn push<T: 'static>(&mut self, tag: Tag, bytes: usize, reply: Pending<T>) {
        self.bytes += bytes;
        self.sent.push_back(Sent { tag, bytes, reply: Box::pin(async { reply.await.map(drop) }) });
    }

    /// Whether the caller must take a reply before it sends more.
    pub fn is_full(&self) -> bool {
        self.sent.len() >= self.requests_max || self.bytes >= self.bytes_max
    }

    /// The outcome of the oldest request; `None` if none is left.
    pub async fn next(&mut self) -> Option<(Tag, Result<(), Error>)> {
        let Sent { tag, bytes, reply } = self.sent.pop_front()?;
        self.bytes -= bytes;
        Some((tag, reply.await))
    }
}
