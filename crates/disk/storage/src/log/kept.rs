//! Keeps the bytes that are cut from a log, in case the reason for the cut turns out to be wrong.
//!
//! `oxkeeper.cut-3-log.1a-at-4096` is the third such file: the header of `log.1a`, and what it had
//! from offset 4096 on. So it is a log to the tools, and by its name none to any server.

use std::path::{Path, PathBuf};

use super::format::HEADER_LEN;
use super::tail::data_end;
use crate::names::STAGED_PREFIX;
use crate::vfs::{OpenMode, Vfs, read_full};
use crate::{Error, Result};

const PREFIX: &str = "oxkeeper.cut-";
/// How many files of earlier cuts stay beside the new ones.
const EARLIER_MAX: usize = 20;
const STEP_BYTES: u64 = 1 << 20;

/// Durably copies what each log in `dir` has from an offset on, unless that is only zeros. Returns
/// the copy of each.
pub(crate) fn keep(
    vfs: &dyn Vfs,
    dir: &Path,
    cuts: &[(PathBuf, u64)],
) -> Result<Vec<Option<PathBuf>>> {
    if cuts.is_empty() {
        return Ok(Vec::new());
    }
    let earlier = kept_files(vfs, dir)?;
    let first_number = earlier.last().map_or(1, |(number, _)| number.saturating_add(1));
    let mut copies = Vec::new();
    for (index, (log, offset)) in (0..).zip(cuts) {
        let log_name = log.file_name().unwrap_or_default().to_string_lossy();
        let name = format!("{PREFIX}{}-{log_name}-at-{offset}", first_number.saturating_add(index));
        let (staged, copy) = (dir.join(format!("{STAGED_PREFIX}{name}")), dir.join(name));
        let written = write_copy(vfs, log, *offset, &staged).inspect_err(|_| {
            // On a full disk it must not hold the space. The first error is the one to report.
            let _ = vfs.remove(&staged);
        })?;
        if written {
            vfs.rename(&staged, &copy).map_err(Error::io("rename", &staged))?;
        }
        copies.push(written.then_some(copy));
    }
    if copies.iter().any(Option::is_some) {
        for (_, path) in earlier.iter().rev().skip(EARLIER_MAX) {
            vfs.remove(path).map_err(Error::io("remove", path))?;
        }
        vfs.sync_dir(dir).map_err(Error::io("sync", dir))?;
    }
    Ok(copies)
}

/// Gives back the space of the zeros at the end of `log`, which on a full disk its copy needs. The file
/// keeps its length and its content.
pub(crate) fn release_padding(vfs: &dyn Vfs, log: &Path, offset: u64) -> Result<()> {
    let mut file = vfs.open(log, OpenMode::Write).map_err(Error::io("open", log))?;
    let len = file.len().map_err(Error::io("read", log))?;
    let end = data_end(&*file, offset).map_err(Error::io("read", log))?.max(offset);
    file.set_len(end).and_then(|()| file.set_len(len)).map_err(Error::io("shorten", log))
}

/// The copies in `dir` with their numbers, oldest first.
fn kept_files(vfs: &dyn Vfs, dir: &Path) -> Result<Vec<(u64, PathBuf)>> {
    let number = |name: &str| name.strip_prefix(PREFIX)?.split_once("-log.")?.0.parse().ok();
    let entries = vfs.list(dir).map_err(Error::io("list", dir))?;
    let files = entries.iter().filter(|entry| !entry.is_dir);
    let mut files: Vec<_> =
        files.filter_map(|file| Some((number(&file.name)?, dir.join(&file.name)))).collect();
    files.sort();
    Ok(files)
}

/// Returns false, and creates no file, if only zeros follow `offset`.
fn write_copy(vfs: &dyn Vfs, log: &Path, offset: u64, target: &Path) -> Result<bool> {
    let from = vfs.open(log, OpenMode::Read).map_err(Error::io("open", log))?;
    let end = data_end(&*from, offset).map_err(Error::io("read", log))?;
    if end <= offset {
        return Ok(false);
    }
    let mut to = vfs.open(target, OpenMode::Create).map_err(Error::io("create", target))?;
    let steps = (offset..end).step_by(STEP_BYTES as usize).map(|at| at..end.min(at + STEP_BYTES));
    let (mut buffer, mut written) = (Vec::new(), 0);
    for part in std::iter::once(0..HEADER_LEN as u64).chain(steps) {
        buffer.resize((part.end - part.start) as usize, 0);
        let got = read_full(&*from, &mut buffer, part.start).map_err(Error::io("read", log))?;
        to.write_all_at(&buffer[..got], written).map_err(Error::io("write", target))?;
        written += got as u64;
    }
    to.sync_data().map_err(Error::io("sync", target))?;
    Ok(true)
}

#[cfg(all(test, unix))]
mod tests {
    use std::fs;
    use std::os::unix::fs::MetadataExt;

    use super::*;
    use crate::vfs::OsVfs;

    #[test]
    fn released_padding_takes_no_space_and_reads_the_same() {
        let log = tempfile::NamedTempFile::new().unwrap();
        let bytes = [&[7; 5000][..], &vec![0; 4 << 20]].concat();
        fs::write(&log, &bytes).unwrap();
        release_padding(&OsVfs, log.path(), 100).unwrap();
        assert!(fs::metadata(&log).unwrap().blocks() * 512 < 1 << 20);
        assert!(fs::read(&log).unwrap() == bytes);
    }
}
