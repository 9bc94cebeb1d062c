//! The input of a client connection that has been received and not yet processed.
//!
//! Invariant: whatever adds requests also invalidates the ticket, so a linearizable read waits for a
//! barrier that began after it was received.

use std::borrow::Cow;
use std::mem;

use peer::{Admission, BarrierQueue, BarrierTicket, ConnId};

use super::thread::SCRATCH_BYTES;

/// A partial frame up to this size is copied in front of the next read, to keep it contiguous.
pub(in crate::clients) const KEPT_IN_SCRATCH_MAX: usize = SCRATCH_BYTES / 2;
/// An empty buffer of up to this size is kept.
const INBOUND_KEPT_BYTES: usize = 256;

/// What is left of a connection's reads. Most frames are processed straight from the thread's
/// scratch buffer, and never come here.
#[derive(Debug, Default)]
pub(in crate::clients) struct ReceiveBuffer {
    bytes: Vec<u8>,
    /// `bytes` may start with complete frames that were held back.
    is_held: bool,
    barrier: BarrierTicket,
}

impl ReceiveBuffer {
    /// Copies a small partial frame to the front of `scratch`. Returns the space to read into.
    #[inline]
    pub(crate) fn prepare_read<'s>(&self, scratch: &'s mut [u8]) -> &'s mut [u8] {
        if self.bytes.len() > KEPT_IN_SCRATCH_MAX {
            return scratch;
        }
        let (front, room) = scratch.split_at_mut(self.bytes.len());
        front.copy_from_slice(&self.bytes);
        room
    }

    /// Returns all input, after `count` bytes were read into the space of [`Self::prepare_read`].
    #[inline]
    pub(crate) fn received<'s>(&mut self, scratch: &'s [u8], count: usize) -> Cow<'s, [u8]> {
        self.barrier.invalidate();
        if self.bytes.len() <= KEPT_IN_SCRATCH_MAX {
            let filled = self.bytes.len() + count;
            self.bytes.clear();
            Cow::Borrowed(&scratch[..filled])
        } else {
            self.bytes.extend_from_slice(&scratch[..count]);
            Cow::Owned(self.take())
        }
    }

    /// Lets `fill` add requests that were read ahead while the connection was delayed.
    pub(crate) fn refill<T>(&mut self, fill: impl FnOnce(&mut Vec<u8>) -> T) -> T {
        self.barrier.invalidate();
        fill(&mut self.bytes)
    }

    /// Keeps the input from `at` on, which a turn has not processed.
    #[inline]
    pub(crate) fn keep_rest(&mut self, bytes: Cow<'_, [u8]>, at: usize) {
        match bytes {
            Cow::Borrowed(bytes) => self.bytes.extend_from_slice(&bytes[at..]),
            // A large frame that arrives in pieces is not copied again for each.
            Cow::Owned(mut bytes) => {
                bytes.drain(..at);
                if at > 0 {
                    bytes.shrink_to(2 * bytes.len());
                }
                self.bytes = bytes;
            }
        }
        if self.bytes.is_empty() && self.bytes.capacity() > INBOUND_KEPT_BYTES {
            self.bytes = Vec::new();
        }
    }

    /// Has the kept input processed again before the socket is read.
    pub(crate) fn hold(&mut self) {
        self.is_held = true;
    }

    /// Takes the input if it was held back.
    #[inline]
    pub(crate) fn take_held(&mut self) -> Option<Vec<u8>> {
        mem::take(&mut self.is_held).then(|| self.take())
    }

    pub(crate) fn take(&mut self) -> Vec<u8> {
        mem::take(&mut self.bytes)
    }

    /// Decides whether a linearizable read among the input may be served.
    pub(crate) fn admit_read(&mut self, conn: ConnId, barriers: &mut BarrierQueue) -> Admission {
        barriers.admit(conn, &mut self.barrier)
    }

    pub(crate) fn is_held(&self) -> bool {
        self.is_held
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    pub(crate) fn capacity(&self) -> usize {
        self.bytes.capacity()
    }
}
