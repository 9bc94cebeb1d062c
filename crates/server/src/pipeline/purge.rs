use std::thread;
use std::time::Duration;

use peer::Input;
use persistence::Files;
use storage::purge;
use tracing::{error, info, warn};

use super::core::CoreHandle;

/// Periodically removes old snapshots and logs (`DatadirCleanupManager`).
pub(crate) struct PurgeThread {
    pub(crate) core: CoreHandle,
    pub(crate) files: Files,
    pub(crate) retain: usize,
    pub(crate) interval: Duration,
}

impl PurgeThread {
    /// Runs for the life of the process; the first purge is immediate.
    pub(crate) fn run(self) {
        loop {
            info!("Purge task started.");
            self.purge();
            info!("Purge task completed.");
            thread::sleep(self.interval);
        }
    }

    fn purge(&self) {
        let Files { vfs, dirs, recovery, .. } = &self.files;
        match purge(&**vfs, dirs, self.retain, recovery.limits) {
            Ok(removed) => {
                for file in removed {
                    match &file.failure {
                        None => info!("Removing file: {}", file.path.display()),
                        Some(why) => warn!("Failed to remove {}: {why}", file.path.display()),
                    }
                }
            }
            Err(error) => error!("Error occurred while purging: {error}"),
        }
        // A leader must not plan a sync from purged logs.
        if let Some(first) = self.files.first_logged() {
            self.core.post(Input::Purged { first });
        }
    }
}
