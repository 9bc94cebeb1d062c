//! Stores the requests that are read behind a delayed one, and picks the pings out of them.

use std::collections::VecDeque;

use net::{FrameHead, next_frame};
use proto::OpCode;

/// Requests are stored in chunks of about this size, so that taking one moves no others.
const CHUNK_BYTES: usize = 16 << 10;
/// The requests of a chunk have arrived within this time.
const CHUNK_US: i64 = 10_000;

/// The requests that have been read behind a delayed one, without the pings among them.
#[derive(Debug, Default)]
pub(super) struct Backlog {
    /// Whole frames, and when the first of them arrived.
    chunks: VecDeque<(Vec<u8>, i64)>,
    /// How much of the first chunk has been taken.
    taken: usize,
    whole_bytes: usize,
    /// What follows the last whole frame.
    tail: Vec<u8>,
    /// The tail begins with a length that is not allowed.
    is_tail_invalid: bool,
}

impl Backlog {
    /// Appends received bytes. Returns the number of pings that were removed from them.
    pub(super) fn push(&mut self, bytes: &[u8], frame_max_bytes: usize, arrived_us: i64) -> usize {
        let mut tail = std::mem::take(&mut self.tail);
        tail.extend_from_slice(bytes);
        let mut at = 0;
        let mut pings = 0;
        loop {
            match next_frame(&tail[at..], frame_max_bytes) {
                Ok(FrameHead::Whole(frame)) => {
                    let end = at + 4 + frame.len();
                    if frame.get(4..) == Some(&OpCode::Ping.code().to_be_bytes()) {
                        pings += 1;
                    } else {
                        self.push_frame(&tail[at..end], arrived_us)
                    }
                    at = end;
                }
                head => {
                    self.is_tail_invalid = head.is_err();
                    break;
                }
            }
        }
        self.tail = if at == 0 { tail } else { tail[at..].to_vec() };
        pings
    }

    /// Moves the first frames to `into`: at least one if there is any, at most `frames_max`.
    /// Returns when they arrived.
    pub(super) fn take(&mut self, frames_max: usize, into: &mut Vec<u8>) -> Option<i64> {
        let &(ref chunk, arrived_us) = self.chunks.front()?;
        let start = self.taken;
        for _ in 0..frames_max {
            let Ok(FrameHead::Whole(frame)) = next_frame(&chunk[self.taken..], usize::MAX) else {
                break;
            };
            self.taken += 4 + frame.len();
        }
        into.extend_from_slice(&chunk[start..self.taken]);
        self.whole_bytes -= self.taken - start;
        if self.taken == chunk.len() {
            self.chunks.pop_front();
            self.taken = 0;
        }
        Some(arrived_us)
    }

    /// What is left when all whole frames are taken.
    pub(super) fn into_tail(self) -> Vec<u8> {
        self.tail
    }

    pub(super) fn bytes(&self) -> usize {
        self.whole_bytes + self.tail.len()
    }

    /// Whether further frames can be recognized.
    pub(super) fn accepts_more(&self) -> bool {
        !self.is_tail_invalid
    }

    fn push_frame(&mut self, frame: &[u8], arrived_us: i64) {
        self.whole_bytes += frame.len();
        match self.chunks.back_mut() {
            Some((chunk, first_us))
                if chunk.len() + frame.len() <= CHUNK_BYTES
                    && arrived_us - *first_us < CHUNK_US =>
            {
                chunk.extend(frame)
            }
            _ => self.chunks.push_back((frame.to_vec(), arrived_us)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(xid: i32, op: i32, body: &[u8]) -> Vec<u8> {
        let mut bytes = Vec::new();
        testkit::client::put_frame(&mut bytes, &testkit::client::frame(xid, op, body));
        bytes
    }

    #[test]
    fn pings_are_removed_and_the_rest_keeps_its_order_however_it_is_cut() {
        let request = |xid: i32| frame(xid, OpCode::SetData.code(), &vec![7; xid as usize * 9]);
        let ping = frame(-2, OpCode::Ping.code(), &[]);
        let sent: Vec<u8> =
            (0..100).flat_map(|xid| [request(xid), ping.clone()]).flatten().collect();
        for piece in [1, 13, 5000, sent.len()] {
            let mut backlog = Backlog::default();
            let mut out = Vec::new();
            let pings: usize = sent.chunks(piece).map(|bytes| backlog.push(bytes, 1000, 0)).sum();
            while backlog.take(3, &mut out).is_some() {}
            assert_eq!((pings, backlog.bytes()), (100, 0));
            assert!(out == (0..100).flat_map(request).collect::<Vec<_>>());
        }
    }

    #[test]
    fn an_invalid_length_is_left_to_the_ordinary_path() {
        let mut backlog = Backlog::default();
        backlog.push(&[0xff; 9], 1000, 0);
        assert!(!backlog.accepts_more());
        assert_eq!(backlog.into_tail(), [0xff; 9]);
    }
}
