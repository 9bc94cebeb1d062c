//! Steps that every change of a whole history is made of. Each is durable when it returns.

use std::cmp::Reverse;
use std::path::{Path, PathBuf};

use crate::names::zxid_of;
use crate::vfs::{Entry, Vfs};
use crate::{DataDirs, Error, Result};

/// Whether Java would take a file for a log or a snapshot; `snapshot.<hex>.tmp` is one for it.
pub(crate) fn is_history(name: &str) -> bool {
    zxid_of(name, "log").or_else(|| zxid_of(name, "snapshot")).is_some()
}

/// The directories of snapshots and of logs, once if they are the same.
pub(crate) fn both_dirs(dirs: &DataDirs) -> Vec<PathBuf> {
    let mut both = vec![dirs.snap_dir(), dirs.log_dir()];
    both.dedup();
    both
}

/// The names of the files in `dir`, in the order in which they may be removed: snapshots, then
/// logs, the newest first. What is left at any time is an older history or one that no server
/// accepts.
pub(crate) fn files(vfs: &dyn Vfs, dir: &Path) -> Result<Vec<String>> {
    let place = |name: &String| match zxid_of(name, "log") {
        Some(zxid) => (true, Reverse(Some(zxid))),
        None => (false, Reverse(zxid_of(name, "snapshot"))),
    };
    let entries = vfs.list(dir).map_err(Error::io("list", dir))?;
    let file = |entry: Entry| (!entry.is_dir).then_some(entry.name);
    let mut names: Vec<_> = entries.into_iter().filter_map(file).collect();
    names.sort_by_key(place);
    Ok(names)
}

/// Moves the files with a `wanted` name to another directory.
pub(crate) fn move_files(
    vfs: &dyn Vfs,
    from: &Path,
    to: &Path,
    wanted: impl Fn(&str) -> bool,
) -> Result<()> {
    for name in files(vfs, from)?.into_iter().filter(|name| wanted(name)) {
        let path = from.join(&name);
        vfs.rename(&path, &to.join(&name)).map_err(Error::io("move", &path))?;
    }
    // The new names first: a file is in both places rather than in none.
    vfs.sync_dir(to).map_err(Error::io("sync", to))?;
    vfs.sync_dir(from).map_err(Error::io("sync", from))
}

/// Removes the files with an `unwanted` name; returns them.
pub(crate) fn remove_files(
    vfs: &dyn Vfs,
    dir: &Path,
    unwanted: impl Fn(&str) -> bool,
) -> Result<Vec<PathBuf>> {
    let names = files(vfs, dir)?.into_iter().filter(|name| unwanted(name));
    let paths: Vec<_> = names.map(|name| dir.join(name)).collect();
    for path in &paths {
        vfs.remove(path).map_err(Error::io("remove", path))?;
    }
    vfs.sync_dir(dir).map_err(Error::io("sync", dir))?;
    Ok(paths)
}
