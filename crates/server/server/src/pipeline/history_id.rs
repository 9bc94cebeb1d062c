//! `oxkeeper.history`: a random id for the history of a standalone server, which has no ensemble id.
//!
//! A backup goes by it where the log no longer has the backup's last transaction. The file is
//! written when a backup first asks, and is gone with a wiped or restored directory.

use std::fs;
use std::io::{self, ErrorKind, Write};
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use bounded::Limit;

const FILE: &str = "oxkeeper.history";
const DIGITS: usize = 16;

static CREATING: Mutex<()> = Mutex::new(());

pub(crate) fn get_or_create(snap_dir: &Path) -> io::Result<String> {
    let _alone = CREATING.lock().unwrap_or_else(PoisonError::into_inner);
    let path = snap_dir.join(FILE);
    match bounded::read(&path, Limit::Value) {
        Ok(id) if id.len() == DIGITS => return Ok(String::from_utf8_lossy(&id).into_owned()),
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let id = format!(
        "{:0DIGITS$x}",
        getrandom::u64().map_err(|error| io::Error::other(error.to_string()))?
    );
    let mut file = fs::File::create(&path)?;
    file.write_all(id.as_bytes())?;
    file.sync_all()?;
    Ok(id)
}

/// Removes the id, because the history is about to be replaced.
pub(crate) fn remove(snap_dir: &Path) -> io::Result<()> {
    match fs::remove_file(snap_dir.join(FILE)) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        result => result,
    }
}
