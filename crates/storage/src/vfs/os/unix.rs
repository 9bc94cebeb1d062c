//! What only Unix does this way.

use std::fs::{File, OpenOptions};
use std::io;
use std::num::NonZeroU64;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use rustix::fs::{Advice, FallocateFlags, FlockOperation, OFlags, SeekFrom};
use rustix::io::Errno;

pub(super) fn read_at(file: &File, buf: &mut [u8], offset: u64) -> io::Result<usize> {
    file.read_at(buf, offset)
}

pub(super) fn write_all_at(file: &File, bytes: &[u8], offset: u64) -> io::Result<()> {
    file.write_all_at(bytes, offset)
}

/// Switches writes past the system's cache on or off.
pub(super) fn set_uncached(file: &File, is_uncached: bool) -> io::Result<()> {
    let mut flags = rustix::fs::fcntl_getfl(file)?;
    flags.set(OFlags::DIRECT, is_uncached);
    Ok(rustix::fs::fcntl_setfl(file, flags)?)
}

pub(super) fn uncache(file: &File, part: Range<u64>) {
    // No length would mean the rest of the file.
    let Some(len) = NonZeroU64::new(part.end - part.start) else { return };
    // A system that does not take the hint only needs more memory.
    let _ = rustix::fs::fadvise(file, part.start, Some(len), Advice::DontNeed);
}

pub(super) fn allocate(file: &File, offset: u64, len: u64) -> io::Result<()> {
    match rustix::fs::fallocate(file, FallocateFlags::empty(), offset, len) {
        // A file system without fallocate: a hole does as well, only slower.
        Err(Errno::OPNOTSUPP | Errno::NOSYS) => {
            let end = offset + len;
            if file.metadata()?.len() < end { file.set_len(end) } else { Ok(()) }
        }
        result => Ok(result?),
    }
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

pub(super) fn sync_dir(dir: &Path) -> io::Result<()> {
    File::open(dir)?.sync_all()
}

/// The file with its lock, which ends when it is closed; `None` when somebody else has it.
pub(super) fn lock(path: &Path) -> io::Result<Option<File>> {
    let file = OpenOptions::new().read(true).write(true).create(true).truncate(false).open(path)?;
    match rustix::fs::flock(&file, FlockOperation::NonBlockingLockExclusive) {
        Ok(()) => Ok(Some(file)),
        Err(Errno::WOULDBLOCK) => Ok(None),
        Err(errno) => Err(errno.into()),
    }
}
