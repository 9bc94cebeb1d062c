//! The changes that `doctor --fix` makes.

use std::fmt;
use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use jiff::Timestamp;
use serde::Serialize;
use storage::DataDirs;
use storage::vfs::{OsVfs, Vfs};

use crate::edit;
use crate::system::{create_private_dir, sync, user_of};

/// A lossless change. The file is backed up first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(tag = "action", rename_all = "snake_case")]
pub enum Repair {
    /// Remove a file.
    RemoveFile {
        /// The file.
        path: PathBuf,
    },
    /// Write a small file.
    WriteFile {
        /// The file.
        path: PathBuf,
        /// Its content.
        text: String,
    },
    /// Add a line to a configuration.
    AddLine {
        /// The configuration.
        path: PathBuf,
        /// The line.
        line: String,
    },
    /// Truncate the torn tail of a log.
    Cut {
        /// The log.
        path: PathBuf,
        /// The new length.
        len: u64,
        /// The length at the time of the diagnosis.
        len_before: u64,
    },
}

impl Repair {
    /// Backs up the file and applies the change. Returns the backup's path.
    pub fn apply(&self) -> io::Result<Option<PathBuf>> {
        let path = self.path();
        let folder = path.parent().unwrap_or(Path::new("."));
        let is_history = folder.ends_with("version-2");
        let home = if is_history { folder.parent().unwrap_or(folder) } else { folder };
        let _lock = if is_history { Some(lock(home)?) } else { None };
        let backup = || path.exists().then(|| keep_copy(path, home)).transpose();
        match self {
            Repair::RemoveFile { .. } => {
                let copy = backup()?;
                fs::remove_file(path).map(|()| copy)
            }
            Repair::WriteFile { text, .. } => {
                let copy = backup()?;
                fs::create_dir_all(folder)?;
                fs::write(path, text).map(|()| copy)
            }
            Repair::AddLine { line, .. } => {
                let (key, value) = line.split_once('=').unwrap_or((line, ""));
                edit::apply(path, &[(key.to_owned(), Some(value.to_owned()))]).map(Some)
            }
            Repair::Cut { len, len_before, .. } => {
                let file = OpenOptions::new().write(true).open(path)?;
                if file.metadata()?.len() != *len_before {
                    return Err(io::Error::other(
                        "it has changed since the diagnosis; run the doctor again",
                    ));
                }
                let copy = backup()?;
                file.set_len(*len)?;
                file.sync_all().map(|()| copy)
            }
        }
    }

    fn path(&self) -> &Path {
        match self {
            Repair::RemoveFile { path }
            | Repair::WriteFile { path, .. }
            | Repair::AddLine { path, .. }
            | Repair::Cut { path, .. } => path,
        }
    }
}

/// The action as an imperative, for prompts and messages.
impl fmt::Display for Repair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = self.path().display();
        match self {
            Repair::RemoveFile { .. } => write!(f, "remove {path}"),
            Repair::WriteFile { text, .. } => write!(f, "write {:?} into {path}", text.trim()),
            Repair::AddLine { line, .. } => write!(f, "add {line} to {path}"),
            Repair::Cut { len, .. } => write!(f, "truncate {path} to {len} bytes"),
        }
    }
}

/// Files in use must not be changed. Java takes no lock, but has them open.
pub(crate) fn lock(data_dir: &Path) -> io::Result<storage::DirsLock> {
    if let Some(user) = user_of(data_dir) {
        return Err(io::Error::other(format!("it is in use by {user}")));
    }
    let vfs: Arc<dyn Vfs> = Arc::new(OsVfs);
    DataDirs::new(data_dir).lock(&vfs).map_err(io::Error::other)
}

/// The present time, for names of backups.
pub(crate) fn timestamp() -> String {
    Timestamp::now().strftime("%Y%m%d-%H%M%S").to_string()
}

/// Copies a file into a new directory below `home`. Never beside a log: its name would be that of a
/// log too.
pub(crate) fn keep_copy(path: &Path, home: &Path) -> io::Result<PathBuf> {
    let name = format!("doctor-backup-{}", timestamp());
    let mut folder = home.join(&name);
    for number in 2.. {
        match create_private_dir(&folder) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {
                folder = home.join(format!("{name}-{number}"));
            }
            result => {
                result?;
                break;
            }
        }
    }
    let copy = folder.join(path.file_name().unwrap_or_default());
    fs::copy(path, &copy)?;
    sync(&copy)?;
    Ok(copy)
}
