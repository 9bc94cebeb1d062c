use std::io;
use std::path::Path;

use super::compress::SNAPPY_MAGIC;
use super::{Compression, SLASH};
use crate::names::{self, NamedFile, compression_of};
use crate::vfs::{OpenMode, Vfs, read_full};
use crate::{Error, Result};

/// A header and a "/" are at least this long.
const PLAIN_MIN_BYTES: u64 = 10;

/// The snapshots in `dir` that pass [`is_valid_snapshot`], oldest first. One that cannot be read is left
/// out, as in Java. That is an error only if no other is left.
pub fn valid_snapshots(vfs: &dyn Vfs, dir: &Path) -> Result<Vec<NamedFile>> {
    let mut valid = names::snapshots(vfs, dir)?;
    let mut failure = None;
    valid.retain(|file| match is_valid_snapshot(vfs, &file.path) {
        Ok(is_valid) => is_valid,
        Err(error) => {
            failure.get_or_insert(error);
            false
        }
    });
    match failure {
        Some(error) if valid.is_empty() => Err(error),
        _ => Ok(valid),
    }
}

/// Whether a snapshot looks complete: its end if it is plain, its start if it is compressed.
/// Reading it is the only real proof.
pub fn is_valid_snapshot(vfs: &dyn Vfs, path: &Path) -> Result<bool> {
    looks_complete(vfs, path).map_err(Error::io("read", path))
}

fn looks_complete(vfs: &dyn Vfs, path: &Path) -> io::Result<bool> {
    let name = path.file_name().map(|name| name.to_string_lossy());
    let file = vfs.open(path, OpenMode::Read)?;
    let starts_with = |magic: &[u8]| {
        let mut start = vec![0; magic.len()];
        read_full(&*file, &mut start, 0).map(|got| got == magic.len() && start == magic)
    };
    match compression_of(&name.unwrap_or_default()) {
        Compression::Gzip => starts_with(&[0x1f, 0x8b]),
        Compression::Snappy => starts_with(SNAPPY_MAGIC),
        Compression::None => {
            let len = file.len()?;
            if len < PLAIN_MIN_BYTES {
                return Ok(false);
            }
            let mut end = [0; SLASH.len()];
            let got = read_full(&*file, &mut end, len - SLASH.len() as u64)?;
            Ok(got == end.len() && end == *SLASH)
        }
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::net::UnixListener;

    use super::*;
    use crate::vfs::OsVfs;

    #[test]
    fn an_unreadable_snapshot_fails_the_list_only_if_no_other_is_left() {
        let dir = tempfile::tempdir().unwrap();
        // Not even root can open a socket as a file.
        UnixListener::bind(dir.path().join("snapshot.1")).unwrap();
        assert!(valid_snapshots(&OsVfs, dir.path()).is_err());
        std::fs::write(dir.path().join("snapshot.2"), [&[0; 10][..], SLASH].concat()).unwrap();
        assert_eq!(valid_snapshots(&OsVfs, dir.path()).unwrap().len(), 1);
    }
}
