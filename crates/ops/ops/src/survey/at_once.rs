//! Runs requests to several servers at once, and does not wait long for the silent ones.

use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt};
use tokio::time::{Instant, timeout_at};

/// The results of `asks` in their order, with `None` for those that were given up.
///
/// `deadline` sees the results so far. It says how long to wait, counted from the first time that it
/// has given a limit.
pub async fn at_once<F: Future>(
    asks: Vec<F>,
    deadline: impl Fn(&[Option<F::Output>]) -> Option<Duration>,
) -> Vec<Option<F::Output>> {
    let mut results: Vec<Option<F::Output>> = asks.iter().map(|_| None).collect();
    let numbered = |(at, ask): (usize, F)| async move { (at, ask.await) };
    let mut pending: FuturesUnordered<_> = asks.into_iter().enumerate().map(numbered).collect();
    let mut began = None;
    loop {
        let next = match deadline(&results) {
            Some(limit) => {
                let end = *began.get_or_insert_with(Instant::now) + limit;
                timeout_at(end, pending.next()).await.ok().flatten()
            }
            None => pending.next().await,
        };
        let Some((at, result)) = next else { return results };
        results[at] = Some(result);
    }
}
