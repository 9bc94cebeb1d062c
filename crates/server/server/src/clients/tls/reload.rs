//! Reloads key stores and trust stores when their files change.

use std::time::Duration;

use tls::Reloadable;
use tracing::{error, info};

/// How often the files are checked.
pub const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Checks the files once. After a change, gives the new keys to `apply` and logs the result.
pub fn refresh<T>(port: &str, keys: &Reloadable<T>, apply: impl FnOnce(&T)) {
    match keys.refresh() {
        Ok(true) => {
            apply(&keys.current());
            info!("Reloaded the TLS stores of the {port} port; new connections use them");
        }
        Ok(false) => {}
        Err(error) => {
            // The trust store may be new although the certificate was refused.
            apply(&keys.current());
            error!("{error} ({port} port)");
        }
    }
}
