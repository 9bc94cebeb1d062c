//! Repeats idempotent requests across reconnects, and waits for watches.

use std::time::Duration;

use oxkeeper_client::{Client, Error, ErrorCode, Event, Pending, Watcher};

/// A server closes the connection on an oversized request, so some requests never succeed.
const ATTEMPTS_MAX: u32 = 20;
const BACKOFF: Duration = Duration::from_millis(20);

/// Whether the outcome of the request is unknown and the session may still be alive.
pub(crate) fn is_transient(error: &Error) -> bool {
    matches!(error.code(), ErrorCode::ConnectionLoss | ErrorCode::SessionMoved)
}

/// Counts the attempts of one operation.
#[derive(Default)]
pub(crate) struct Attempts(u32);

impl Attempts {
    /// Waits for the next connection after a transient error, and returns any other error.
    pub async fn recover(&mut self, client: &Client, error: Error) -> Result<(), Error> {
        self.0 += 1;
        if !is_transient(&error) {
            return Err(error);
        }
        if self.0 >= ATTEMPTS_MAX {
            return Err(error.because(format!(
                "the connection was lost {ATTEMPTS_MAX} times during this request; check that it \
                 is smaller than the server's jute.maxbuffer"
            )));
        }
        tokio::time::sleep(BACKOFF * self.0).await;
        client.connected().await
    }
}

/// Sends a request until it has a definite outcome.
pub(crate) async fn retry<T, F>(client: &Client, mut request: impl FnMut() -> F) -> Result<T, Error>
where
    F: Future<Output = Result<T, Error>>,
{
    let mut attempts = Attempts::default();
    loop {
        match request().await {
            Err(error) => attempts.recover(client, error).await?,
            result => return result,
        }
    }
}

/// How many paths a caller of [`retry_all`] should pass at once.
pub(crate) const IN_FLIGHT_MAX: usize = 512;

/// As [`retry`] for each path, with all first attempts in flight together.
pub(crate) async fn retry_all<T>(
    client: &Client,
    paths: &[String],
    request: fn(&Client, &str) -> Pending<T>,
) -> Vec<Result<T, Error>> {
    let replies = Vec::from_iter(paths.iter().map(|path| request(client, path)));
    let mut results = Vec::new();
    for (path, reply) in paths.iter().zip(replies) {
        results.push(match reply.await {
            Err(error) if is_transient(&error) => retry(client, || request(client, path)).await,
            result => result,
        });
    }
    results
}

/// Waits until a watch fires and returns its path. Fails when the session ends. Cancel safe.
pub(crate) async fn watch_event(client: &Client, watcher: &mut Watcher) -> Result<String, Error> {
    while let Some(event) = watcher.next().await {
        if let Event::Node { path, .. } | Event::Unwatched { path, .. } = event {
            return Ok(path);
        }
    }
    client.connected().await?;
    Err(Error::new(ErrorCode::SessionExpired))
}
