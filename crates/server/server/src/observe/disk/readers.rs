//! Knows which logs and snapshots are being read, so that a purge leaves what follows them.
//!
//! Invariant: the disk limit removes no file that is open through this module, and no later one.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use proto::Zxid;
use storage::vfs::{Entry, FileId, Lock, OpenMode, OsVfs, Vfs, VfsFile};
use storage::zxid_of;

use super::lock;

/// A file stays in use for this long after it was closed, until its reader opens the next one.
const GRACE: Duration = Duration::from_secs(3);
/// Whoever lists snapshots checks a few bytes of each, and is no reader.
const CHECK_MAX_BYTES: usize = 32;

/// The operating system's files, for those who read the history.
#[derive(Debug, Clone, Default)]
pub(crate) struct Readers(Arc<Mutex<BTreeMap<Zxid, Use>>>);

/// The use of the files with one zxid in their name.
#[derive(Debug, Default)]
struct Use {
    open: usize,
    closed: Option<Instant>,
}

impl Use {
    fn is_current(&self) -> bool {
        self.open > 0 || self.closed.is_some_and(|at| at.elapsed() < GRACE)
    }
}

impl Readers {
    /// The zxid in the name of the oldest file that is in use.
    pub(crate) fn oldest(&self) -> Option<Zxid> {
        lock(&self.0).iter().find(|(_, usage)| usage.is_current()).map(|(zxid, _)| *zxid)
    }
}

#[derive(Debug)]
struct ReadFile {
    file: Box<dyn VfsFile>,
    readers: Readers,
    zxid: Zxid,
    was_read: Cell<bool>,
}

impl Drop for ReadFile {
    fn drop(&mut self) {
        let mut uses = lock(&self.readers.0);
        let Some(usage) = uses.get_mut(&self.zxid) else { return };
        usage.open -= 1;
        if self.was_read.get() {
            usage.closed = Some(Instant::now());
            uses.retain(|_, usage| usage.is_current());
        } else if !usage.is_current() {
            uses.remove(&self.zxid);
        }
    }
}

impl Vfs for Readers {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Box<dyn VfsFile>> {
        let file = OsVfs.open(path, mode)?;
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let zxid = zxid_of(&name, "log").or_else(|| zxid_of(&name, "snapshot"));
        let Some(zxid) = zxid.filter(|_| mode == OpenMode::Read) else { return Ok(file) };
        lock(&self.0).entry(zxid).or_default().open += 1;
        Ok(Box::new(ReadFile { file, readers: self.clone(), zxid, was_read: Cell::new(false) }))
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<Entry>> {
        OsVfs.list(dir)
    }

    fn file_id(&self, path: &Path) -> io::Result<FileId> {
        OsVfs.file_id(path)
    }

    fn metadata(&self, path: &Path) -> io::Result<Entry> {
        OsVfs.metadata(path)
    }

    fn is_writable(&self, dir: &Path) -> bool {
        OsVfs.is_writable(dir)
    }

    fn is_same_dir(&self, one: &Path, other: &Path) -> bool {
        OsVfs.is_same_dir(one, other)
    }

    fn create_dir_all(&self, dir: &Path) -> io::Result<()> {
        OsVfs.create_dir_all(dir)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        OsVfs.rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        OsVfs.remove(path)
    }

    fn remove_dir(&self, dir: &Path) -> io::Result<()> {
        OsVfs.remove_dir(dir)
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        OsVfs.sync_dir(dir)
    }

    fn lock(&self, path: &Path, holder: &str) -> io::Result<Lock> {
        OsVfs.lock(path, holder)
    }
}

impl VfsFile for ReadFile {
    fn read_at(&self, buf: &mut [u8], offset: u64) -> io::Result<usize> {
        self.was_read.set(self.was_read.get() || buf.len() > CHECK_MAX_BYTES);
        self.file.read_at(buf, offset)
    }

    fn write_all_at(&mut self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.file.write_all_at(bytes, offset)
    }

    fn sync_data(&mut self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn set_len(&mut self, len: u64) -> io::Result<()> {
        self.file.set_len(len)
    }

    fn allocate(&mut self, offset: u64, len: u64) -> io::Result<()> {
        self.file.allocate(offset, len)
    }

    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn data_ranges(&self, offset: u64) -> io::Result<Vec<Range<u64>>> {
        self.file.data_ranges(offset)
    }

    fn uncache(&self, part: Range<u64>) {
        self.file.uncache(part);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_open_file_is_in_use_and_a_listed_one_is_not() {
        let folder = tempfile::tempdir().unwrap();
        let readers = Readers::default();
        for name in ["snapshot.1", "log.5", "log.9"] {
            std::fs::write(folder.path().join(name), [0; 100]).unwrap();
        }
        storage::snapshot::valid_snapshots(&readers, folder.path()).unwrap();
        assert_eq!(readers.oldest(), None);
        let open = |name| readers.open(&folder.path().join(name), OpenMode::Read).unwrap();
        let older = open("log.5");
        let _newer = open("log.9");
        assert_eq!(readers.oldest(), Some(Zxid(5)));
        drop(older);
        assert_eq!(readers.oldest(), Some(Zxid(9)));
    }
}
