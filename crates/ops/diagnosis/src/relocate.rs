//! `--move`: gives `dataDir` or `dataLogDir` a new value and takes the data along.
//!
//! The order is copy, change the configuration, rename the original: wherever it is interrupted,
//! the configuration names a directory with all data.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use storage::DataDirs;
use storage::vfs::{OsVfs, Vfs};

use crate::edit::{self, Change};
use crate::evidence::{ConfigFile, has_data};
use crate::repair::{lock, timestamp};
use crate::system::{copy_owner, sync};

const KEYS: [&str; 2] = ["dataDir", "dataLogDir"];

/// Moves the data of `key` to `to`. `from` overrides the directory that is found for a relative
/// path. Returns the backup of the configuration.
pub fn apply(path: &Path, key: &str, to: &Path, from: Option<&Path>) -> io::Result<PathBuf> {
    let refuse = |reason: String| Err(io::Error::other(format!("{reason}; nothing was changed")));
    if !KEYS.contains(&key) || !to.is_absolute() {
        return refuse("--move takes dataDir=DIR or dataLogDir=DIR with an absolute path".into());
    }
    let config = ConfigFile::find(path, &config::SystemProperties::from_process([]))?;
    let Some(directory) = config.directory(key) else {
        return refuse(format!("{key} is not set in {}", path.display()));
    };
    if let Some(process) = &config.process {
        return refuse(format!("the server is running as process {}; stop it first", process.pid));
    }
    let from = from.unwrap_or(&directory.path);
    let is_same = from.canonicalize().is_ok_and(|from| to.canonicalize().ok() == Some(from));
    let is_copied = !is_same && !has_data(to);
    if !is_same && has_data(to) && has_data(from) {
        return refuse(format!("both {} and {} hold data", from.display(), to.display()));
    }
    if to.starts_with(from.join("version-2")) {
        return refuse(format!("{} is inside the data that is to be moved", to.display()));
    }
    fs::OpenOptions::new().write(true).open(path)?;
    let _lock = from.join("version-2").is_dir().then(|| lock(from)).transpose()?;
    if !to.exists() {
        fs::create_dir_all(to)?;
        copy_owner(if from.exists() { from } else { path }, to)?;
    }
    if !is_same {
        copy_files(from, to, is_copied)?;
    }
    // With one directory for both keys, snapshots and logs stay together.
    let moved = config.directories.iter().filter(|other| other.path == directory.path);
    let value = to.to_string_lossy().into_owned();
    let changes: Vec<Change> = moved.map(|dir| (dir.key.to_owned(), Some(value.clone()))).collect();
    let backup = edit::apply(path, &changes)?;
    let old = DataDirs::new(from).snap_dir();
    if is_copied && old.exists() {
        fs::rename(&old, from.join(format!("version-2.moved-{}", timestamp())))?;
    }
    Ok(backup)
}

/// Copies what a server keeps in `from`. An existing `myid` in `to` is the one that was meant.
fn copy_files(from: &Path, to: &Path, with_data: bool) -> io::Result<()> {
    let vfs: Arc<dyn Vfs> = Arc::new(OsVfs);
    if from.join("myid").exists() && !to.join("myid").exists() {
        copy(&*vfs, &from.join("myid"), &to.join("myid"))?;
    }
    for name in ["initialize", "oxkeeper.state", "version-2"] {
        let source = from.join(name);
        let target = to.join(name);
        if with_data && source.exists() {
            // Under another name until it is complete.
            let staged = to.join(format!("{name}.incomplete-{}", timestamp()));
            copy(&*vfs, &source, &staged)?;
            if target.exists() {
                fs::rename(&target, to.join(format!("{name}.replaced-{}", timestamp())))?;
            }
            fs::rename(&staged, &target)?;
        }
    }
    vfs.sync_dir(to)
}

fn copy(vfs: &dyn Vfs, from: &Path, to: &Path) -> io::Result<()> {
    if from.is_dir() {
        fs::create_dir(to)?;
        fs::set_permissions(to, fs::metadata(from)?.permissions())?;
        copy_owner(from, to)?;
        for entry in fs::read_dir(from)? {
            let name = entry?.file_name();
            copy(vfs, &from.join(&name), &to.join(&name))?;
        }
        vfs.sync_dir(to)
    } else {
        fs::copy(from, to)?;
        copy_owner(from, to)?;
        sync(to)
    }
}
