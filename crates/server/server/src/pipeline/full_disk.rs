//! How the log thread waits for disk space.

use std::time::{Duration, Instant};

use tracing::error;

use crate::observe::events::log_event;
use crate::shared::Shared;

const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// How often a full disk is logged again.
const REMINDER_INTERVAL: Duration = Duration::from_secs(60);

/// The attempts of one write.
pub(super) struct FullDisk<'a> {
    shared: &'a Shared,
    /// What the full disk means for the operator, as the log says it.
    effect: &'static str,
    logged: Option<Instant>,
}

impl<'a> FullDisk<'a> {
    pub(super) fn new(shared: &'a Shared, effect: &'static str) -> Self {
        FullDisk { shared, effect, logged: None }
    }

    /// Pauses before the next attempt. Returns the error if the server stops.
    pub(super) fn wait(&mut self, error: storage::Error) -> Result<(), storage::Error> {
        if self.shared.status.is_stopping() {
            return Err(error);
        }
        if self.logged.is_none_or(|logged| logged.elapsed() > REMINDER_INTERVAL) {
            match self.logged.replace(Instant::now()) {
                None => log_event!(
                    self.shared.events,
                    Disk,
                    Error,
                    "Disk full: {}: {error}",
                    self.effect
                ),
                Some(_) => error!("Disk still full, writes are still blocked: {error}"),
            }
        }
        self.shared.disk.report_full();
        std::thread::sleep(RETRY_INTERVAL);
        Ok(())
    }
}
