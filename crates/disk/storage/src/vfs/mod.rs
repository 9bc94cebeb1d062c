//! The few file operations that storage needs, so that tests can put a failing disk below it.

mod blocks;
mod mem;
mod os;
mod overlay;

use std::fmt;
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::mpsc::{Receiver, channel};

pub(crate) use blocks::{BLOCK_BYTES, Blocks};
pub use mem::{Crash, Fault, MemVfs};
pub use os::OsVfs;
pub use overlay::OverlayVfs;

/// How a file is opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OpenMode {
    /// An existing file, for reading.
    Read,
    /// An existing file, for reading and writing.
    Write,
    /// A new, empty file; one that exists loses its content.
    Create,
    /// As [`OpenMode::Create`], for a large file. Writes of whole blocks from aligned memory
    /// go with direct I/O, if the file system can do it.
    CreateUncached,
    /// As [`OpenMode::CreateUncached`], but a write may return before the disk has taken it. If it
    /// fails, later calls report it: the next sync at the latest.
    CreateWriteBehind,
}

impl OpenMode {
    /// Whether the file is a new one.
    pub fn creates(self) -> bool {
        matches!(self, OpenMode::Create | OpenMode::CreateUncached | OpenMode::CreateWriteBehind)
    }
}

/// A file or directory as a directory lists it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// The name without its directory.
    pub name: String,
    /// Whether it is a directory.
    pub is_dir: bool,
    /// Length in bytes; 0 for a directory.
    pub len: u64,
    /// Time of the last change, ms since 1970.
    pub modified_ms: i64,
}

/// What tells a file from a copy of it; zeros for no file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct FileId {
    /// Stays when the file is written, renamed or given another owner.
    pub identity: u64,
    /// Changes when it is overwritten, and also when it is given another owner.
    pub change: u64,
}

/// A file system. [`OsVfs`] is the real one, [`MemVfs`] one that crashes on demand.
pub trait Vfs: Send + Sync + fmt::Debug {
    /// Opens a file.
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Box<dyn VfsFile>>;
    /// What a directory holds, sorted by name.
    fn list(&self, dir: &Path) -> io::Result<Vec<Entry>>;
    /// One file or directory; `NotFound` when it is missing.
    fn metadata(&self, path: &Path) -> io::Result<Entry>;
    /// What tells a file from a copy of it.
    fn file_id(&self, path: &Path) -> io::Result<FileId>;
    /// Whether this process may create files in `dir`.
    fn is_writable(&self, dir: &Path) -> bool;
    /// Whether two paths name one directory, through links or mounts too.
    fn is_same_dir(&self, one: &Path, other: &Path) -> bool {
        one == other
    }
    /// Creates a directory and its parents, durably.
    fn create_dir_all(&self, dir: &Path) -> io::Result<()>;
    /// Gives `path` the permissions and the group of `model`, where files have any.
    fn copy_permissions(&self, _model: &Path, _path: &Path) -> io::Result<()> {
        Ok(())
    }
    /// Gives a file another name, replacing what was there. Between two directories of one file
    /// system it is one step as well; the new one is to be synced first, or a crash may leave
    /// the file in neither.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Removes a file.
    fn remove(&self, path: &Path) -> io::Result<()>;
    /// Removes an empty directory.
    fn remove_dir(&self, dir: &Path) -> io::Result<()>;
    /// Makes creates, renames and removes in `dir` durable.
    fn sync_dir(&self, dir: &Path) -> io::Result<()>;
    /// Makes a file and its name durable soon, perhaps after the call has returned. It is for copies
    /// of what is durable elsewhere, so a later failure is not reported.
    fn sync_later(&self, path: &Path) -> io::Result<()> {
        sync_with_name(self, path)
    }
    /// As [`VfsFile::sync_data`], but it may return first. The result arrives on the channel.
    fn start_sync(&self, file: Box<dyn VfsFile>) -> io::Result<Receiver<io::Result<()>>> {
        let (job, result) = sync_job(file);
        job();
        Ok(result)
    }
    /// Takes the advisory lock of the file `path` (created if missing) and writes `holder` into
    /// it. The lock ends when the returned value is dropped or the process dies.
    fn lock(&self, path: &Path, holder: &str) -> io::Result<Lock>;
}

fn sync_job(mut file: Box<dyn VfsFile>) -> (impl FnOnce() + Send, Receiver<io::Result<()>>) {
    let (sender, result) = channel();
    // The receiver is gone if a later sync has made this one needless.
    (move || drop(sender.send(file.sync_data())), result)
}

/// The answer of [`Vfs::lock`].
#[derive(Debug)]
pub enum Lock {
    /// Held until the value is dropped.
    Held(Box<dyn fmt::Debug + Send + Sync>),
    /// Another process holds the lock; the text that it wrote into the file.
    Taken(String),
}

/// An open file with positioned reads and writes.
#[expect(clippy::len_without_is_empty, reason = "a file is not a collection")]
pub trait VfsFile: Send + fmt::Debug {
    /// Reads some bytes at `offset`; 0 at the end of the file.
    fn read_at(&self, buf: &mut [u8], offset: u64) -> io::Result<usize>;
    /// Writes all `bytes` at `offset`; after an error some of them may be there.
    fn write_all_at(&mut self, bytes: &[u8], offset: u64) -> io::Result<()>;
    /// Makes content and length durable (fdatasync).
    fn sync_data(&mut self) -> io::Result<()>;
    /// Truncates the file, or extends it with zeros.
    fn set_len(&mut self, len: u64) -> io::Result<()>;
    /// Reserves space; the file then ends at `offset + len` or later and reads as zeros there.
    /// After an error, what was reserved beyond the old end is free again.
    fn allocate(&mut self, offset: u64, len: u64) -> io::Result<()>;
    /// The length in bytes.
    fn len(&self) -> io::Result<u64>;
    /// The parts at or after `offset` that may hold something other than zeros, in order.
    fn data_ranges(&self, offset: u64) -> io::Result<Vec<Range<u64>>>;
    /// The free space on its file system, if that is known.
    fn free_bytes(&self) -> Option<u64> {
        None
    }
    /// A hint: this part is not read again soon, and need not stay in the page cache.
    fn uncache(&self, _part: Range<u64>) {}
}

fn sync_with_name(vfs: &(impl Vfs + ?Sized), path: &Path) -> io::Result<()> {
    vfs.open(path, OpenMode::Write)?.sync_data()?;
    path.parent().map_or(Ok(()), |dir| vfs.sync_dir(dir))
}

/// Moves what is unread to the front of `buf`, which then has at least `len` bytes.
pub(crate) fn make_room(buf: &mut Vec<u8>, unread: &mut Range<usize>, len: usize) {
    if buf.len() < len {
        // Fresh zeros from the system cost nothing; growing would write them.
        let mut larger = vec![0; len.next_power_of_two()];
        larger[..unread.len()].copy_from_slice(&buf[unread.clone()]);
        *buf = larger;
    } else {
        buf.copy_within(unread.clone(), 0);
    }
    *unread = 0..unread.len();
}

/// Reads until `buf` is full or the file ends; returns the bytes read.
pub(crate) fn read_full(file: &dyn VfsFile, buf: &mut [u8], offset: u64) -> io::Result<usize> {
    let mut done = 0;
    while done < buf.len() {
        match file.read_at(&mut buf[done..], offset + done as u64) {
            Ok(0) => break,
            Ok(n) => done += n,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(done)
}
