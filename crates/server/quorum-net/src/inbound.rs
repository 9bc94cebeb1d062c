//! Buffers incoming bytes and decodes quorum packets.

use std::io::{self, ErrorKind, Read};
use std::time::Instant;

use proto::jute::Limits;
use zab::wire::{AuthIdCache, Decoded, Error, QuorumPacket};

use super::read_buffer::{BUFFER_BYTES, ReadBuffer};
use super::transfer::REPORT_EVERY;

/// The average packet size that [`Inbound::packets_guess`] assumes.
const USUAL_PACKET_BYTES: usize = 512;

/// The largest packet on the quorum port: its data plus the client's identities.
pub(super) fn packet_max_bytes(limits: Limits) -> usize {
    2 * limits.record_max_bytes()
}

/// A buffered reader for the messages of another server.
#[derive(Debug)]
pub(super) struct Inbound<R> {
    stream: R,
    bytes: ReadBuffer,
    start: usize,
    end: usize,
    /// The size limit of a message; the buffer never exceeds twice that.
    max_bytes: usize,
    known: AuthIdCache,
    /// When an incomplete packet was last reported.
    reported: Instant,
}

impl<R: Read> Inbound<R> {
    pub(super) fn new(stream: R, max_bytes: usize) -> Self {
        let known = AuthIdCache::default();
        let (bytes, reported) = (ReadBuffer::default(), Instant::now());
        Inbound { stream, bytes, start: 0, end: 0, max_bytes, known, reported }
    }

    pub(super) fn stream(&self) -> &R {
        &self.stream
    }

    pub(super) fn stream_mut(&mut self) -> &mut R {
        &mut self.stream
    }

    /// Returns the stream, discarding buffered bytes.
    pub(super) fn into_stream(self) -> R {
        self.stream
    }

    pub(super) fn received(&self) -> &[u8] {
        &self.bytes[self.start..self.end]
    }

    /// Whether the last read filled the buffer.
    pub(super) fn was_filled(&self) -> bool {
        self.end == self.bytes.len()
    }

    /// An estimate of the number of buffered packets.
    pub(super) fn packets_guess(&self) -> usize {
        self.received().len().min(BUFFER_BYTES).div_ceil(USUAL_PACKET_BYTES)
    }

    /// Whether to report a read that has completed no packet. On a slow link a large packet holds up
    /// the heartbeats behind it, so its parts must count as signs of life.
    pub(super) fn is_progress_due(&mut self) -> bool {
        let is_due = !self.received().is_empty() && self.reported.elapsed() >= REPORT_EVERY;
        if is_due {
            self.reported = Instant::now();
        }
        is_due
    }

    /// Discards the first `count` buffered bytes.
    pub(super) fn consume(&mut self, count: usize) {
        self.start += count;
        assert!(self.start <= self.end);
    }

    /// Decodes the next quorum packet, if it is complete.
    pub(super) fn next_packet(&mut self, limits: Limits) -> Result<Option<QuorumPacket>, Error> {
        let received = &self.bytes[self.start..self.end];
        let keep = |data: &[u8]| self.bytes.share(data);
        match QuorumPacket::decode_next(received, limits, &mut self.known, keep)? {
            Decoded::Incomplete => Ok(None),
            Decoded::Whole { value, bytes } => {
                self.consume(bytes);
                Ok(Some(value))
            }
        }
    }

    /// Reads once; 0 is the end of the stream.
    ///
    /// # Errors
    /// The stream's errors, and [`ErrorKind::InvalidData`] for a message above the limit.
    pub(super) fn fill(&mut self) -> io::Result<usize> {
        let kept = self.start..self.end;
        if kept.len() > self.max_bytes {
            let text = format!("a message of more than {} bytes", self.max_bytes);
            return Err(io::Error::new(ErrorKind::InvalidData, text));
        }
        (self.start, self.end) = (0, kept.len());
        let count = self.bytes.refill(kept, |room| {
            loop {
                match self.stream.read(room) {
                    Err(error) if error.kind() == ErrorKind::Interrupted => {}
                    result => return result,
                }
            }
        })?;
        self.end += count;
        Ok(count)
    }
}

/// Reads raw data between messages, such as a snapshot, starting with the buffered bytes.
impl<R: Read> Read for Inbound<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.received().is_empty() {
            if into.len() >= BUFFER_BYTES {
                return self.stream.read(into);
            }
            self.fill()?;
        }
        let count = self.received().len().min(into.len());
        into[..count].copy_from_slice(&self.received()[..count]);
        self.consume(count);
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::Zxid;
    use zab::wire::PacketKind;

    /// A stream that gives a few bytes at a time.
    struct Dribble<'a>(&'a [u8], usize);

    impl Read for Dribble<'_> {
        fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
            let count = self.1.min(into.len()).min(self.0.len());
            into[..count].copy_from_slice(&self.0[..count]);
            self.0 = &self.0[count..];
            Ok(count)
        }
    }

    #[test]
    fn packets_and_a_stream_between_them() {
        let large = vec![7; 200_000];
        let packets: Vec<_> = [None, Some(large.into()), None]
            .into_iter()
            .map(|data| QuorumPacket::new(PacketKind::Proposal, Zxid(5), data))
            .collect();
        let mut bytes = Vec::new();
        packets[..2].iter().for_each(|packet| packet.encode(&mut bytes));
        bytes.extend_from_slice(b"in between");
        packets[2].encode(&mut bytes);
        for step in [1, 7, 100_000] {
            let mut inbound = Inbound::new(Dribble(&bytes, step), 1 << 20);
            assert_eq!(next(&mut inbound), packets[0]);
            assert_eq!(next(&mut inbound), packets[1]);
            let mut between = [0; 10];
            inbound.read_exact(&mut between).unwrap();
            assert_eq!(&between, b"in between");
            assert_eq!(next(&mut inbound), packets[2]);
            assert_eq!(inbound.fill().unwrap(), 0);
        }
    }

    fn next(inbound: &mut Inbound<Dribble<'_>>) -> QuorumPacket {
        loop {
            if let Some(packet) = inbound.next_packet(Limits::default()).unwrap() {
                return packet;
            }
            assert!(inbound.fill().unwrap() > 0);
        }
    }

    #[test]
    fn an_endless_message_is_refused() {
        let bytes = vec![0; 300_000];
        let mut inbound = Inbound::new(Dribble(&bytes, 100_000), 150_000);
        let error = loop {
            match inbound.fill() {
                Ok(count) => assert!(count > 0),
                Err(error) => break error,
            }
        };
        assert_eq!(error.to_string(), "a message of more than 150000 bytes");
    }
}
