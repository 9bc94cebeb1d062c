//! The secret that opens the nodes which a restore has not finished. An account keeps one, so that a run
//! can finish what another has begun.

use std::fs;

use admin_types::token::random_secret;
use atomic_file::Readers;
use bounded::Limit;
use command_line::{Failure, state_dir};

const FILE: &str = "restore-secret";
/// An emptied file must not make a password that everybody knows.
const SECRET_MIN_BYTES: usize = 32;

/// This account's secret, or else a new one.
pub(super) fn own() -> Result<String, Failure> {
    stored().map_or_else(new, Ok)
}

fn new() -> Result<String, Failure> {
    random_secret().map_err(|error| Failure::new(format!("cannot make a secret: {error}")))
}

fn stored() -> Option<String> {
    let bytes = bounded::read(state_dir()?.join(FILE), Limit::Value).ok()?;
    String::from_utf8(bytes).ok().filter(|secret| secret.len() >= SECRET_MIN_BYTES)
}

/// Keeps the secret, unless one is stored. Without a place for it, the next run has another.
pub(super) fn store(secret: &str) {
    let Some(dir) = state_dir().filter(|_| stored().is_none()) else { return };
    let _ = fs::create_dir_all(&dir)
        .and_then(|()| atomic_file::replace(&dir.join(FILE), secret.as_bytes(), Readers::Owner));
}
