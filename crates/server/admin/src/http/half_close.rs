//! A client that closes its sending side still wants its answer, so the end of the input does not end
//! a request. But a client that has gone looks the same until something is written to it, and a feed
//! may be quiet for ever. So a response without an end of its own does end with the input.

use std::io::{self, ErrorKind};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncBufRead, AsyncRead, AsyncWrite, BufReader, ReadBuf};

use super::transport::Stream;

/// A stream that fails at the end of its input while `is_endless` is set.
pub(super) struct HalfClose {
    /// The buffer lets it look at the input without taking from the next request.
    stream: BufReader<Box<dyn Stream>>,
    is_endless: Arc<AtomicBool>,
    /// Whether something of an endless response, such as its head, has been written.
    has_begun: bool,
}

impl HalfClose {
    pub(super) fn new(stream: Box<dyn Stream>, is_endless: Arc<AtomicBool>) -> Self {
        HalfClose { stream: BufReader::with_capacity(1, stream), is_endless, has_begun: false }
    }
}

impl AsyncRead for HalfClose {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, into)
    }
}

impl AsyncWrite for HalfClose {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.has_begun = self.is_endless.load(Relaxed);
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    /// hyper does not read during a response, but it flushes whenever the connection's task is woken.
    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(Pin::new(&mut self.stream).poll_flush(context))?;
        if self.has_begun
            && self.is_endless.load(Relaxed)
            && let Poll::Ready(input) = Pin::new(&mut self.stream).poll_fill_buf(context)
            && input?.is_empty()
        {
            return Poll::Ready(Err(ErrorKind::UnexpectedEof.into()));
        }
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
