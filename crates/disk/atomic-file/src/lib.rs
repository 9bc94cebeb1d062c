//! Writes a whole file, so that a reader or a crash finds either all of it or what was there before.

use std::fs::{self, DirEntry, File};
use std::io::{self, ErrorKind, Write};
use std::path::Path;
use std::time::Duration;

use tempfile::{Builder, NamedTempFile};

const ABANDONED_AFTER: Duration = Duration::from_secs(60);

/// Who may read a file, on Unix.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Readers {
    /// Only its owner.
    Owner,
    /// Whom the umask admits.
    Usual,
    /// Every account, whatever the umask.
    All,
}

/// Creates or replaces a file durably, and returns it open for appending.
///
/// # Errors
/// Those of the file system. No temporary file is left, and the call can be repeated.
pub fn replace(path: &Path, content: &[u8], readers: Readers) -> io::Result<File> {
    let file = stage(path, content, readers)?.persist(path)?;
    sync_parent(path).map(|()| file)
}

/// Creates a file durably.
///
/// # Errors
/// As [`replace`], and if the file exists.
pub fn create(path: &Path, content: &[u8], readers: Readers) -> io::Result<()> {
    stage(path, content, readers)?.persist_noclobber(path)?;
    sync_parent(path)
}

/// Makes the name of a file or directory durable.
///
/// # Errors
/// Those of the file system, unless it cannot sync directories at all.
pub fn sync_parent(path: &Path) -> io::Result<()> {
    match File::open(parent(path)).and_then(|dir| dir.sync_all()) {
        Err(error) if is_unsupported(&error) => Ok(()),
        synced => synced,
    }
}

/// Windows and some file systems cannot sync a directory. That is no failure of the disk.
fn is_unsupported(error: &io::Error) -> bool {
    /// `ENOTTY`, and the `ENOTSUP` of macOS, have no `ErrorKind`.
    const CODES: &[i32] = if cfg!(target_os = "macos") { &[25, 45] } else { &[25] };
    matches!(
        error.kind(),
        ErrorKind::InvalidInput | ErrorKind::Unsupported | ErrorKind::PermissionDenied
    ) || error.raw_os_error().is_some_and(|code| CODES.contains(&code))
}

#[cfg_attr(not(unix), allow(unused_variables, reason = "only Unix has modes"))]
fn stage(path: &Path, content: &[u8], readers: Readers) -> io::Result<NamedTempFile> {
    #[cfg(unix)]
    use std::{fs::Permissions, os::unix::fs::PermissionsExt};

    let mut builder = Builder::new();
    #[cfg(unix)]
    builder.permissions(Permissions::from_mode(if readers == Readers::Usual {
        0o666
    } else {
        0o600
    }));
    // The rest of the name is random, so that two writers never publish each other's file.
    let prefix = format!("{}.oxkeeper-tmp-", path.file_name().unwrap_or_default().display());
    remove_abandoned(parent(path), &prefix);
    let mut file = builder.prefix(&prefix).tempfile_in(parent(path))?;
    #[cfg(unix)]
    if readers == Readers::All {
        file.as_file().set_permissions(Permissions::from_mode(0o644))?;
    }
    file.as_file_mut().write_all(content)?;
    file.as_file().sync_all().map(|()| file)
}

/// Removes what a crash has left. A writer that is merely that slow gets an error.
fn remove_abandoned(dir: &Path, prefix: &str) {
    let is_abandoned = |entry: &DirEntry| {
        let age = || entry.metadata().ok()?.modified().ok()?.elapsed().ok();
        entry.file_name().to_string_lossy().starts_with(prefix) && age() > Some(ABANDONED_AFTER)
    };
    for entry in fs::read_dir(dir).into_iter().flatten().flatten().filter(is_abandoned) {
        // The next write tries again.
        let _ = fs::remove_file(entry.path());
    }
}

fn parent(path: &Path) -> &Path {
    match path.parent() {
        Some(dir) if !dir.as_os_str().is_empty() => dir,
        _ => Path::new("."),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_replaced_only_on_request_and_nothing_else_is_left() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        let abandoned = File::create(dir.path().join("file.oxkeeper-tmp-abc123")).unwrap();
        abandoned.set_modified(std::time::UNIX_EPOCH).unwrap();
        create(&path, b"first", Readers::All).unwrap();
        assert_eq!(
            create(&path, b"second", Readers::All).unwrap_err().kind(),
            ErrorKind::AlreadyExists
        );
        replace(&path, b"third", Readers::Owner).unwrap().write_all(b" and more").unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"third and more");
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 1);
        #[cfg(unix)]
        assert_eq!(std::os::unix::fs::MetadataExt::mode(&fs::metadata(&path).unwrap()) & 0o077, 0);
    }

    #[test]
    fn each_of_two_writers_publishes_its_own_content() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        let first = stage(&path, b"first", Readers::Usual).unwrap();
        let _second = stage(&path, b"second", Readers::Usual).unwrap();
        first.persist(&path).unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"first");
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn only_a_real_failure_to_sync_a_directory_counts() {
        sync_parent(Path::new("/proc/version")).unwrap();
        sync_parent(Path::new("/proc/missing/file")).unwrap_err();
    }
}
