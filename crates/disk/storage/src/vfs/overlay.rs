//! The real files with changes that stay in memory, for a diagnosis or a dry run.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::{Entry, FileId, Lock, OpenMode, OsVfs, Vfs, VfsFile, os, read_full};
use crate::log::data_end;
use crate::names::zxid_of;

/// A copy-on-write overlay over the real file system, which is never modified. Recovery repairs
/// what it finds; here it does so without effect, also next to a running server.
#[derive(Debug, Default)]
pub struct OverlayVfs {
    changes: Mutex<BTreeMap<PathBuf, Change>>,
}

#[derive(Debug, Clone)]
enum Change {
    Removed,
    Dir,
    File(OverlayFile),
}

#[derive(Debug, Clone, Default)]
struct OverlayFile(Arc<Mutex<Content>>);

#[derive(Debug, Default)]
struct Content {
    /// The real file below the writes; `None` for a new one.
    base: Option<Box<dyn VfsFile>>,
    /// From here on the real file reads as zeros.
    base_end: u64,
    /// By offset, in the order in which they were made.
    writes: Vec<(u64, Vec<u8>)>,
    len: u64,
    id: FileId,
    modified_ms: i64,
}

impl OverlayVfs {
    fn change(&self, path: &Path) -> Option<Change> {
        lock(&self.changes).get(path).cloned()
    }

    fn set(&self, path: &Path, change: Change) {
        lock(&self.changes).insert(path.to_path_buf(), change);
    }

    fn file(&self, path: &Path) -> io::Result<OverlayFile> {
        match self.change(path) {
            Some(Change::File(file)) => Ok(file),
            Some(Change::Dir) => Err(ErrorKind::IsADirectory.into()),
            Some(Change::Removed) => Err(ErrorKind::NotFound.into()),
            None => OverlayFile::over(path),
        }
    }
}

impl Vfs for OverlayVfs {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Box<dyn VfsFile>> {
        let file = if mode.creates() { OverlayFile::default() } else { self.file(path)? };
        if mode != OpenMode::Read {
            self.set(path, Change::File(file.clone()));
        }
        Ok(Box::new(file))
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<Entry>> {
        // A server would create a missing directory.
        let mut entries = if dir.exists() { OsVfs.list(dir)? } else { Vec::new() };
        let changes = lock(&self.changes);
        entries.retain(|entry| !changes.contains_key(&dir.join(&entry.name)));
        let changed = changes.iter().filter(|(path, _)| path.parent() == Some(dir));
        entries.extend(changed.filter_map(|(path, change)| change.describe(path)));
        entries.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(entries)
    }

    fn metadata(&self, path: &Path) -> io::Result<Entry> {
        match self.change(path) {
            Some(change) => change.describe(path).ok_or(ErrorKind::NotFound.into()),
            None => OsVfs.metadata(path),
        }
    }

    fn file_id(&self, path: &Path) -> io::Result<FileId> {
        match self.change(path) {
            Some(Change::File(file)) => Ok(lock(&file.0).id),
            Some(Change::Dir | Change::Removed) => Err(ErrorKind::NotFound.into()),
            None => OsVfs.file_id(path),
        }
    }

    fn is_writable(&self, _dir: &Path) -> bool {
        true
    }

    fn is_same_dir(&self, one: &Path, other: &Path) -> bool {
        OsVfs.is_same_dir(one, other)
    }

    fn create_dir_all(&self, dir: &Path) -> io::Result<()> {
        for missing in dir.ancestors().take_while(|dir| self.metadata(dir).is_err()) {
            self.set(missing, Change::Dir);
        }
        Ok(())
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let file = self.file(from)?;
        self.set(from, Change::Removed);
        self.set(to, Change::File(file));
        Ok(())
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.metadata(path).map(|_| self.set(path, Change::Removed))
    }

    fn remove_dir(&self, dir: &Path) -> io::Result<()> {
        self.remove(dir)
    }

    fn sync_dir(&self, _dir: &Path) -> io::Result<()> {
        Ok(())
    }

    /// It keeps a server out, but does not name the holder.
    fn lock(&self, path: &Path, _holder: &str) -> io::Result<Lock> {
        os::lock_without_writing(path)
    }
}

impl Change {
    fn describe(&self, path: &Path) -> Option<Entry> {
        let name = name_of(path);
        match self {
            Change::Removed => None,
            Change::Dir => Some(Entry { name, is_dir: true, len: 0, modified_ms: 0 }),
            Change::File(file) => {
                let Content { len, modified_ms, .. } = *lock(&file.0);
                Some(Entry { name, is_dir: false, len, modified_ms })
            }
        }
    }
}

impl OverlayFile {
    fn over(path: &Path) -> io::Result<Self> {
        let base = OsVfs.open(path, OpenMode::Read)?;
        let len = base.len()?;
        // A running server fills its log in place. Records behind the zeros of an earlier read would
        // look like damage, so a log stays as it is now.
        let is_log = zxid_of(&name_of(path), "log").is_some();
        let content = Content {
            base_end: if is_log { data_end(&*base, 0)? } else { len },
            base: Some(base),
            writes: Vec::new(),
            len,
            // A purge may have removed the name by now.
            id: OsVfs.file_id(path).unwrap_or_default(),
            modified_ms: OsVfs.metadata(path).map_or(0, |entry| entry.modified_ms),
        };
        Ok(OverlayFile(Arc::new(Mutex::new(content))))
    }
}

impl VfsFile for OverlayFile {
    fn read_at(&self, buf: &mut [u8], offset: u64) -> io::Result<usize> {
        let content = lock(&self.0);
        let len_upto = |end: u64| end.saturating_sub(offset).min(buf.len() as u64) as usize;
        let (len, base_len) = (len_upto(content.len), len_upto(content.base_end));
        buf[..len].fill(0);
        if let Some(base) = &content.base {
            read_full(&**base, &mut buf[..base_len], offset)?;
        }
        for (at, bytes) in &content.writes {
            let start = offset.max(*at);
            let end = (offset + len as u64).min(at + bytes.len() as u64);
            if start < end {
                let written = &bytes[(start - at) as usize..(end - at) as usize];
                buf[(start - offset) as usize..][..written.len()].copy_from_slice(written);
            }
        }
        Ok(len)
    }

    fn write_all_at(&mut self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let mut content = lock(&self.0);
        content.len = content.len.max(offset + bytes.len() as u64);
        content.writes.push((offset, bytes.to_vec()));
        Ok(())
    }

    fn sync_data(&mut self) -> io::Result<()> {
        Ok(())
    }

    fn set_len(&mut self, len: u64) -> io::Result<()> {
        let mut content = lock(&self.0);
        (content.len, content.base_end) = (len, content.base_end.min(len));
        for (at, bytes) in &mut content.writes {
            bytes.truncate(len.saturating_sub(*at) as usize);
        }
        Ok(())
    }

    fn allocate(&mut self, offset: u64, len: u64) -> io::Result<()> {
        self.set_len(self.len()?.max(offset + len))
    }

    fn len(&self) -> io::Result<u64> {
        Ok(lock(&self.0).len)
    }

    fn data_ranges(&self, offset: u64) -> io::Result<Vec<Range<u64>>> {
        let content = lock(&self.0);
        let ends = content.writes.iter().map(|(at, bytes)| at + bytes.len() as u64);
        let data = offset..ends.fold(content.base_end, u64::max).min(content.len);
        Ok(if data.is_empty() { Vec::new() } else { vec![data] })
    }

    fn uncache(&self, part: Range<u64>) {
        if let Some(base) = &lock(&self.0).base {
            base.uncache(part);
        }
    }
}

fn name_of(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn read(file: &dyn VfsFile) -> Vec<u8> {
        let mut bytes = vec![9; 8];
        let len = read_full(file, &mut bytes, 0).unwrap();
        bytes.truncate(len);
        bytes
    }

    #[test]
    fn a_log_is_read_as_it_was_when_it_was_opened() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("log.1");
        fs::write(&path, [&b"a\0b"[..], &[0; 200_000]].concat()).unwrap();
        let file = OverlayVfs::default().open(&path, OpenMode::Read).unwrap();
        fs::write(&path, b"a\0bcd").unwrap();
        assert_eq!(read(&*file), b"a\0b\0\0\0\0\0");
    }

    #[test]
    fn changes_are_seen_and_reach_no_real_file() {
        let dir = tempfile::tempdir().unwrap();
        let (old, folder) = (dir.path().join("old"), dir.path().join("folder"));
        fs::write(&old, b"abcdef").unwrap();
        let vfs = OverlayVfs::default();
        let mut file = vfs.open(&old, OpenMode::Write).unwrap();
        file.write_all_at(b"XYZ", 1).unwrap();
        file.set_len(3).unwrap();
        file.write_all_at(b"!", 5).unwrap();
        vfs.create_dir_all(&folder).unwrap();
        vfs.rename(&old, &folder.join("new")).unwrap();
        assert!(matches!(vfs.lock(&dir.path().join("lock"), "1").unwrap(), Lock::Held(_)));

        assert_eq!(read(&*vfs.open(&folder.join("new"), OpenMode::Read).unwrap()), b"aXY\0\0!");
        let names = |vfs: &dyn Vfs| {
            Vec::from_iter(vfs.list(dir.path()).unwrap().into_iter().map(|entry| entry.name))
        };
        assert_eq!(names(&vfs), ["folder"]);
        assert_eq!(names(&OsVfs), ["old"]);
        assert_eq!(fs::read(&old).unwrap(), b"abcdef");
    }
}
