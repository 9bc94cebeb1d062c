//! A file system on which recovery can run without changing a real file.

use std::collections::BTreeSet;
use std::fmt;
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use storage::vfs::{Entry, FileId, Lock, MemVfs, OpenMode, OsVfs, Vfs, VfsFile};

/// A copy-on-write overlay over the real file system, which is never modified.
///
/// Recovery repairs what it finds, and the doctor may run next to a live server. So new files go to
/// memory, removed files are only hidden, and writes to existing files are discarded: recovery
/// never rereads what it has truncated.
#[derive(Debug, Default)]
pub(super) struct OverlayVfs {
    added: MemVfs,
    removed: Mutex<BTreeSet<PathBuf>>,
}

impl OverlayVfs {
    fn removed(&self) -> MutexGuard<'_, BTreeSet<PathBuf>> {
        self.removed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_added(&self, path: &Path) -> bool {
        self.added.metadata(path).is_ok_and(|entry| !entry.is_dir)
    }
}

impl Vfs for OverlayVfs {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Box<dyn VfsFile>> {
        if mode.creates() {
            self.added.create_dir_all(path.parent().unwrap_or(Path::new("")))?;
            self.removed().remove(path);
            return self.added.open(path, mode);
        }
        if self.is_added(path) {
            return self.added.open(path, mode);
        }
        if self.removed().contains(path) {
            return Err(ErrorKind::NotFound.into());
        }
        let file = OsVfs.open(path, OpenMode::Read)?;
        let is_log =
            path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("log."));
        let end = if is_log { end_of_data(&*file)? } else { u64::MAX };
        Ok(Box::new(DiscardWrites { file, end }))
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<Entry>> {
        // A server would create a missing directory.
        let mut entries = if dir.exists() { OsVfs.list(dir)? } else { Vec::new() };
        let added = self.added.list(dir).unwrap_or_default();
        let added: Vec<Entry> = added.into_iter().filter(|entry| !entry.is_dir).collect();
        let removed = self.removed();
        entries.retain(|entry| {
            !removed.contains(&dir.join(&entry.name)) && added.iter().all(|a| a.name != entry.name)
        });
        entries.extend(added);
        entries.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(entries)
    }

    fn file_id(&self, path: &Path) -> io::Result<FileId> {
        OsVfs.file_id(path)
    }

    fn metadata(&self, path: &Path) -> io::Result<Entry> {
        if self.is_added(path) {
            return self.added.metadata(path);
        }
        if self.removed().contains(path) {
            return Err(ErrorKind::NotFound.into());
        }
        OsVfs.metadata(path)
    }

    fn is_writable(&self, _dir: &Path) -> bool {
        true
    }

    fn create_dir_all(&self, dir: &Path) -> io::Result<()> {
        self.added.create_dir_all(dir)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        if !self.is_added(from) {
            // Only a change of the whole history moves old files; see `DataFiles::read`.
            return Err(ErrorKind::Unsupported.into());
        }
        self.added.create_dir_all(to.parent().unwrap_or(Path::new("")))?;
        self.removed().remove(to);
        self.added.rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        if self.is_added(path) {
            self.added.remove(path)?;
        }
        self.removed().insert(path.to_path_buf());
        Ok(())
    }

    fn remove_dir(&self, dir: &Path) -> io::Result<()> {
        self.remove(dir)
    }

    fn sync_dir(&self, _dir: &Path) -> io::Result<()> {
        Ok(())
    }

    fn lock(&self, _path: &Path, _holder: &str) -> io::Result<Lock> {
        Err(ErrorKind::Unsupported.into())
    }
}

/// A read-only file that discards writes.
struct DiscardWrites {
    file: Box<dyn VfsFile>,
    /// Later bytes read as zeros. A live server fills its log in place, and records behind the zeros
    /// of an earlier read would look like damage.
    end: u64,
}

/// The offset after the last byte that is not zero.
fn end_of_data(file: &dyn VfsFile) -> io::Result<u64> {
    let mut block = vec![0; 64 << 10];
    for mut range in file.data_ranges(0)?.into_iter().rev() {
        while !range.is_empty() {
            let start = range.end.saturating_sub(block.len() as u64).max(range.start);
            let len = file.read_at(&mut block[..(range.end - start) as usize], start)?;
            if let Some(last) = block[..len].iter().rposition(|byte| *byte != 0) {
                return Ok(start + last as u64 + 1);
            }
            range.end = start;
        }
    }
    Ok(0)
}

impl fmt::Debug for DiscardWrites {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.file.fmt(f)
    }
}

impl VfsFile for DiscardWrites {
    fn read_at(&self, buf: &mut [u8], offset: u64) -> io::Result<usize> {
        let len = self.file.read_at(buf, offset)?;
        buf[self.end.saturating_sub(offset).min(len as u64) as usize..len].fill(0);
        Ok(len)
    }

    fn write_all_at(&mut self, _bytes: &[u8], _offset: u64) -> io::Result<()> {
        Ok(())
    }

    fn sync_data(&mut self) -> io::Result<()> {
        Ok(())
    }

    fn set_len(&mut self, _len: u64) -> io::Result<()> {
        Ok(())
    }

    fn allocate(&mut self, _offset: u64, _len: u64) -> io::Result<()> {
        Ok(())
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
    fn a_log_is_read_as_it_was_when_it_was_opened() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("log.1");
        std::fs::write(&path, [&b"a\0b"[..], &[0; 200_000]].concat()).unwrap();
        let file = OverlayVfs::default().open(&path, OpenMode::Read).unwrap();
        std::fs::write(&path, b"a\0bcd").unwrap();
        let mut bytes = [9; 5];
        assert_eq!(file.read_at(&mut bytes, 0).unwrap(), 5);
        assert_eq!(&bytes, b"a\0b\0\0");
    }
}
