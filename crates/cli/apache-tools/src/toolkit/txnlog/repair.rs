//! Writes the repaired copy of a transaction log.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use super::frames::{HEADER_LEN, Header, frame};
use crate::toolkit::{Console, Failure};

/// Files grow when less than this is left of them.
const MARGIN_BYTES: u64 = 4096;

/// A copy of a log whose checksums are right.
#[derive(Debug)]
pub(super) struct Repair {
    path: PathBuf,
    file: BufWriter<File>,
    position: u64,
    /// The length of the file, ahead of what is written.
    len: u64,
    preallocate_bytes: u64,
    pub(super) fixed: usize,
}

impl Repair {
    /// Where the copy goes; an error when something is there.
    pub(super) fn target_of(log: &Path) -> Result<PathBuf, Failure> {
        let mut name = log.as_os_str().to_owned();
        name.push(".fixed");
        let path = PathBuf::from(name);
        if path.exists() {
            return Err(target_exists(&path));
        }
        Ok(path)
    }

    pub(super) fn begin(
        log: &Path,
        path: PathBuf,
        header: Header,
        preallocate_bytes: u64,
    ) -> Result<Self, Failure> {
        let file = command_line::private_file::create_like(log, &path)
            .map_err(|_| target_exists(&path))?;
        let len = HEADER_LEN as u64;
        let file = BufWriter::with_capacity(256 << 10, file);
        let mut repair = Repair { path, file, position: len, len, preallocate_bytes, fixed: 0 };
        let written = repair.file.write_all(&header.0);
        repair.check(written)?;
        Ok(repair)
    }

    pub(super) fn add(&mut self, checksum: i64, payload: &[u8]) -> Result<(), Failure> {
        let written = self.preallocate().and_then(|()| {
            let frame = frame(checksum, payload);
            self.position += frame.len() as u64;
            self.file.write_all(&frame)
        });
        self.check(written)
    }

    pub(super) fn finish(mut self, console: &mut Console<'_>) -> Result<(), Failure> {
        let written = self.file.flush().and_then(|()| self.file.get_ref().sync_all());
        self.check(written)?;
        console.line(format_args!(
            "Recovery file {} has been written with {} fixed CRC error(s)",
            self.path.display(),
            self.fixed
        ));
        Ok(())
    }

    /// Lets the file grow as logs do (`FilePadding`).
    fn preallocate(&mut self) -> io::Result<()> {
        let step = self.preallocate_bytes;
        if step == 0 || self.position + MARGIN_BYTES < self.len {
            return Ok(());
        }
        self.len = if self.position > self.len {
            (self.position + step) / step * step
        } else {
            self.len + step
        };
        self.file.get_ref().set_len(self.len)
    }

    fn check(&self, written: io::Result<()>) -> Result<(), Failure> {
        let failure = |error| format!("cannot write {}: {error}", self.path.display());
        written.map_err(|error| Failure::runtime(failure(error)))
    }
}

fn target_exists(path: &Path) -> Failure {
    Failure::runtime(format!("Recovery file {} already exists or not writable", path.display()))
}
