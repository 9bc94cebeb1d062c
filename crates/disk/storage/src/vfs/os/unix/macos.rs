//! Direct I/O, preallocation and fsync on macOS.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use rustix::io::Errno;

use crate::vfs::FileId;

pub use self::sync_all as sync_data;

/// Switches `F_NOCACHE` on or off.
pub fn set_uncached(file: &File, is_uncached: bool) -> io::Result<()> {
    Ok(rustix::fs::fcntl_nocache(file, is_uncached)?)
}

/// macOS has no `posix_fadvise`.
pub fn uncache(_: &File, _: Range<u64>) {}

/// APFS is copy-on-write, so preallocated blocks would not be the ones that are written.
pub fn allocate(_: &File, _: u64, _: u64) -> io::Result<()> {
    Err(Errno::NOTSUP.into())
}

/// Plain `fsync` leaves the data in the drive's cache on macOS; `F_FULLFSYNC` flushes that too.
pub fn sync_all(file: &File) -> io::Result<()> {
    match rustix::fs::fcntl_fullfsync(file).map_err(io::Error::from) {
        // Network file systems may offer only fsync.
        Err(error) if super::is_unsupported(&error) => Ok(rustix::fs::fsync(file)?),
        result => result,
    }
}

/// APFS never reuses an inode number, whereas a copy may keep the time of creation.
pub fn file_id(path: &Path) -> io::Result<FileId> {
    let meta = path.metadata()?;
    Ok(FileId {
        identity: meta.ino(),
        change: (meta.ctime() as u64) << 30 | meta.ctime_nsec() as u64,
    })
}
