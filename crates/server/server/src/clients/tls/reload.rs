//! Reloads key stores and trust stores when their files change.

use std::time::Duration;

use tls::Reloadable;
use tracing::{error, info};

use crate::observe::events::{EventType, Events, Level};

/// How often the files are checked.
pub const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Checks the files once. After a change, gives the new keys to `apply` and logs the result.
/// Returns the message of a refusal.
pub fn refresh<T>(port: &str, keys: &Reloadable<T>, apply: impl FnOnce(&T)) -> Option<String> {
    match keys.refresh() {
        Ok(true) => {
            apply(&keys.current());
            info!("Reloaded the TLS stores of the {port} port; new connections use them");
            None
        }
        Ok(false) => None,
        Err(error) => {
            // The trust store may be new although the certificate was refused.
            apply(&keys.current());
            let message = format!("{error} ({port} port)");
            error!("{message}");
            Some(message)
        }
    }
}

/// As [`refresh`], and a refusal is also an event, because its harm comes only with the next restart.
pub(crate) fn refresh_with_event<T>(
    port: &str,
    keys: &Reloadable<T>,
    events: &Events,
    apply: impl FnOnce(&T),
) {
    if let Some(refusal) = refresh(port, keys, apply) {
        events.record(EventType::Administration, Level::Error, refusal);
    }
}
