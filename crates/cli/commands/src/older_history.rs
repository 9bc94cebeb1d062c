//! Asks the other members for a longer history, for the change feed and for a restore alike.

use std::time::Duration;

use command_line::Output;
use ops::said_once;

/// How often a member that lags behind the named one is asked again, and after which pause.
const CATCH_UP_ATTEMPTS: usize = 10;
const CATCH_UP_PAUSE: Duration = Duration::from_millis(100);

/// Repeats `ask` while it gives `None`, because the member lags. The error is a cause.
pub(crate) async fn caught_up<T>(
    ask: impl AsyncFn() -> Result<Option<T>, String>,
) -> Result<T, String> {
    for _ in 0..CATCH_UP_ATTEMPTS {
        if let Some(answer) = ask().await? {
            return Ok(answer);
        }
        tokio::time::sleep(CATCH_UP_PAUSE).await;
    }
    Err("its data is behind, or differs".to_owned())
}

/// Names the members that have not answered, each with its cause.
pub(crate) fn note_missing(missing: Vec<(String, String)>, output: Output) {
    if !missing.is_empty() {
        output.note(&format!("another member may have older history. {}", said_once(missing)));
    }
}
