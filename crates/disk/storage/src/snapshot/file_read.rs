use std::io::{self, Read};

use crate::vfs::VfsFile;

/// A larger file is evicted from the page cache as it is read. Otherwise a tree would take its size
/// in memory a second time whenever it is loaded or sent.
const CACHED_MAX_BYTES: u64 = 256 << 20;
/// The bytes evicted at once. The system drops only whole pages, which can be large.
const STEP_BYTES: u64 = 4 << 20;

/// A file from its first byte to its last.
pub(super) struct FileRead {
    file: Box<dyn VfsFile>,
    offset: u64,
    is_large: bool,
}

impl FileRead {
    pub(super) fn new(file: Box<dyn VfsFile>) -> io::Result<Self> {
        let is_large = file.len()? > CACHED_MAX_BYTES;
        Ok(FileRead { file, offset: 0, is_large })
    }

    fn step_start(&self) -> u64 {
        self.offset - self.offset % STEP_BYTES
    }
}

impl Read for FileRead {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        let from = self.step_start();
        let count = self.file.read_at(buf, self.offset)?;
        self.offset += count as u64;
        let done = from..self.step_start();
        if self.is_large && !done.is_empty() {
            self.file.uncache(done);
        }
        Ok(count)
    }
}
