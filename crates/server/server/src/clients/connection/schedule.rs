//! Which queues of its I/O thread a connection is in.
//!
//! Invariant: a connection is in each queue at most once.

use std::mem;

/// The turns that a connection has been promised.
#[derive(Debug, Default)]
pub(in crate::clients) struct Schedule {
    is_heavy: bool,
    /// The connection is in one of the two [`ReadQueue`]s.
    is_queued: bool,
    /// The connection is flushed at the end of the round.
    is_dirty: bool,
    /// The connection is in the background queue for sending.
    is_sending: bool,
}

/// Where a connection waits to have its input processed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::clients) enum ReadQueue {
    /// Served in full in each round.
    Foreground,
    /// Served after all others, for a share of the round.
    Background,
}

impl Schedule {
    /// The schedule of a TLS connection, whose handshake costs more than a turn.
    pub(crate) fn heavy() -> Self {
        Schedule { is_heavy: true, ..Schedule::default() }
    }

    /// Returns the queue to put the connection in; `None` if it is in one. Thousands of connections
    /// may be polling for a password check, so those go to the background too.
    #[must_use]
    pub(crate) fn queue_read(&mut self, is_polling: bool) -> Option<ReadQueue> {
        if mem::replace(&mut self.is_queued, true) {
            return None;
        }
        Some(if self.is_heavy || is_polling {
            ReadQueue::Background
        } else {
            ReadQueue::Foreground
        })
    }

    pub(crate) fn read_dequeued(&mut self) {
        self.is_queued = false;
    }

    pub(crate) fn turn_ended(&mut self, is_used_up: bool) {
        self.is_heavy = is_used_up;
    }

    /// Returns whether to add the connection to those that are flushed at the end of the round.
    #[must_use]
    pub(crate) fn queue_flush(&mut self) -> bool {
        !mem::replace(&mut self.is_dirty, true)
    }

    pub(crate) fn flush_dequeued(&mut self) {
        self.is_dirty = false;
    }

    /// Returns whether to add the connection to the background queue for sending.
    #[must_use]
    pub(crate) fn queue_background_send(&mut self) -> bool {
        if self.is_dirty || self.is_sending {
            return false;
        }
        self.is_sending = true;
        true
    }

    pub(crate) fn background_send_dequeued(&mut self) {
        self.is_sending = false;
    }

    /// Whether the connection has used up its last turn.
    pub(crate) fn is_heavy(&self) -> bool {
        self.is_heavy
    }
}
