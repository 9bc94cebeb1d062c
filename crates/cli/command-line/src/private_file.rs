//! The permissions of files that hold the values of nodes.
//!
//! A file keeps its permissions, and a new one follows the umask. But a value that not every client
//! may read is never in a file that every account may read.

use std::fs::{self, File, Metadata};
use std::io;
use std::path::Path;

/// Whether every account may read it.
#[cfg_attr(windows, expect(unused_variables))]
pub fn is_public(file: &Metadata) -> bool {
    #[cfg(unix)]
    return std::os::unix::fs::MetadataExt::mode(file) & 0o004 != 0;
    #[cfg(windows)]
    false
}

/// Leaves a public file to its owner alone.
#[cfg_attr(windows, expect(unused_variables))]
pub fn close_to_others(path: &Path) -> io::Result<()> {
    #[cfg(unix)]
    if is_public(&fs::metadata(path)?) {
        fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(0o600))?;
    }
    Ok(())
}

/// Gives `file`, which has mode 0600 and will be renamed to `target`, its permissions. It also gets
/// the owner of `target`, where the system allows that.
pub fn prepare_to_replace(file: &File, target: &Path, is_private: bool) -> io::Result<()> {
    let Some(existing) = fs::symlink_metadata(target).ok().filter(Metadata::is_file) else {
        return if is_private { Ok(()) } else { follow_umask(file, target) };
    };
    #[cfg(unix)]
    {
        use std::os::unix::fs::{MetadataExt, fchown};
        let _ = fchown(file, Some(existing.uid()), Some(existing.gid()));
    }
    if is_private && is_public(&existing) {
        return Ok(());
    }
    file.set_permissions(existing.permissions())
}

/// Creates a file for a copy of the values in `original`. It is no more readable than that, and has its
/// owner, where the system allows that.
#[cfg_attr(windows, expect(unused_variables))]
pub fn create_like(original: &Path, path: &Path) -> io::Result<File> {
    #[cfg(unix)]
    {
        use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
        let original = fs::metadata(original)?;
        let file = File::options().write(true).create_new(true).mode(original.mode()).open(path)?;
        let _ = fchown(&file, Some(original.uid()), Some(original.gid()));
        Ok(file)
    }
    #[cfg(windows)]
    File::create_new(path)
}

/// The umask cannot be read without changing it, but a new file shows it.
fn follow_umask(file: &File, target: &Path) -> io::Result<()> {
    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o666));
    let sample = builder.prefix(".oxkeeper-").tempfile_in(target.parent().unwrap_or(target))?;
    file.set_permissions(sample.as_file().metadata()?.permissions())
}
