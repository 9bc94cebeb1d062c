use std::io::{self, Write};

use super::stream::Writer;

/// The approximate limit of one write.
const PIECE_BYTES: usize = 256 << 10;

/// A write buffer that flushes in large chunks.
#[derive(Debug)]
pub(super) struct OutBuffer<W> {
    stream: W,
    bytes: Vec<u8>,
}

impl<W: Write> OutBuffer<W> {
    pub(super) fn new(stream: W) -> Self {
        OutBuffer { stream, bytes: Vec::new() }
    }

    /// The buffer to append to.
    pub(super) fn bytes(&mut self) -> &mut Vec<u8> {
        &mut self.bytes
    }

    /// Whether a full chunk is buffered.
    pub(super) fn is_large(&self) -> bool {
        self.bytes.len() >= PIECE_BYTES
    }

    /// Flushes if a full chunk is buffered.
    pub(super) fn flush_if_large(&mut self) -> io::Result<()> {
        if self.is_large() { self.flush() } else { Ok(()) }
    }

    fn sent(&mut self, count: usize) {
        self.bytes.drain(..count);
        self.bytes.shrink_to(2 * PIECE_BYTES);
    }
}

impl OutBuffer<Writer> {
    /// Writes what the socket accepts without blocking.
    pub(super) fn flush_nonblocking(&mut self) -> io::Result<()> {
        let count = self.stream.write_nonblocking(&self.bytes)?;
        self.sent(count);
        Ok(())
    }

    /// Whether the socket has accepted everything.
    pub(super) fn is_flushed(&self) -> bool {
        self.bytes.is_empty() && !self.stream.has_unsent_ciphertext()
    }
}

impl<W: Write> Write for OutBuffer<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.bytes.extend_from_slice(bytes);
        self.flush_if_large()?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.write_all(&self.bytes)?;
        self.sent(self.bytes.len());
        self.stream.flush()
    }
}
