//! Paces a command that waits for the ensemble, and says what it waits for.

use std::time::{Duration, Instant};

use command_line::Output;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How soon another state is reported, and how often the same one.
const NEW_STATE_INTERVAL: Duration = Duration::from_secs(1);
const SAME_STATE_INTERVAL: Duration = Duration::from_secs(10);

pub(super) struct Waiting {
    output: Output,
    began: Instant,
    timeout: Duration,
    last_note: Option<(String, Instant)>,
}

impl Waiting {
    pub fn new(timeout: Duration, output: Output) -> Self {
        Waiting { output, began: Instant::now(), timeout, last_note: None }
    }

    /// Returns false once the time is up.
    pub async fn report_and_pause(&mut self, state: &str) -> bool {
        let is_due = self.last_note.as_ref().is_none_or(|(last, at)| {
            at.elapsed() >= if last == state { SAME_STATE_INTERVAL } else { NEW_STATE_INTERVAL }
        });
        if is_due {
            self.output.note(state);
            self.last_note = Some((state.to_owned(), Instant::now()));
        }
        self.pause().await
    }

    /// Returns false once the time is up.
    pub async fn pause(&self) -> bool {
        let has_time = self.began.elapsed() < self.timeout;
        if has_time {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        has_time
    }
}
