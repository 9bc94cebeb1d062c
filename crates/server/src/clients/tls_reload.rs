//! Reloads key stores and trust stores when their files change.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use tls::{Password, Settings, StoreFile};
use tracing::{error, info};

use crate::status::Status;

/// How often the files are checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Calls `reload` after each change, until the server stops.
pub(crate) fn watch(
    status: &Status,
    settings: &Settings,
    reload: impl Fn(&Settings) -> Result<(), tls::Error>,
) {
    let mut seen = changes(settings);
    status.repeat_until_stopped(CHECK_INTERVAL, || {
        let now = changes(settings);
        if now != seen {
            seen = now;
            let family = settings.family.prefix();
            match reload(settings) {
                Ok(()) => info!("Reloaded the TLS stores of {family}*; new connections use them"),
                Err(error) => error!(
                    "Cannot reload the TLS stores of {family}*; keeping the old keys: {error}"
                ),
            }
        }
    });
}

/// When each file of the settings was last written.
fn changes(settings: &Settings) -> Vec<Option<SystemTime>> {
    let stores = [&settings.key_store, &settings.trust_store].into_iter().flatten();
    stores.flat_map(files).map(|path| modified(&path)).collect()
}

fn files(store: &StoreFile) -> Vec<PathBuf> {
    match &store.password {
        Password::Text(_) => vec![store.path.clone()],
        Password::File(password) => vec![store.path.clone(), password.clone()],
    }
}

fn modified(path: &Path) -> Option<SystemTime> {
    fs::metadata(path).and_then(|file| file.modified()).ok()
}
