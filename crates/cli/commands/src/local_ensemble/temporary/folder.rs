//! The directory of temporary servers.
//!
//! A process that is killed cannot remove its directory. So each one holds a lock in it, and removes
//! the directories of the same account whose lock is free.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::{env, io};

use tempfile::TempDir;

const PREFIX: &str = "oxkeeper-temp-";
const LOCK_FILE: &str = "owner.lock";

/// Is removed when it is dropped.
pub(super) struct Folder {
    // Windows removes no open file, so this is dropped first.
    _lock: File,
    dir: TempDir,
}

impl Folder {
    pub fn create() -> io::Result<Self> {
        let mut builder = tempfile::Builder::new();
        #[cfg(unix)]
        builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
        let dir = builder.prefix(PREFIX).tempdir()?;
        // The file gets its name only once it is locked, or another process could find it free.
        let unnamed = tempfile::NamedTempFile::new_in(&dir)?;
        unnamed.as_file().lock()?;
        Ok(Folder { _lock: unnamed.persist(dir.path().join(LOCK_FILE))?, dir })
    }

    pub fn path(&self) -> &Path {
        self.dir.path()
    }
}

/// Removes what killed processes have left. `own` is the path of a living [`Folder`].
pub(super) fn remove_abandoned(own: PathBuf) {
    let entries = fs::read_dir(env::temp_dir()).into_iter().flatten().flatten();
    for entry in entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(PREFIX)) {
        let path = entry.path();
        let is_free = || File::open(path.join(LOCK_FILE)).is_ok_and(|lock| lock.try_lock().is_ok());
        if has_same_owner(&path, &own) && is_free() {
            // Another process may be removing it too.
            let _ = fs::remove_dir_all(path);
        }
    }
}

#[cfg(unix)]
fn has_same_owner(one: &Path, other: &Path) -> bool {
    use std::os::unix::fs::MetadataExt;
    let owner = |path| fs::symlink_metadata(path).ok().filter(|it| it.is_dir()).map(|it| it.uid());
    owner(one).is_some_and(|one| Some(one) == owner(other))
}

/// Each account has a temporary directory of its own.
#[cfg(not(unix))]
fn has_same_owner(_: &Path, _: &Path) -> bool {
    true
}
