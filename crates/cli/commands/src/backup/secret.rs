//! The secret that opens the nodes which a restore has not finished.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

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
    Ok(state_dir().and_then(|dir| keep_first(&dir, &new).ok()).unwrap_or(new))
}

fn keep_first(dir: &Path, new: &str) -> io::Result<String> {
    fs::create_dir_all(dir)?;
    let path = dir.join(FILE);
    match atomic_file::create(&path, new.as_bytes(), Readers::Owner) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            let kept = bounded::read(&path, Limit::Value)?;
            // An emptied file must not make a password that everybody knows.
            let is_whole = kept.len() >= new.len();
            Ok(if is_whole { String::from_utf8_lossy(&kept).into_owned() } else { new.to_owned() })
        }
        created => created.map(|()| new.to_owned()),
    }
}
