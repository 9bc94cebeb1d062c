//! What a client's socket is ready for. Events are edge-triggered, so this must be remembered.

use crate::system::MUST_READ_UNTIL_WOULD_BLOCK;

/// Whether a socket can be read and written.
#[derive(Debug, Default)]
pub(in crate::clients) struct Readiness {
    is_readable: bool,
    /// The client has closed its write side.
    is_half_closed: bool,
    is_blocked: bool,
}

impl Readiness {
    /// Takes the read side of a readiness event.
    pub(crate) fn polled(&mut self, is_readable: bool, is_half_closed: bool) {
        self.is_readable |= is_readable;
        self.is_half_closed |= is_half_closed;
    }

    /// A read has returned bytes. `may_have_more` is true if it has filled its buffer. The end of the
    /// stream is reported only once, so a half-closed socket is read until that end is reached.
    pub(crate) fn has_read(&mut self, may_have_more: bool) {
        self.is_readable = may_have_more || self.is_half_closed || MUST_READ_UNTIL_WOULD_BLOCK;
    }

    pub(crate) fn read_would_block(&mut self) {
        self.is_readable = false;
    }

    pub(crate) fn write_would_block(&mut self) {
        self.is_blocked = true;
    }

    /// The socket is writable. Returns whether output has waited for that.
    #[must_use]
    pub(crate) fn unblock(&mut self) -> bool {
        std::mem::take(&mut self.is_blocked)
    }

    /// Whether the socket may have something to read.
    pub(crate) fn is_readable(&self) -> bool {
        self.is_readable
    }

    /// Whether the socket's send buffer is full.
    pub(crate) fn is_blocked(&self) -> bool {
        self.is_blocked
    }
}
