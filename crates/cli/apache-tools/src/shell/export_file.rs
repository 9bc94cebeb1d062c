//! Where an export is written.

use std::fs::{self, File};
use std::io::{self, BufWriter, ErrorKind, Write};
use std::path::{Path, PathBuf};

use tempfile::TempPath;

/// A regular file is written under a temporary name and renamed when it is complete, so a failed
/// export leaves neither a part that looks whole nor a ruined earlier export.
pub(crate) struct ExportFile {
    file: BufWriter<File>,
    rename: Option<(TempPath, PathBuf)>,
}

impl ExportFile {
    pub fn create(path: &Path) -> io::Result<Self> {
        let existing = fs::metadata(path).ok();
        // `/dev/stdout` can lead to a regular file that the caller holds open.
        let is_stream = ["/dev/stdout", "/dev/stderr", "/dev/fd", "/proc"]
            .iter()
            .any(|prefix| path.starts_with(prefix));
        if is_stream || existing.as_ref().is_some_and(|metadata| !metadata.is_file()) {
            return Ok(ExportFile { file: BufWriter::new(File::create(path)?), rename: None });
        }
        let mut builder = tempfile::Builder::new();
        let target = match existing {
            // A rename would replace a write-protected file too.
            Some(_) => {
                File::options().write(true).open(path).and_then(|_| fs::canonicalize(path))?
            }
            None => {
                #[cfg(unix)]
                builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o666));
                std::path::absolute(link_target(path)?)?
            }
        };
        let dir = target.parent().unwrap_or(&target);
        let (file, temporary) = match builder.prefix(".oxkeeper-").tempfile_in(dir) {
            // The file is writable, and its directory is not.
            Err(error) if existing.is_some() && forbids_rename(&error) => builder.tempfile()?,
            temporary => temporary?,
        }
        .into_parts();
        // Elsewhere it stays private: the target's directory may be what protects the target.
        if let Some(existing) = existing.filter(|_| temporary.parent() == Some(dir)) {
            #[cfg(unix)]
            {
                use std::os::unix::fs::{MetadataExt, fchown};
                let _ = fchown(&file, Some(existing.uid()), Some(existing.gid()));
            }
            file.set_permissions(existing.permissions())?;
        }
        Ok(ExportFile { file: BufWriter::new(file), rename: Some((temporary, target)) })
    }

    pub fn writer(&mut self) -> &mut dyn Write {
        &mut self.file
    }

    pub fn finish(self) -> io::Result<()> {
        let file = self.file.into_inner()?;
        let Some((temporary, target)) = self.rename else { return Ok(()) };
        file.sync_all()?;
        drop(file);
        match temporary.persist(&target) {
            Err(failed) if forbids_rename(&failed.error) => {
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
