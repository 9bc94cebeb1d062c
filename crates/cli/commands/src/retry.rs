//! Pauses between attempts, and the repetition of writes that a server refuses for the moment.

use std::time::{Duration, Instant};

use client::ErrorCode;
use command_line::{Failure, Output};
use ops::Backoff;

const BACKOFF: Backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(10));
/// A problem that persists is reported again after this time.
const REPORT_INTERVAL: Duration = Duration::from_secs(60);

pub(crate) struct Retry {
    backoff: Backoff,
    reported_at: Option<Instant>,
}

impl Default for Retry {
    fn default() -> Self {
        Retry { backoff: BACKOFF, reported_at: None }
    }
}

impl Retry {
    pub fn next_pause(&mut self) -> Duration {
        self.backoff.next_pause()
    }

    /// Reports a refused write and pauses, so that the caller can repeat it. Any other failure is
    /// returned.
    pub async fn after_refusal(&mut self, failure: Failure, output: Output) -> Result<(), Failure> {
        let Some(cause) = refusal_cause(&failure) else { return Err(failure) };
        if self.reported_at.is_none_or(|at| at.elapsed() >= REPORT_INTERVAL) {
            self.reported_at = Some(Instant::now());
            output.note(&format!("{} ({cause}); still trying", failure.message));
        }
        tokio::time::sleep(self.next_pause()).await;
        Ok(())
    }
}

/// Why a server refuses a write that it may accept later.
pub(crate) fn refusal_cause(failure: &Failure) -> Option<&'static str> {
    match failure.code? {
        ErrorCode::SystemError => Some("the server is at its memory limit or at a tenant's limit"),
        ErrorCode::QuotaExceeded => Some("a quota is used up"),
        ErrorCode::ThrottledOp => Some("the server is overloaded"),
        _ => None,
    }
}
