//! Waits for a condition by asking again and again.

use std::thread;
use std::time::{Duration, Instant};

/// Only a failing test waits this long.
pub const TIMEOUT: Duration = Duration::from_secs(120);
const INTERVAL_MIN: Duration = Duration::from_millis(5);
const INTERVAL_MAX: Duration = Duration::from_millis(100);

/// Whether the condition comes true within `timeout`, for a caller that words the failure itself.
#[must_use]
pub fn holds_within(timeout: Duration, mut condition: impl FnMut() -> bool) -> bool {
    let start = Instant::now();
    while !condition() {
        let Some(pause) = next_pause(start, timeout) else { return false };
        thread::sleep(pause);
    }
    true
}

/// As [`holds_within`], for a question that can fail.
///
/// # Errors
/// The first error of the condition.
pub fn try_holds_within<E>(
    timeout: Duration,
    mut condition: impl FnMut() -> Result<bool, E>,
) -> Result<bool, E> {
    let mut failure = None;
    let holds =
        holds_within(timeout, || condition().map_err(|error| failure = Some(error)) != Ok(false));
    failure.map_or(Ok(holds), Err)
}

/// Panics with `what` unless the condition comes true within [`TIMEOUT`].
#[track_caller]
pub fn wait_until(what: &str, condition: impl FnMut() -> bool) {
    assert!(holds_within(TIMEOUT, condition), "timed out waiting until {what}");
}

/// As [`wait_until`], where the caller's line says enough.
#[track_caller]
pub fn eventually(condition: impl FnMut() -> bool) {
    wait_until("the condition holds", condition);
}

/// As [`wait_until`], in a tokio task.
pub async fn wait_until_async(what: &str, mut condition: impl AsyncFnMut() -> bool) {
    let start = Instant::now();
    while !condition().await {
        let Some(pause) = next_pause(start, TIMEOUT) else {
            panic!("timed out waiting until {what}");
        };
        tokio::time::sleep(pause).await;
    }
}

/// The pause grows with the wait, because a condition may start a process. `None` after `timeout`.
fn next_pause(start: Instant, timeout: Duration) -> Option<Duration> {
    let waited = start.elapsed();
    (waited < timeout).then(|| (waited / 10).clamp(INTERVAL_MIN, INTERVAL_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_condition_is_asked_until_it_holds_or_time_is_up() {
        let mut answers = [false, false, true].into_iter();
        assert!(holds_within(TIMEOUT, || answers.next().unwrap()));
        assert!(!holds_within(INTERVAL_MIN, || false));
    }
}
