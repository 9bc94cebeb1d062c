//! File operations on Unix.

#[cfg_attr(target_vendor = "apple", path = "macos.rs")]
#[cfg_attr(not(target_vendor = "apple"), path = "linux.rs")]
mod kernel;
#[path = "lock.rs"]
mod lock;

use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileExt as _, MetadataExt as _, PermissionsExt as _, chown};
use std::path::Path;
use std::sync::Once;

use rustix::fs::SeekFrom;
use rustix::io::Errno;
use tracing::{info, warn};

pub(super) use self::kernel::{file_id, set_uncached, sync_data, uncache};
pub(super) use self::lock::{lock, lock_without_writing};

pub(super) fn read_at(file: &File, buf: &mut [u8], offset: u64) -> io::Result<usize> {
    file.read_at(buf, offset)
}

pub(super) fn write_all_at(file: &File, bytes: &[u8], offset: u64) -> io::Result<()> {
    file.write_all_at(bytes, offset)
}

pub(super) fn allocate(file: &File, offset: u64, len: u64) -> io::Result<()> {
    match kernel::allocate(file, offset, len) {
        // A file system without fallocate: a hole does as well, only slower.
        Err(error) if is_unsupported(&error) => {
            let end = offset + len;
            if file.metadata()?.len() < end { file.set_len(end) } else { Ok(()) }
        }
        result => result,
    }
}

pub(super) fn free_bytes(file: &File) -> Option<u64> {
    // Some FUSE file systems report zeros for everything.
    let stats = rustix::fs::fstatvfs(file).ok().filter(|stats| stats.f_blocks > 0)?;
    Some(stats.f_bavail.saturating_mul(stats.f_frsize))
}

pub(super) fn data_ranges(file: &File, offset: u64) -> io::Result<Vec<Range<u64>>> {
    let mut ranges = Vec::new();
    let mut at = offset;
    loop {
        let start = match rustix::fs::seek(file, SeekFrom::Data(at)) {
            Ok(start) => start,
            Err(Errno::NXIO) => return Ok(ranges),
            // A file system that knows no holes: everything may be data.
            Err(_) => return Ok(std::iter::once(offset..file.metadata()?.len()).collect()),
        };
        at = rustix::fs::seek(file, SeekFrom::Hole(start))?;
        ranges.push(start..at);
    }
}

pub(super) fn is_writable(dir: &Path) -> bool {
    rustix::fs::access(dir, rustix::fs::Access::WRITE_OK).is_ok()
}

/// Where the group cannot be copied, the file's own group gets only what everybody has.
pub(super) fn copy_permissions(model: &Path, path: &Path) -> io::Result<()> {
    let model = fs::metadata(model)?;
    let mode = match chown(path, None, Some(model.gid())) {
        Ok(()) => model.mode() & 0o777,
        Err(_) => (model.mode() & 0o707) | ((model.mode() & 0o007) << 3),
    };
    fs::set_permissions(path, fs::Permissions::from_mode(mode))
}

/// Replaces a file that is read-only, or belongs to another user, by an own copy. Java never writes to
/// an existing log; recovery here syncs it and truncates its torn tail.
pub(super) fn take_over(path: &Path) -> io::Result<()> {
    let writable = fs::Permissions::from_mode(fs::metadata(path)?.mode() & 0o777 | 0o600);
    let dir = path.parent().ok_or(io::ErrorKind::PermissionDenied)?;
    let copy = dir.join(".oxkeeper-copy");
    // A crash may have left one, which may be read-only too.
    let _ = fs::remove_file(&copy);
    let copied = fs::copy(path, &copy)
        .and_then(|_| fs::set_permissions(&copy, writable))
        .and_then(|()| kernel::sync_all(&File::open(&copy)?))
        .and_then(|()| fs::rename(&copy, path));
    if copied.is_err() {
        // The first error is the one to report.
        let _ = fs::remove_file(&copy);
    }
    copied?;
    info!("{} was not writable, and was replaced by a copy", path.display());
    sync_dir(dir)
}

/// Java never syncs a directory, so one that cannot be synced must not stop the server: some
/// network and FUSE file systems do not implement it, and a parent may be unreadable.
pub(super) fn sync_dir(dir: &Path) -> io::Result<()> {
    static WARNED: Once = Once::new();
    match File::open(dir).and_then(|dir| kernel::sync_all(&dir)) {
        Err(error) if is_unsupported(&error) || error.kind() == io::ErrorKind::PermissionDenied => {
            WARNED.call_once(|| {
                warn!(
                    "Cannot fsync directory {}: {error}. Continuing without directory fsync; \
                     whether new files survive a power loss depends on the file system",
                    dir.display()
                );
            });
            Ok(())
        }
        result => result,
    }
}

/// Whether the file system lacks the operation, as opposed to an I/O failure.
fn is_unsupported(error: &io::Error) -> bool {
    let unsupported = [Errno::INVAL, Errno::NOTSUP, Errno::OPNOTSUPP, Errno::NOSYS, Errno::NOTTY];
    Errno::from_io_error(error).is_some_and(|errno| unsupported.contains(&errno))
}
