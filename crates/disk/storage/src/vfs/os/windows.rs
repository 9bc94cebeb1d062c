//! File operations on Windows.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Write as _};
use std::ops::Range;
use std::os::windows::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::Path;

use crate::vfs::FileId;

/// Others may read the file while it is open.
const FILE_SHARE_READ: u32 = 1;
/// Without it a directory cannot be opened.
const FILE_FLAG_BACKUP_SEMANTICS: u32 = 0x0200_0000;
const ERROR_INVALID_FUNCTION: i32 = 1;
const ERROR_SHARING_VIOLATION: i32 = 32;

pub(super) fn read_at(file: &File, buf: &mut [u8], offset: u64) -> io::Result<usize> {
    file.seek_read(buf, offset)
}

pub(super) fn write_all_at(file: &File, mut bytes: &[u8], mut offset: u64) -> io::Result<()> {
    while !bytes.is_empty() {
        match file.seek_write(bytes, offset)? {
            0 => return Err(ErrorKind::WriteZero.into()),
            count => {
                bytes = &bytes[count..];
                offset += count as u64;
            }
        }
    }
    Ok(())
}

/// An open file cannot be changed this way; writes go through the page cache.
pub(super) fn set_uncached(_: &File, _: bool) -> io::Result<()> {
    Err(ErrorKind::Unsupported.into())
}

/// The system decides alone what it keeps.
pub(super) fn uncache(_: &File, _: Range<u64>) {}

/// NTFS reserves the space and knows how far it was written; the rest reads as zeros.
pub(super) fn allocate(file: &File, offset: u64, len: u64) -> io::Result<()> {
    let end = offset + len;
    if file.metadata()?.len() < end { file.set_len(end) } else { Ok(()) }
}

/// The system tells it only by path. A failed preallocation takes no space here.
pub(super) fn free_bytes(_: &File) -> Option<u64> {
    None
}

/// Everything may be data.
pub(super) fn data_ranges(file: &File, offset: u64) -> io::Result<Vec<Range<u64>>> {
    let whole = offset..file.metadata()?.len();
    Ok(if whole.is_empty() { Vec::new() } else { vec![whole] })
}

/// Access lists are inherited from the directory, so no file has to change its owner.
pub(super) fn take_over(_: &Path) -> io::Result<()> {
    Err(ErrorKind::Unsupported.into())
}

/// Access lists are inherited from the directory.
pub(super) fn copy_permissions(_: &Path, _: &Path) -> io::Result<()> {
    Ok(())
}

pub(super) fn sync_data(file: &File) -> io::Result<()> {
    file.sync_data()
}

/// As Java sees it: access lists are not looked at.
pub(super) fn is_writable(dir: &Path) -> bool {
    fs::metadata(dir).is_ok_and(|meta| !meta.permissions().readonly())
}

/// NTFS keeps names in a journal of its own, which a synced file takes to the disk with it. This
/// asks for the names alone, where the system lets a user do that.
pub(super) fn sync_dir(dir: &Path) -> io::Result<()> {
    let options = OpenOptions::new().write(true).custom_flags(FILE_FLAG_BACKUP_SEMANTICS).open(dir);
    match options.and_then(|dir| dir.sync_all()) {
        Err(error) if is_refusal(&error) => Ok(()),
        result => result,
    }
}

/// Whether directories cannot be synced here, as opposed to a failure of the disk.
fn is_refusal(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::PermissionDenied | ErrorKind::Unsupported)
        || error.raw_os_error() == Some(ERROR_INVALID_FUNCTION)
}

/// Opens the file so that no other process can write it until it is closed; `None` when another
/// process holds it. A lock as on Unix would keep others from reading the holder.
pub(super) fn lock(path: &Path, holder: &str) -> io::Result<Option<File>> {
    let mut options = OpenOptions::new();
    options.write(true).create(true).truncate(false).share_mode(FILE_SHARE_READ);
    let mut file = match options.open(path) {
        Err(error) if error.raw_os_error() == Some(ERROR_SHARING_VIOLATION) => return Ok(None),
        result => result?,
    };
    file.set_len(0)?;
    file.write_all(holder.as_bytes())?;
    Ok(Some(file))
}

/// As [`lock`], if the file exists.
pub(super) fn lock_without_writing(path: &Path) -> io::Result<Option<Vec<File>>> {
    match OpenOptions::new().write(true).share_mode(FILE_SHARE_READ).open(path) {
        Ok(file) => Ok(Some(vec![file])),
        Err(error) if error.raw_os_error() == Some(ERROR_SHARING_VIOLATION) => Ok(None),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Some(Vec::new())),
        Err(error) => Err(error),
    }
}

pub(super) fn file_id(path: &Path) -> io::Result<FileId> {
    use std::os::windows::fs::MetadataExt as _;
    let meta = path.metadata()?;
    Ok(FileId { identity: meta.creation_time(), change: meta.last_write_time() })
}
