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
/// out if a newer one passes. Otherwise it is an error, because it may be the only copy of its data.
pub fn valid_snapshots(vfs: &dyn Vfs, dir: &Path) -> Result<Vec<NamedFile>> {
    let mut valid = Vec::new();
    let mut failure = None;
    for file in names::snapshots(vfs, dir)? {
        match is_valid_snapshot(vfs, &file.path) {
            Ok(true) => {
                valid.push(file);
                failure = None;
            }
            Ok(false) => {}
            Err(error) => failure = Some(error),
        }
    }
    failure.map_or(Ok(valid), Err)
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
