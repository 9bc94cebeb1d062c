//! A file system that counts what readers do.

use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use storage::vfs::{Entry, FileId, Lock, OpenMode, Vfs, VfsFile};

#[derive(Debug, Default)]
pub struct Counts {
    /// Files that were opened, listed or asked for their metadata.
    pub operations: AtomicUsize,
    pub snapshot_bytes: AtomicUsize,
}

#[derive(Debug)]
pub struct CountingVfs {
    pub inner: Arc<dyn Vfs>,
    pub counts: Arc<Counts>,
}

#[derive(Debug)]
struct Snapshot {
    inner: Box<dyn VfsFile>,
    counts: Arc<Counts>,
}

impl Vfs for CountingVfs {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Box<dyn VfsFile>> {
        self.counts.operations.fetch_add(1, Relaxed);
        let inner = self.inner.open(path, mode)?;
        if path.to_string_lossy().contains("snapshot.") {
            return Ok(Box::new(Snapshot { inner, counts: self.counts.clone() }));
        }
        Ok(inner)
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<Entry>> {
        let entries = self.inner.list(dir)?;
        self.counts.operations.fetch_add(entries.len(), Relaxed);
        Ok(entries)
    }

    fn metadata(&self, path: &Path) -> io::Result<Entry> {
        self.counts.operations.fetch_add(1, Relaxed);
        self.inner.metadata(path)
    }

    fn file_id(&self, path: &Path) -> io::Result<FileId> {
        self.inner.file_id(path)
    }

    fn is_writable(&self, _: &Path) -> bool {
        false
    }

    fn create_dir_all(&self, _: &Path) -> io::Result<()> {
        read_only()
    }

    fn rename(&self, _: &Path, _: &Path) -> io::Result<()> {
        read_only()
    }

    fn remove(&self, _: &Path) -> io::Result<()> {
        read_only()
    }

    fn remove_dir(&self, _: &Path) -> io::Result<()> {
        read_only()
    }

    fn sync_dir(&self, _: &Path) -> io::Result<()> {
        read_only()
    }

    fn lock(&self, _: &Path, _: &str) -> io::Result<Lock> {
        read_only()
    }
}

impl VfsFile for Snapshot {
    fn read_at(&self, buf: &mut [u8], offset: u64) -> io::Result<usize> {
        let bytes = self.inner.read_at(buf, offset)?;
        self.counts.snapshot_bytes.fetch_add(bytes, Relaxed);
        Ok(bytes)
    }

    fn len(&self) -> io::Result<u64> {
        self.inner.len()
    }

    fn data_ranges(&self, offset: u64) -> io::Result<Vec<Range<u64>>> {
        self.inner.data_ranges(offset)
    }

    fn write_all_at(&mut self, _: &[u8], _: u64) -> io::Result<()> {
        read_only()
    }

    fn sync_data(&mut self) -> io::Result<()> {
        read_only()
    }

    fn set_len(&mut self, _: u64) -> io::Result<()> {
        read_only()
    }

    fn allocate(&mut self, _: u64, _: u64) -> io::Result<()> {
        read_only()
    }
}

fn read_only<T>() -> io::Result<T> {
    Err(io::ErrorKind::ReadOnlyFilesystem.into())
}
