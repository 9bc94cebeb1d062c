//! Packets point into the buffer that they were read into.
//!
//! Invariant: a connection shares at most 1 MiB of buffers in this way.

use std::ops::{Deref, Range};

use bytes::{Bytes, BytesMut};

/// The size of a read buffer.
pub(super) const BUFFER_BYTES: usize = 64 << 10;

/// The limit of buffers that one connection's packets may keep alive.
const SHARED_MAX: usize = 16;

/// A read buffer that packets reference instead of copying.
///
/// Even a small packet keeps a whole buffer alive, so there are only a few, each reused when its
/// packets are dropped. While all are in use, as with a slow disk, packets are copied.
#[derive(Debug, Default)]
pub(super) struct ReadBuffer {
    bytes: Bytes,
    /// Earlier buffers, newest last.
    earlier: Vec<Bytes>,
    /// Whether there will be another buffer for the next read.
    may_share: bool,
}

impl ReadBuffer {
    /// Returns `part` of this buffer, shared if possible and otherwise copied.
    pub(super) fn share(&self, part: &[u8]) -> Bytes {
        if self.may_share { self.bytes.slice_ref(part) } else { Bytes::copy_from_slice(part) }
    }

    /// Moves `kept` to the front, and gives `read` the space after it.
    pub(super) fn refill<T>(&mut self, kept: Range<usize>, read: impl FnOnce(&mut [u8]) -> T) -> T {
        let filled = kept.len();
        let mut bytes = self.writable(kept);
        if filled == 0 && bytes.len() > BUFFER_BYTES {
            bytes = BytesMut::new();
        }
        if bytes.len() - filled < BUFFER_BYTES / 4 {
            bytes.resize((filled * 2).max(BUFFER_BYTES), 0);
        }
        let result = read(&mut bytes[filled..]);
        let has_next = self.earlier.len() < SHARED_MAX || self.free().is_some();
        self.may_share = has_next && bytes.len() == BUFFER_BYTES;
        self.bytes = bytes.freeze();
        result
    }

    /// An unshared buffer with `kept` at its front.
    fn writable(&mut self, kept: Range<usize>) -> BytesMut {
        let bytes = std::mem::take(&mut self.bytes);
        if bytes.is_empty() || bytes.is_unique() {
            let mut same = BytesMut::from(bytes);
            if kept.start > 0 {
                same.copy_within(kept, 0);
            }
            return same;
        }
        let mut other = match self.free() {
            Some(at) => BytesMut::from(self.earlier.remove(at)),
            None => BytesMut::zeroed(BUFFER_BYTES),
        };
        other[..kept.len()].copy_from_slice(&bytes[kept]);
        self.earlier.push(bytes);
        other
    }

    /// The newest unshared buffer, which is the most likely to be in the CPU cache.
    fn free(&self) -> Option<usize> {
        self.earlier.iter().rposition(Bytes::is_unique)
    }
}

impl Deref for ReadBuffer {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads a packet of one byte; gives it, and whether it is a copy.
    fn receive(buffer: &mut ReadBuffer, byte: u8) -> (Bytes, bool) {
        buffer.refill(0..0, |room| room[0] = byte);
        let packet = buffer.share(&buffer[..1]);
        let is_copy = packet.as_ptr() != buffer.as_ptr();
        (packet, is_copy)
    }

    #[test]
    fn packets_that_stay_are_unchanged_and_hold_few_buffers() {
        let mut buffer = ReadBuffer::default();
        let packets: Vec<_> = (0..100).map(|byte| receive(&mut buffer, byte)).collect();
        for (number, (packet, is_copy)) in packets.iter().enumerate() {
            assert_eq!((usize::from(packet[0]), *is_copy), (number, number >= SHARED_MAX));
        }
        drop(packets);
        assert!(!receive(&mut buffer, 0).1, "the buffers are free again");
    }

    #[test]
    fn short_lived_packets_need_only_two_buffers() {
        let mut buffer = ReadBuffer::default();
        let last = (0..100).map(|byte| receive(&mut buffer, byte)).reduce(|_held, next| next);
        assert_eq!(last, Some((Bytes::from_static(&[99]), false)));
        assert_eq!(buffer.earlier.len(), 1);
    }

    #[test]
    fn half_a_packet_moves_to_the_next_buffer() {
        let mut buffer = ReadBuffer::default();
        buffer.refill(0..0, |room| room[..5].copy_from_slice(b"onetw"));
        let one = buffer.share(&buffer[..3]);
        buffer.refill(3..5, |room| room[0] = b'o');
        assert_eq!((&one[..], &buffer[..3]), (&b"one"[..], &b"two"[..]));
    }
}
