//! A request that was made, and whose reply can be awaited.

use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll};

use proto::jute::Reader;
use tokio::sync::oneshot;

use crate::Error;
use crate::machine::Reply;

type Read<T> = Box<dyn FnOnce(Result<Vec<u8>, Error>) -> Result<T, Error> + Send>;

/// The future result of a request.
///
/// The request is already queued behind all earlier ones of its client. Requests take effect in
/// call order whether or not they are awaited, so a caller can pipeline them. Dropping this future
/// discards the result and does not cancel the request.
#[must_use = "the request is already queued, but only its result shows whether it succeeded"]
pub struct Pending<T> {
    reply: Source,
    path: Option<Box<str>>,
    read: Option<Read<T>>,
}

enum Source {
    Rejected(Option<Error>),
    Server(oneshot::Receiver<Reply>),
}

impl<T> Pending<T> {
    /// The result of a request that was rejected before sending.
    pub(crate) fn rejected(error: Error) -> Self {
        Pending { reply: Source::Rejected(Some(error)), path: None, read: None }
    }

    pub(crate) fn new(
        reply: oneshot::Receiver<Reply>,
        path: Option<&str>,
        read: impl FnOnce(Result<Vec<u8>, Error>) -> Result<T, Error> + Send + 'static,
    ) -> Self {
        Pending {
            reply: Source::Server(reply),
            path: path.map(Into::into),
            read: Some(Box::new(read)),
        }
    }

    fn finish(&mut self, reply: Reply) -> Result<T, Error> {
        let reply = reply.map_err(|code| {
            let error = Error::from_code(code);
            match &self.path {
                Some(path) => error.at(path),
                None => error,
            }
        });
        let read = self.read.take().expect("a finished future is not polled again");
        read(reply)
    }
}

impl<T> Future for Pending<T> {
    type Output = Result<T, Error>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let reply = match &mut self.reply {
            Source::Rejected(error) => {
                let error = error.take().expect("a finished future is not polled again");
                return Poll::Ready(Err(error));
            }
            Source::Server(reply) => std::task::ready!(Pin::new(reply).poll(context)),
        };
        // The sender is dropped if the driver stopped before it saw the request.
        let reply = reply.unwrap_or(Err(proto::ErrorCode::SessionExpired.code()));
        Poll::Ready(self.finish(reply))
    }
}

impl<T> fmt::Debug for Pending<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pending").field("path", &self.path).finish_non_exhaustive()
    }
}

/// Decodes the body of a successful reply and passes errors through.
pub(crate) fn body<T>(
    read: impl FnOnce(&mut Reader<'_>) -> Result<T, Error> + Send + 'static,
) -> impl FnOnce(Result<Vec<u8>, Error>) -> Result<T, Error> + Send + 'static {
    move |reply| {
        let body = reply?;
        // The frame was bounded when it was received.
        let limits = proto::jute::Limits { max_buffer_bytes: body.len(), extra_bytes: 0 };
        read(&mut Reader::with_limits(&body, limits))
    }
}
