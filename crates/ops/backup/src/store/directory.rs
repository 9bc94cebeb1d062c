//! A backup in a directory. Only its owner may read it, and every write is synced.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};

use bounded::Limit;
use storage::vfs::{OsVfs, Vfs};

use super::{Lock, Store, Version};
use crate::error::{Error, Result, refuse};
use crate::manifest;

/// The next manifest, before it is renamed.
pub(super) const STAGED: &str = "manifest.tmp";
/// The lock where a directory cannot be locked. In a bucket, conditional writes are tried on it.
pub(super) const LOCK: &str = "lock";

pub(super) struct Directory {
    location: String,
    path: PathBuf,
}

impl Directory {
    pub fn new(location: &str) -> Self {
        Directory { location: location.to_owned(), path: location.into() }
    }

    fn sync(&self) -> Result<()> {
        OsVfs.sync_dir(&self.path).map_err(Error::io("sync", &self.path))
    }

    fn write(&self, name: &str, next: &mut dyn FnMut() -> Result<Option<Vec<u8>>>) -> Result<()> {
        let path = self.path.join(name);
        let mut file = create_private(&path).map_err(write_failed("create", &path))?;
        let mut bytes = 0;
        while let Some(chunk) = next()? {
            file.write_all(&chunk).map_err(write_failed("write", &path))?;
            bytes += chunk.len() as u64;
        }
        // Only now, because a recycled file must keep its blocks.
        file.set_len(bytes).and_then(|()| file.sync_data()).map_err(write_failed("sync", &path))
    }
}

impl Store for Directory {
    fn location(&self) -> &str {
        &self.location
    }

    fn lock(&self) -> Result<Option<Lock>> {
        create_private_dir(&self.path)?;
        let file =
            if cfg!(unix) { File::open(&self.path) } else { create_private(&self.path.join(LOCK)) };
        let file = file.map_err(Error::io("open", &self.path))?;
        match file.try_lock() {
            Ok(()) => Ok(Some(file)),
            Err(TryLockError::WouldBlock) => refuse!(
                "another backup is writing to {}, or a server uses it; stop it, or choose another --to",
                self.location
            ),
            Err(TryLockError::Error(_)) => Ok(None),
        }
    }

    fn list(&self) -> Result<BTreeMap<String, u64>> {
        let entries = fs::read_dir(&self.path).map_err(Error::io("list", &self.path))?;
        let mut files = BTreeMap::new();
        for entry in entries {
            let entry = entry.map_err(Error::io("list", &self.path))?;
            // A running backup may have removed it since.
            if let Ok(metadata) = fs::metadata(entry.path()) {
                files.insert(entry.file_name().to_string_lossy().into_owned(), metadata.len());
            }
        }
        Ok(files)
    }

    fn open(&self, name: &str) -> Result<Option<Box<dyn Read + Send>>> {
        let path = self.path.join(name);
        let file = found(File::open(&path)).map_err(Error::io("open", &path))?;
        Ok(file.map(|file| Box::new(file) as _))
    }

    fn create(&self, name: &str, next: &mut dyn FnMut() -> Result<Option<Vec<u8>>>) -> Result<()> {
        // The cause of the failure matters more than one in the clean-up.
        self.write(name, next).inspect_err(|_| drop(fs::remove_file(self.path.join(name))))?;
        self.sync()
    }

    fn remove(&self, names: &[String]) -> Result<()> {
        for path in names.iter().map(|name| self.path.join(name)) {
            found(fs::remove_file(&path)).map_err(Error::io("remove", &path))?;
        }
        Ok(())
    }

    fn recycle(&self, name: &str) -> Result<()> {
        match fs::rename(self.path.join(name), self.path.join(STAGED)) {
            Ok(()) => Ok(()),
            Err(_) => self.remove(&[name.to_owned()]),
        }
    }

    fn read_manifest(&self) -> Result<Option<(Vec<u8>, Version)>> {
        let path = self.path.join(manifest::NAME);
        let bytes =
            found(bounded::read(&path, Limit::Manifest)).map_err(Error::io("read", &path))?;
        Ok(bytes.map(|bytes| (version(&bytes), bytes)).map(|(version, bytes)| (bytes, version)))
    }

    fn swap_manifest(&self, bytes: Vec<u8>, expected: Option<&Version>) -> Result<Option<Version>> {
        let next = version(&bytes);
        let mut content = Some(bytes);
        self.write(STAGED, &mut || Ok(content.take()))?;
        // The lock may not reach another host of a network file system.
        if self.read_manifest()?.map(|(_, version)| version).as_ref() != expected {
            return Ok(None);
        }
        let path = self.path.join(manifest::NAME);
        fs::rename(self.path.join(STAGED), &path).map_err(Error::io("replace", &path))?;
        self.sync().map(|()| Some(next))
    }
}

fn write_failed(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Error {
    move |error| match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => {
            Error::Full { place: path.display().to_string(), cause: error.to_string() }
        }
        _ => Error::io(action, path)(error),
    }
}

fn version(bytes: &[u8]) -> Version {
    Version(crc32fast::hash(bytes).to_string())
}

fn found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

fn create_private(path: &Path) -> io::Result<File> {
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.write(true).create(true).truncate(false).open(path)
}

/// Its parents get the usual mode. A directory that exists keeps its own.
pub(crate) fn create_private_dir(path: &Path) -> Result<()> {
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    let parent = parent.unwrap_or(Path::new("."));
    if path.is_dir() {
        return Ok(());
    }
    OsVfs.create_dir_all(parent).map_err(Error::io("create", parent))?;
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(path).map_err(Error::io("create", path))?;
    OsVfs.sync_dir(parent).map_err(Error::io("sync", parent))
}
