//! The lock that keeps a second server out of a data directory.
//!
//! Both the directory and the lock file are locked. The directory's lock works regardless of who
//! owns the file; the file's lock also reaches other NFS clients and release 0.1.0.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, ErrorKind, Write as _};
use std::path::Path;

use tracing::warn;

/// The locks end when the files are closed. `None` when another process holds one of them.
pub fn lock(path: &Path, holder: &str) -> io::Result<Option<Vec<File>>> {
    let dir = dir_of(path);
    let mut locks = Locks::default();
    if !locks.add(File::open(dir)) {
        return Ok(None);
    }
    let mut file = open_for_writing(path);
    if file.as_ref().is_err_and(is_denied) {
        // Left by another user, usually by one start as root: replace it unless it is locked.
        if !locks.add(File::open(path)) {
            return Ok(None);
        }
        file = fs::remove_file(path).and_then(|()| open_for_writing(path)).or(file);
    }
    match file {
        Ok(mut file) => {
            if !locks.add(file.try_clone()) {
                return Ok(None);
            }
            file.set_len(0)?;
            file.write_all(holder.as_bytes())?;
        }
        // Like Java, the server needs write permission for version-2 only.
        Err(error) if is_denied(&error) => {}
        Err(error) => return Err(error),
    }
    if let (true, Some(error)) = (locks.held.is_empty(), locks.failure) {
        warn!(
            "Cannot lock {}: {error}. Continuing without a lock; make sure that no second server \
             uses this directory",
            dir.display()
        );
    }
    Ok(Some(locks.held))
}

/// Takes those of the two locks that exist.
pub fn lock_without_writing(path: &Path) -> io::Result<Option<Vec<File>>> {
    // NFS locks only a file that is open for writing.
    let file = OpenOptions::new().write(true).open(path).or_else(|_| File::open(path));
    let mut locks = Locks::default();
    let is_free = locks.add(File::open(dir_of(path))) && locks.add(file);
    Ok(is_free.then_some(locks.held))
}

fn dir_of(path: &Path) -> &Path {
    path.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

#[derive(Default)]
struct Locks {
    held: Vec<File>,
    /// Why the last lock is unavailable, for example ENOLCK on NFS without a lock daemon.
    failure: Option<io::Error>,
}

impl Locks {
    /// Returns false if another process holds the lock.
    fn add(&mut self, file: io::Result<File>) -> bool {
        match file.map_err(TryLockError::Error).and_then(|file| file.try_lock().map(|()| file)) {
            Ok(file) => self.held.push(file),
            Err(TryLockError::WouldBlock) => return false,
            Err(TryLockError::Error(error)) => self.failure = Some(error),
        }
        true
    }
}

fn open_for_writing(path: &Path) -> io::Result<File> {
    OpenOptions::new().read(true).write(true).create(true).truncate(false).open(path)
}

fn is_denied(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem)
}
