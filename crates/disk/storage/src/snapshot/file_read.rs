use std::io::{self, Read};
use std::sync::{Arc, Mutex, PoisonError};

use crate::vfs::VfsFile;

/// A larger file is evicted from the page cache as it is read. Otherwise a tree would take its size
/// in memory a second time whenever it is loaded or sent.
const CACHED_MAX_BYTES: u64 = 256 << 20;
/// The bytes evicted at once. The system drops only whole pages, which can be large.
const STEP_BYTES: u64 = 4 << 20;

/// A file from its first byte to its last. A clone reads the same file, at its own offset.
#[derive(Clone)]
pub(super) struct FileRead {
    file: Arc<Mutex<Box<dyn VfsFile>>>,
    offset: u64,
    is_large: bool,
}

impl FileRead {
    pub(super) fn new(file: Box<dyn VfsFile>) -> io::Result<Self> {
        let is_large = file.len()? > CACHED_MAX_BYTES;
        Ok(FileRead { file: Arc::new(Mutex::new(file)), offset: 0, is_large })
    }

    fn step_start(&self) -> u64 {
        self.offset - self.offset % STEP_BYTES
    }
}

impl Read for FileRead {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        let from = self.step_start();
        let file = self.file.lock().unwrap_or_else(PoisonError::into_inner);
        let count = file.read_at(buf, self.offset)?;
        self.offset += count as u64;
        let done = from..self.step_start();
        if self.is_large && !done.is_empty() {
            file.uncache(done);
        }
        Ok(count)
    }
}
