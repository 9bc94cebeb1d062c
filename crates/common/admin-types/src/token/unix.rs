//! How Unix creates and opens the token's file. `windows.rs` has the same functions.

use std::fs::File;
use std::io;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::Path;

use rustix::fs::{Mode, OFlags};

/// Creates a file that no other account can read.
pub(super) fn create_private(path: &Path) -> io::Result<File> {
    let file = File::options().write(true).create_new(true).mode(0o600).open(path)?;
    // FAT and some shared folders give every file the mode of the mount.
    if file.metadata()?.mode() & 0o077 != 0 {
        return Err(io::Error::other("this file system cannot keep a file private"));
    }
    Ok(file)
}

/// Opens a file for reading. It follows no link, and does not wait for the writer of a pipe.
pub(super) fn open_without_link(path: &Path) -> io::Result<File> {
    let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    Ok(rustix::fs::open(path, flags, Mode::empty())?.into())
}
