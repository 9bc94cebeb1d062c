//! The secret that opens the nodes which a restore has not finished.
//!
//! An account keeps one for each subtree that it has begun to restore. So a run can finish what an earlier
//! one has begun, and knows when that can only have been somebody else's.

use std::fs;
use std::path::PathBuf;

use admin_types::token::random_secret;
use atomic_file::Readers;
use backup::Subtree;
use bounded::Limit;
use command_line::{Failure, state_dir};

const FOLDER: &str = "restore-secrets";
/// An emptied file must not make a password that everybody knows.
const SECRET_MIN_BYTES: usize = 32;

pub(super) fn new() -> Result<String, Failure> {
    random_secret().map_err(|error| Failure::new(format!("cannot make a secret: {error}")))
}

pub(super) fn stored(subtree: &Subtree) -> Option<String> {
    let bytes = bounded::read(file(subtree)?, Limit::Value).ok()?;
    String::from_utf8(bytes).ok().filter(|secret| secret.len() >= SECRET_MIN_BYTES)
}

/// Without a place for it, the next run has a new secret, and says what it cannot check.
pub(super) fn store(subtree: &Subtree, secret: &str) {
    let Some(file) = file(subtree) else { return };
    let _ = file.parent().map(fs::create_dir_all);
    let _ = atomic_file::replace(&file, secret.as_bytes(), Readers::Owner);
}

fn file(subtree: &Subtree) -> Option<PathBuf> {
    Some(state_dir()?.join(FOLDER).join(subtree.id().to_string()))
}
