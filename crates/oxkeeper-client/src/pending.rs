use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll};

use jute::Reader;
use tokio::sync::oneshot;

use crate::Error;
use crate::machine::Answer;

type Read<T> = Box<dyn FnOnce(Result<Vec<u8>, Error>) -> Result<T, Error> + Send>;

/// The answer to a request that is on its way.
///
/// The request was queued when this was made, behind all earlier ones of its client: requests
/// take effect in the order of the calls, whether or not anybody awaits them. So a caller may make
/// many and await them together. Dropping this drops the answer, not the request.
#[must_use = "the request is on its way, but only its answer tells whether it worked"]
pub struct Pending<T> {
    answer: Source,
    path: Option<Box<str>>,
    read: Option<Read<T>>,
}

enum Source {
    Refused(Option<Error>),
    Server(oneshot::Receiver<Answer>),
}

impl<T> Pending<T> {
    /// Of a request that was not sent.
    pub(crate) fn refused(error: Error) -> Self {
        Pending { answer: Source::Refused(Some(error)), path: None, read: None }
    }

    pub(crate) fn new(
        answer: oneshot::Receiver<Answer>,
        path: Option<&str>,
        read: impl FnOnce(Result<Vec<u8>, Error>) -> Result<T, Error> + Send + 'static,
    ) -> Self {
        Pending {
            answer: Source::Server(answer),
            path: path.map(Into::into),
            read: Some(Box::new(read)),
        }
    }

    fn finish(&mut self, answer: Answer) -> Result<T, Error> {
        let answer = answer.map_err(|code| {
            let error = Error::from_code(code);
            match &self.path {
                Some(path) => error.at(path),
                None => error,
            }
        });
        let read = self.read.take().expect("a finished future is not polled again");
        read(answer)
    }
}

impl<T> Future for Pending<T> {
    type Output = Result<T, Error>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let answer = match &mut self.answer {
            Source::Refused(error) => {
                let error = error.take().expect("a finished future is not polled again");
                return Poll::Ready(Err(error));
            }
            Source::Server(answer) => std::task::ready!(Pin::new(answer).poll(context)),
        };
        // Without an answer the client has ended before it saw the request.
        let answer = answer.unwrap_or(Err(proto::ErrorCode::SessionExpired.code()));
        Poll::Ready(self.finish(answer))
    }
}

impl<T> fmt::Debug for Pending<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pending").field("path", &self.path).finish_non_exhaustive()
    }
}

/// Reads the body of a good reply and passes errors on.
pub(crate) fn body<T>(
    read: impl FnOnce(&mut Reader<'_>) -> Result<T, Error> + Send + 'static,
) -> impl FnOnce(Result<Vec<u8>, Error>) -> Result<T, Error> + Send + 'static {
    move |answer| {
        let body = answer?;
        // The frame was bounded when it was received.
        let limits = jute::Limits { max_buffer_bytes: body.len(), extra_bytes: 0 };
        read(&mut Reader::with_limits(&body, limits))
    }
}
