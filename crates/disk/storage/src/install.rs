//! A new history is staged in a folder below the directories of logs and snapshots. Neither Java
//! nor recovery takes what is there for history.

use std::path::{Path, PathBuf};

use proto::planted;

use crate::history_files::{both_dirs, files, is_history, move_files, remove_files};
use crate::names::{NamedFile, zxid_of};
use crate::pending::{self, Change};
use crate::vfs::Vfs;
use crate::{DataDirs, Error, Keep, Result};

const STAGING: &str = "incoming";

/// Empty folders for a new snapshot and for the logs behind it.
pub(crate) fn prepare_staging(vfs: &dyn Vfs, dirs: &DataDirs) -> Result<(PathBuf, PathBuf)> {
    // An installation that failed halfway needs its staged files to finish.
    pending::finish(vfs, dirs)?;
    clear_staging(vfs, dirs)?;
    for dir in both_dirs(dirs) {
        let staging = dir.join(STAGING);
        vfs.create_dir_all(&staging).map_err(Error::io("create", &staging))?;
    }
    Ok((dirs.snap_dir().join(STAGING), dirs.log_dir().join(STAGING)))
}

/// Removes what is staged, and its folders; returns the files.
pub(crate) fn clear_staging(vfs: &dyn Vfs, dirs: &DataDirs) -> Result<Vec<PathBuf>> {
    let mut removed = Vec::new();
    for staging in both_dirs(dirs).iter().map(|dir| dir.join(STAGING)) {
        if vfs.metadata(&staging).is_ok() {
            removed.extend(remove_files(vfs, &staging, |_| true)?);
            vfs.remove_dir(&staging).map_err(Error::io("remove", &staging))?;
        }
    }
    Ok(removed)
}

/// The names of the files that are staged below `dir`.
pub(crate) fn staged(vfs: &dyn Vfs, dir: &Path) -> Result<Vec<String>> {
    let staging = dir.join(STAGING);
    if vfs.metadata(&staging).is_ok() { files(vfs, &staging) } else { Ok(Vec::new()) }
}

/// Makes the staged snapshot and logs the current history. All of them must be durable.
pub(crate) fn install(
    vfs: &dyn Vfs,
    dirs: &DataDirs,
    snapshot: &NamedFile,
    keep: Option<Keep>,
) -> Result<()> {
    let change = match keep {
        Some(keep) => Change::KeepAndInstall(keep, snapshot.name()),
        None => Change::InstallSnapshot(snapshot.name()),
    };
    pending::commit(vfs, dirs, &change)?;
    clear_staging(vfs, dirs).map(|_| ())
}

/// Puts the staged snapshot `name` in its place and removes everything else. At any moment there
/// is a snapshot: not even Java would take the directory for a new one.
pub(crate) fn replace_history(vfs: &dyn Vfs, dirs: &DataDirs, name: &str) -> Result<()> {
    let dir = dirs.snap_dir();
    if vfs.metadata(&dir.join(STAGING)).is_ok() {
        move_files(vfs, &dir.join(STAGING), &dir, |file| file == name)?;
    }
    let installed = dir.join(name);
    vfs.metadata(&installed).map_err(Error::io("install", &installed))?;
    planted!(OlderSnapshot => return Ok(()));
    for dir in both_dirs(dirs) {
        remove_files(vfs, &dir, |file| is_history(file) && file != name)?;
    }
    Ok(())
}

/// Puts the staged logs in their place.
pub(crate) fn move_logs(vfs: &dyn Vfs, dirs: &DataDirs) -> Result<()> {
    let dir = dirs.log_dir();
    if vfs.metadata(&dir.join(STAGING)).is_err() {
        return Ok(());
    }
    move_files(vfs, &dir.join(STAGING), &dir, |file| zxid_of(file, "log").is_some())
}
