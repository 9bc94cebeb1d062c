//! The secret that opens the nodes which a restore has not finished.

use std::fs;
use std::io::ErrorKind;

use admin_types::token::random_secret;
use atomic_file::Readers;
use bounded::Limit;
use command_line::{Failure, state_dir};

const FILE: &str = "restore-secret";

/// The same for each run of this account, so that one can finish what another has begun. Without a
/// place to keep it, it lasts for this run.
pub(super) fn of_account() -> Result<String, Failure> {
    let new =
        random_secret().map_err(|error| Failure::new(format!("cannot make a secret: {error}")))?;
    Ok(keep_first(&new).unwrap_or(new))
}

/// Stores `new` unless there is a secret already, and returns the stored one.
fn keep_first(new: &str) -> Option<String> {
    let dir = state_dir()?;
    fs::create_dir_all(&dir).ok()?;
    let path = dir.join(FILE);
    match atomic_file::create(&path, new.as_bytes(), Readers::Owner) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            let kept = String::from_utf8(bounded::read(&path, Limit::Value).ok()?).ok()?;
            // An emptied file must not make a password that everybody knows.
            (kept.len() >= new.len()).then_some(kept)
        }
        created => created.ok().map(|()| new.to_owned()),
    }
}
