//! Atomic changes of a whole history, across many files.
//!
//! The files for a change are first made durable beside the history. Then a marker file in the
//! snapshot directory, whose name describes the change, is the commit point: before it the old
//! history is in effect, after it the new one. The change is idempotent, and
//! [`recover`](crate::recover) repeats it before it reads anything.
//!
//! Java ignores the marker. If Java has run on the directory since, a stale change must not destroy
//! what it wrote: the marker lists all logs and snapshots of its time, and the change is dropped if
//! there is any other.

use std::path::Path;

use bounded::Limit;
use proto::Zxid;

use crate::history_files::{both_dirs, files, is_history, remove_files};
use crate::names::{STAGED_PREFIX, zxid_of};
use crate::vfs::{OpenMode, Vfs, read_full};
use crate::{DataDirs, Error, Keep, Result, install, set_aside, truncate};

const PREFIX: &str = "pending-";
const SET_ASIDE: &str = "set-aside";
const INSTALL_LOGS: &str = "install-logs";
const INSTALL: &str = "install-";
const TRUNCATE: &str = "truncate-";

/// A change that was committed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Change {
    /// Move everything out of the way. Goes before any other change.
    SetAside,
    /// Move logs and snapshots to a folder; then [`Change::InstallSnapshot`].
    KeepAndInstall(Keep, String),
    /// Put the staged snapshot of this name in its place and remove all other files; then
    /// [`Change::InstallLogs`].
    InstallSnapshot(String),
    /// Put the staged logs in their place.
    InstallLogs,
    /// End the history with this zxid.
    Truncate(Zxid),
}

impl Change {
    fn file_name(&self) -> String {
        match self {
            Change::SetAside => format!("{PREFIX}{SET_ASIDE}"),
            Change::InstallSnapshot(name) => format!("{PREFIX}{INSTALL}{name}"),
            Change::KeepAndInstall(keep, name) => {
                format!("{PREFIX}{}-{INSTALL}{name}", keep.folder())
            }
            Change::InstallLogs => format!("{PREFIX}{INSTALL_LOGS}"),
            Change::Truncate(to) => format!("{PREFIX}{TRUNCATE}{:x}", to.0),
        }
    }

    fn parse(file_name: &str) -> Option<Self> {
        let change = file_name.strip_prefix(PREFIX)?;
        if let Some(to) = change.strip_prefix(TRUNCATE) {
            return i64::from_str_radix(to, 16).ok().map(|to| Change::Truncate(Zxid(to)));
        }
        match change {
            SET_ASIDE => Some(Change::SetAside),
            INSTALL_LOGS => Some(Change::InstallLogs),
            _ => {
                let (before, name) = change.split_once(INSTALL)?;
                zxid_of(name, "snapshot")?;
                if before.is_empty() {
                    return Some(Change::InstallSnapshot(name.to_owned()));
                }
                let is_named = |keep: &Keep| before.strip_suffix('-') == Some(keep.folder());
                let keep = [Keep::SetAside, Keep::UntilPurged].into_iter().find(is_named)?;
                Some(Change::KeepAndInstall(keep, name.to_owned()))
            }
        }
    }
}

/// Commits `change` and performs it. After an error, either history may be in effect, depending on
/// what reached the disk.
pub(crate) fn commit(vfs: &dyn Vfs, dirs: &DataDirs, change: &Change) -> Result<()> {
    let dir = dirs.snap_dir();
    let path = dir.join(change.file_name());
    let staged = dir.join(format!("{STAGED_PREFIX}{}", change.file_name()));
    let mut file = vfs.open(&staged, OpenMode::Create).map_err(Error::io("create", &staged))?;
    let names = history(vfs, dirs)?.join("\n");
    file.write_all_at(names.as_bytes(), 0).map_err(Error::io("write", &staged))?;
    file.sync_data().map_err(Error::io("sync", &staged))?;
    drop(file);
    rename(vfs, &dir, &staged, &path)?;
    finish(vfs, dirs).map(|_| ())
}

/// Completes the committed changes that are unfinished; returns them.
pub(crate) fn finish(vfs: &dyn Vfs, dirs: &DataDirs) -> Result<Vec<Change>> {
    let dir = dirs.snap_dir();
    let mut made = Vec::new();
    while let Some(change) = next(vfs, &dir)? {
        let path = dir.join(change.file_name());
        if is_outdated(vfs, dirs, &path)? {
            remove_files(vfs, &dir, |name| Change::parse(name).is_some())?;
            break;
        }
        match &change {
            Change::SetAside => {
                remove_files(vfs, &dir, |name| {
                    Change::parse(name).is_some_and(|other| other != change)
                })?;
                set_aside::move_history(vfs, dirs)?;
            }
            Change::KeepAndInstall(keep, name) => {
                keep.move_history(vfs, dirs)?;
                let install = Change::InstallSnapshot(name.clone());
                rename(vfs, &dir, &path, &dir.join(install.file_name()))?;
                continue;
            }
            Change::InstallSnapshot(name) => {
                install::replace_history(vfs, dirs, name)?;
                rename(vfs, &dir, &path, &dir.join(Change::InstallLogs.file_name()))?;
                continue;
            }
            Change::InstallLogs => install::move_logs(vfs, dirs)?,
            Change::Truncate(to) => truncate::truncate_after(vfs, dirs, *to)?,
        }
        // Durable before anything is appended to the new history.
        remove_files(vfs, &dir, |name| Change::parse(name).as_ref() == Some(&change))?;
        made.push(change);
    }
    Ok(made)
}

/// Whether a committed change is unfinished.
pub(crate) fn exists(vfs: &dyn Vfs, dirs: &DataDirs) -> Result<bool> {
    Ok(next(vfs, &dirs.snap_dir())?.is_some())
}

fn next(vfs: &dyn Vfs, dir: &Path) -> Result<Option<Change>> {
    let changes: Vec<_> = files(vfs, dir)?.iter().filter_map(|name| Change::parse(name)).collect();
    let set_aside = changes.iter().find(|change| **change == Change::SetAside);
    Ok(set_aside.or(changes.first()).cloned())
}

/// Whether there are logs or snapshots that the change did not know.
fn is_outdated(vfs: &dyn Vfs, dirs: &DataDirs, path: &Path) -> Result<bool> {
    let file = vfs.open(path, OpenMode::Read).map_err(Error::io("open", path))?;
    let len = file.len().map_err(Error::io("read", path))?;
    Limit::Manifest.check(len).map_err(Error::io("read", path))?;
    let mut names = vec![0; len as usize];
    read_full(&*file, &mut names, 0).map_err(Error::io("read", path))?;
    let known = String::from_utf8_lossy(&names);
    let known: Vec<_> = known.lines().collect();
    let mut now = Vec::new();
    for dir in both_dirs(dirs) {
        now.extend(files(vfs, &dir)?);
    }
    Ok(now.iter().any(|name| is_history(name) && !known.contains(&name.as_str())))
}

/// The names of all logs and snapshots, staged ones as well.
fn history(vfs: &dyn Vfs, dirs: &DataDirs) -> Result<Vec<String>> {
    let mut names = Vec::new();
    for dir in both_dirs(dirs) {
        names.extend(files(vfs, &dir)?);
        names.extend(install::staged(vfs, &dir)?);
    }
    names.retain(|name| is_history(name));
    Ok(names)
}

fn rename(vfs: &dyn Vfs, dir: &Path, from: &Path, to: &Path) -> Result<()> {
    vfs.rename(from, to).map_err(Error::io("rename", from))?;
    vfs.sync_dir(dir).map_err(Error::io("sync", dir))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_is_known_by_the_name_of_its_file() {
        for change in [
            Change::SetAside,
            Change::InstallSnapshot("snapshot.1f.gz".to_owned()),
            Change::KeepAndInstall(Keep::SetAside, "snapshot.1f".to_owned()),
            Change::KeepAndInstall(Keep::UntilPurged, "snapshot.1f".to_owned()),
            Change::InstallLogs,
            Change::Truncate(Zxid(0x1_0000_000f)),
        ] {
            assert_eq!(Change::parse(&change.file_name()), Some(change));
        }
        for other in ["pending-", "pending-install-x", "pending-truncate-", "snapshot.1"] {
            assert_eq!(Change::parse(other), None, "{other}");
        }
    }
}
