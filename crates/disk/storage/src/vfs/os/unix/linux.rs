//! Direct I/O, preallocation and fsync on Linux.

use std::fs::File;
use std::io;
use std::num::NonZeroU64;
use std::ops::Range;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use rustix::fs::{Advice, AtFlags, CWD, FallocateFlags, OFlags, StatxFlags};

use crate::vfs::FileId;

/// Switches direct I/O on or off.
pub fn set_uncached(file: &File, is_uncached: bool) -> io::Result<()> {
    let mut flags = rustix::fs::fcntl_getfl(file)?;
    flags.set(OFlags::DIRECT, is_uncached);
    Ok(rustix::fs::fcntl_setfl(file, flags)?)
}

pub fn uncache(file: &File, part: Range<u64>) {
    // A missing length would mean the rest of the file.
    let Some(len) = NonZeroU64::new(part.end - part.start) else { return };
    // A system that does not take the hint only needs more memory.
    let _ = rustix::fs::fadvise(file, part.start, Some(len), Advice::DontNeed);
}

pub fn allocate(file: &File, offset: u64, len: u64) -> io::Result<()> {
    Ok(rustix::fs::fallocate(file, FallocateFlags::empty(), offset, len)?)
}

pub fn sync_data(file: &File) -> io::Result<()> {
    file.sync_data()
}

pub fn sync_all(file: &File) -> io::Result<()> {
    file.sync_all()
}

/// The time of creation where there is one. Inode numbers are reused at once on ext4, and change
/// with every mount of some network file systems.
pub fn file_id(path: &Path) -> io::Result<FileId> {
    let meta = path.metadata()?;
    let identity = match rustix::fs::statx(CWD, path, AtFlags::empty(), StatxFlags::BTIME) {
        Ok(stat) if stat.stx_mask & StatxFlags::BTIME.bits() != 0 && stat.stx_btime.tv_sec > 0 => {
            (stat.stx_btime.tv_sec as u64) << 30 | u64::from(stat.stx_btime.tv_nsec)
        }
        _ => meta.ino(),
    };
    Ok(FileId { identity, change: (meta.ctime() as u64) << 30 | meta.ctime_nsec() as u64 })
}
