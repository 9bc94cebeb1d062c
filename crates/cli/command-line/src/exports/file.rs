//! Where an export is written.

use std::fs::{self, File};
use std::io::{self, BufWriter, ErrorKind, Write};
use std::path::{Path, PathBuf};

use tempfile::TempPath;

use crate::private_file;

/// A regular file is written under a temporary name and renamed when it is complete, so a failed
/// export leaves neither a part that looks whole nor a ruined earlier export. Until
/// then only its owner can read it.
pub(super) struct ExportFile {
    file: BufWriter<File>,
    rename: Option<(TempPath, PathBuf)>,
}

impl ExportFile {
    /// Whether `path` is like `/dev/stdout`, which can lead to a regular file that the caller holds
    /// open.
    pub fn is_stream(path: &Path) -> bool {
        ["/dev/stdout", "/dev/stderr", "/dev/fd", "/proc"].iter().any(|top| path.starts_with(top))
    }

    pub fn create(path: &Path) -> io::Result<Self> {
        let existing = fs::metadata(path).ok();
        if Self::is_stream(path) || existing.as_ref().is_some_and(|metadata| !metadata.is_file()) {
            return Ok(ExportFile { file: BufWriter::new(File::create(path)?), rename: None });
        }
        let target = match existing {
            // A rename would replace a write-protected file too.
            Some(_) => {
                File::options().write(true).open(path).and_then(|_| fs::canonicalize(path))?
            }
            None => std::path::absolute(link_target(path)?)?,
        };
        let mut builder = tempfile::Builder::new();
        let dir = target.parent().unwrap_or(&target);
        let (file, temporary) = match builder.prefix(".oxkeeper-").tempfile_in(dir) {
            // The file is writable, and its directory is not.
            Err(error) if existing.is_some() && forbids_rename(&error) => builder.tempfile()?,
            temporary => temporary?,
        }
        .into_parts();
        Ok(ExportFile { file: BufWriter::new(file), rename: Some((temporary, target)) })
    }

    pub fn writer(&mut self) -> &mut dyn Write {
        &mut self.file
    }

    /// `is_private` says that not every client may read the exported nodes.
    pub fn finish(self, is_private: bool) -> io::Result<()> {
        let file = self.file.into_inner()?;
        let Some((temporary, target)) = self.rename else { return Ok(()) };
        // Elsewhere it stays private: the target's directory may be what protects the target.
        if temporary.parent() == target.parent() {
            private_file::prepare_to_replace(&file, &target, is_private)?;
        }
        file.sync_all()?;
        drop(file);
        match temporary.persist(&target) {
            Err(failed) if forbids_rename(&failed.error) => {
                if is_private {
                    private_file::close_to_others(&target)?;
                }
                let mut target = File::create(target)?;
                io::copy(&mut File::open(&failed.path)?, &mut target)?;
                target.sync_all()
            }
            persisted => Ok(persisted?),
        }
    }
}

/// Where symbolic links lead, for a file that does not exist yet.
fn link_target(path: &Path) -> io::Result<PathBuf> {
    const LINKS_MAX: usize = 40;
    let mut path = path.to_owned();
    for _ in 0..LINKS_MAX {
        let Ok(target) = fs::read_link(&path) else { return Ok(path) };
        path.pop();
        path.push(target);
    }
    Err(io::Error::other("too many levels of symbolic links"))
}

/// As for a file that is mounted into a container.
fn forbids_rename(error: &io::Error) -> bool {
    use ErrorKind::{CrossesDevices, PermissionDenied, ReadOnlyFilesystem, ResourceBusy};
    matches!(error.kind(), CrossesDevices | PermissionDenied | ReadOnlyFilesystem | ResourceBusy)
}
