//! The send buffer of a connection.

use std::io::{self, ErrorKind, Write};

/// The result of a flush.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Flushed {
    /// Everything was written.
    All,
    /// The socket's buffer is full; flush again when it is writable.
    Blocked,
}

/// The send buffer of a non-blocking socket.
///
/// An idle connection holds almost no memory here.
#[derive(Debug, Default)]
pub struct Outbound {
    bytes: Vec<u8>,
    sent: usize,
    /// The size of the last output, up to [`EXPECTED_MAX_BYTES`].
    expected_bytes: usize,
}

/// A buffer of up to this size is kept for the next reply.
const KEPT_BYTES: usize = 1024;
const EXPECTED_MAX_BYTES: usize = 128 << 10;

impl Outbound {
    /// The buffer to append to.
    pub fn buffer(&mut self) -> &mut Vec<u8> {
        if self.bytes.capacity() == 0 {
            // A buffer that grows from nothing copies a pipeline's replies once more.
            self.bytes.reserve(self.expected_bytes);
        }
        &mut self.bytes
    }

    /// The number of unsent bytes.
    pub fn len(&self) -> usize {
        self.bytes.len() - self.sent
    }

    /// Whether everything has been sent.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Writes as much as the socket accepts.
    ///
    /// # Errors
    /// Any socket error except `WouldBlock` and `Interrupted`.
    pub fn flush(&mut self, mut socket: impl Write) -> io::Result<Flushed> {
        while !self.is_empty() {
            match socket.write(&self.bytes[self.sent..]) {
                Ok(0) => return Err(ErrorKind::WriteZero.into()),
                Ok(count) => self.sent += count,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    self.compact();
                    return Ok(Flushed::Blocked);
                }
                Err(error) => return Err(error),
            }
        }
        self.clear();
        Ok(Flushed::All)
    }

    /// Discards the unsent bytes.
    pub fn clear(&mut self) {
        self.sent = 0;
        if self.bytes.capacity() > KEPT_BYTES {
            self.expected_bytes = self.bytes.len().min(EXPECTED_MAX_BYTES);
            self.bytes = Vec::new();
        }
        self.bytes.clear();
    }

    /// Frees a large buffer to which nothing was appended after all.
    pub fn release_if_unused(&mut self) {
        if self.bytes.is_empty() {
            self.clear();
        }
    }

    /// Moves the rest to the front once the part sent is the larger one, so that every byte is
    /// moved at most once on average.
    fn compact(&mut self) {
        if self.sent > self.bytes.len() / 2 {
            self.bytes.drain(..self.sent);
            self.sent = 0;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A socket that accepts a number of bytes and then blocks.
    struct LimitedSocket(usize, Vec<u8>);

    impl Write for &mut LimitedSocket {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let count = bytes.len().min(self.0);
            if count == 0 {
                return Err(ErrorKind::WouldBlock.into());
            }
            self.0 -= count;
            self.1.extend_from_slice(&bytes[..count]);
            Ok(count)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn a_buffer_for_the_expected_output_is_not_kept_empty() {
        let mut out = Outbound::default();
        out.buffer().extend_from_slice(&[0; 20_000]);
        out.flush(Vec::new()).unwrap();
        assert_eq!(out.bytes.capacity(), 0);
        assert!(out.buffer().capacity() >= 20_000);
        out.release_if_unused();
        assert_eq!(out.bytes.capacity(), 0);
    }

    #[test]
    fn unsent_bytes_stay_buffered() {
        let mut out = Outbound::default();
        out.buffer().extend_from_slice(b"abcdef");
        let mut socket = LimitedSocket(4, Vec::new());
        assert_eq!(out.flush(&mut socket).unwrap(), Flushed::Blocked);
        assert_eq!(out.len(), 2);
        out.buffer().extend_from_slice(b"gh");
        socket.0 = 10;
        assert_eq!(out.flush(&mut socket).unwrap(), Flushed::All);
        assert_eq!(socket.1, b"abcdefgh");
        assert!(out.is_empty());
    }
}
