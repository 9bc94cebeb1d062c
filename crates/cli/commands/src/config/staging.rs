//! Writes complete copies of files beside them, to be renamed over them once they are on disk.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write};
use std::path::Path;

use command_line::private_file;
use tempfile::{NamedTempFile, TempPath};

/// A sync of a whole file system also waits for other programs' writes, so a small update has none.
const SINGLE_SYNCS_MAX: usize = 16;

/// The files of one update.
#[derive(Default)]
pub(super) struct Staging {
    count: usize,
    /// The first file that is not synced on each device. A sync through it reports all later errors.
    unsynced: BTreeMap<u64, File>,
}

impl Staging {
    /// The copy is on disk only after [`Staging::finish`].
    pub fn add(&mut self, path: &Path, data: &[u8], is_private: bool) -> io::Result<TempPath> {
        let (file, copy) = write_copy(path, data, is_private)?.into_parts();
        self.count += 1;
        match file_system::of(&file)?.filter(|_| self.count > SINGLE_SYNCS_MAX) {
            Some(device) => drop(self.unsynced.entry(device).or_insert(file)),
            None => file.sync_all()?,
        }
        Ok(copy)
    }

    pub fn finish(self) -> io::Result<()> {
        self.unsynced.values().try_for_each(file_system::sync)
    }
}

/// One copy, which is on disk.
pub(super) fn stage(path: &Path, data: &[u8], is_private: bool) -> io::Result<TempPath> {
    let file = write_copy(path, data, is_private)?;
    file.as_file().sync_all()?;
    Ok(file.into_temp_path())
}

fn write_copy(path: &Path, data: &[u8], is_private: bool) -> io::Result<NamedTempFile> {
    let dir = path.parent().unwrap_or(path);
    let mut file = tempfile::Builder::new().prefix(".oxkeeper-").tempfile_in(dir)?;
    file.write_all(data)?;
    private_file::prepare_to_replace(file.as_file(), path, is_private)?;
    Ok(file)
}

#[cfg(target_os = "linux")]
mod file_system {
    use std::fs::File;
    use std::io;
    use std::os::unix::fs::MetadataExt;

    pub fn of(file: &File) -> io::Result<Option<u64>> {
        Ok(Some(file.metadata()?.dev()))
    }

    pub fn sync(file: &File) -> io::Result<()> {
        Ok(rustix::fs::syncfs(file)?)
    }
}

/// Other systems cannot wait for a whole file system, so each file is synced.
#[cfg(not(target_os = "linux"))]
mod file_system {
    use std::fs::File;
    use std::io;

    pub fn of(_: &File) -> io::Result<Option<u64>> {
        Ok(None)
    }

    pub fn sync(file: &File) -> io::Result<()> {
        file.sync_all()
    }
}
