#[cfg_attr(unix, path = "unix/mod.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod system;
mod write_behind;

use std::fmt::Debug;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::mpsc::Receiver;
use std::time::UNIX_EPOCH;

use bounded::Limit;

use self::write_behind::WriteBehind;
use super::blocks::is_whole;
use super::{Entry, FileId, Lock, OpenMode, Vfs, VfsFile};

/// The operating system's files.
#[derive(Debug, Clone, Copy, Default)]
pub struct OsVfs;

impl Vfs for OsVfs {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Box<dyn VfsFile>> {
        let mut options = OpenOptions::new();
        options.read(true).write(mode != OpenMode::Read);
        options.create(mode.creates()).truncate(mode.creates());
        let file = match options.open(path) {
            Err(error)
                if error.kind() == io::ErrorKind::PermissionDenied && mode != OpenMode::Read =>
            {
                system::take_over(path).and_then(|()| options.open(path)).map_err(|_| error)?
            }
            file => file?,
        };
        let is_uncached = matches!(mode, OpenMode::CreateUncached | OpenMode::CreateWriteBehind)
            && system::set_uncached(&file, true).is_ok();
        let file = Box::new(OsFile { file, is_uncached });
        match mode {
            OpenMode::CreateWriteBehind => Ok(Box::new(WriteBehind::new(file)?)),
            _ => Ok(file),
        }
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<Entry>> {
        let mut entries = Vec::new();
        for entry in fs::read_dir(dir)? {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            match fs::metadata(entry.path()) {
                Ok(meta) => entries.push(describe(name, &meta)),
                // The entry was removed after the directory was read.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
        entries.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(entries)
    }

    fn metadata(&self, path: &Path) -> io::Result<Entry> {
        let name = path.file_name().map(|n| n.to_string_lossy().into_owned());
        Ok(describe(name.unwrap_or_default(), &fs::metadata(path)?))
    }

    fn file_id(&self, path: &Path) -> io::Result<FileId> {
        system::file_id(path)
    }

    fn is_writable(&self, dir: &Path) -> bool {
        system::is_writable(dir)
    }

    fn is_same_dir(&self, one: &Path, other: &Path) -> bool {
        one == other || same_file::is_same_file(one, other).unwrap_or(false)
    }

    fn create_dir_all(&self, dir: &Path) -> io::Result<()> {
        if dir.as_os_str().is_empty() || dir.is_dir() {
            return Ok(());
        }
        let Some(parent) = dir.parent() else { return fs::create_dir(dir) };
        self.create_dir_all(parent)?;
        match fs::create_dir(dir) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
            _ => {}
        }
        // A directory whose name is lost takes its files along.
        self.sync_dir(if parent.as_os_str().is_empty() { Path::new(".") } else { parent })
    }

    fn copy_permissions(&self, model: &Path, path: &Path) -> io::Result<()> {
        system::copy_permissions(model, path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn remove_dir(&self, dir: &Path) -> io::Result<()> {
        fs::remove_dir(dir)
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        system::sync_dir(dir)
    }

    fn sync_later(&self, path: &Path) -> io::Result<()> {
        // Windows does not replace a file that another thread has open.
        if cfg!(windows) {
            return super::sync_with_name(self, path);
        }
        let path = path.to_owned();
        let thread = std::thread::Builder::new().name("sync later".to_owned());
        thread.spawn(move || super::sync_with_name(&OsVfs, &path)).map(drop)
    }

    fn start_sync(&self, file: Box<dyn VfsFile>) -> io::Result<Receiver<io::Result<()>>> {
        let (job, result) = super::sync_job(file);
        // Windows does not replace a file that another thread has open.
        if cfg!(windows) {
            job();
        } else {
            std::thread::Builder::new().name("sync later".to_owned()).spawn(job)?;
        }
        Ok(result)
    }

    fn lock(&self, path: &Path, holder: &str) -> io::Result<Lock> {
        Ok(describe_lock(path, system::lock(path, holder)?))
    }
}

/// As [`Vfs::lock`], but no file is created or written.
pub(super) fn lock_without_writing(path: &Path) -> io::Result<Lock> {
    Ok(describe_lock(path, system::lock_without_writing(path)?))
}

fn describe_lock(path: &Path, guard: Option<impl Debug + Send + Sync + 'static>) -> Lock {
    match guard {
        Some(guard) => Lock::Held(Box::new(guard)),
        // The holder's file may be unreadable for this user.
        None => Lock::Taken(bounded::read_to_string(path, Limit::Value).unwrap_or_default()),
    }
}

fn describe(name: String, meta: &fs::Metadata) -> Entry {
    let modified = meta.modified().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    Entry {
        name,
        is_dir: meta.is_dir(),
        len: if meta.is_dir() { 0 } else { meta.len() },
        modified_ms: modified.map_or(0, |age| age.as_millis() as i64),
    }
}

#[derive(Debug)]
struct OsFile {
    file: File,
    /// Writes use direct I/O, as long as they are whole blocks.
    is_uncached: bool,
}

impl VfsFile for OsFile {
    fn read_at(&self, buf: &mut [u8], offset: u64) -> io::Result<usize> {
        system::read_at(&self.file, buf, offset)
    }

    fn write_all_at(&mut self, bytes: &[u8], offset: u64) -> io::Result<()> {
        if self.is_uncached {
            if is_whole(bytes, offset) {
                match system::write_all_at(&self.file, bytes, offset) {
                    // This disk has larger blocks.
                    Err(error) if error.kind() == io::ErrorKind::InvalidInput => {}
                    result => return result,
                }
            }
            system::set_uncached(&self.file, false)?;
            self.is_uncached = false;
        }
        system::write_all_at(&self.file, bytes, offset)
    }

    fn sync_data(&mut self) -> io::Result<()> {
        system::sync_data(&self.file)
    }

    fn set_len(&mut self, len: u64) -> io::Result<()> {
        self.file.set_len(len)
    }

    fn allocate(&mut self, offset: u64, len: u64) -> io::Result<()> {
        let len_before = self.len()?;
        system::allocate(&self.file, offset, len).inspect_err(|_| {
            // ext4 keeps the blocks that it has got. The first error is the one to report.
            let _ = self.file.set_len(len_before);
        })
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    fn data_ranges(&self, offset: u64) -> io::Result<Vec<Range<u64>>> {
        system::data_ranges(&self.file, offset)
    }

    fn free_bytes(&self) -> Option<u64> {
        system::free_bytes(&self.file)
    }

    fn uncache(&self, part: Range<u64>) {
        system::uncache(&self.file, part);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_process_learns_the_lock_holder() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("lock");
        fs::write(&path, "somebody of the past").unwrap();
        let first = OsVfs.lock(&path, "4711").unwrap();
        assert!(matches!(first, Lock::Held(_)));
        assert!(matches!(OsVfs.lock(&path, "4712").unwrap(), Lock::Taken(by) if by == "4711"));
        drop(first);
        assert!(matches!(OsVfs.lock(&path, "4712").unwrap(), Lock::Held(_)));
    }

    #[test]
    fn reserved_space_reads_as_zeros_and_an_old_file_gives_way() {
        let folder = tempfile::tempdir().unwrap();
        let (new, old) = (folder.path().join("new"), folder.path().join("old"));
        fs::write(&old, "old").unwrap();
        let mut file = OsVfs.open(&new, OpenMode::Create).unwrap();
        file.write_all_at(b"new", 2).unwrap();
        file.allocate(5, 8192).unwrap();
        file.sync_data().unwrap();
        // It is open still.
        OsVfs.rename(&new, &old).unwrap();
        OsVfs.sync_dir(folder.path()).unwrap();
        assert_eq!(OsVfs.list(folder.path()).unwrap().len(), 1);
        let file = OsVfs.open(&old, OpenMode::Read).unwrap();
        assert_eq!(file.len().unwrap(), 5 + 8192);
        let mut bytes = [1; 8];
        file.read_at(&mut bytes, 0).unwrap();
        assert_eq!(&bytes, b"\0\0new\0\0\0");
        assert_eq!(file.data_ranges(0).unwrap()[0].start, 0);
        assert!(file.data_ranges(5 + 8192).unwrap().is_empty());
    }
}
