//! How much a connection may send in a turn, and when its client is too slow for its watch events.

use crate::clients::io::send_buffer::SendBuffer;

/// What a connection usually sends in one turn.
pub(in crate::clients) const TURN_BYTES: usize = 128 << 10;
/// A connection with more unsent events is sent new ones at the rate at which they come.
const EVENTS_BEHIND_BYTES: usize = 4 << 20;
/// A connection with more unread events is closed when the memory for output is used up.
const EVENT_BACKLOG_BYTES: usize = 16 << 20;
/// The same for the entries of its queue, which it shares with no other connection.
const ENTRY_BACKLOG_BYTES: usize = 32 << 10;

/// The pace of a connection's output.
#[derive(Debug, Default)]
pub(in crate::clients) struct Pacing {
    /// What the next turn may send beyond [`TURN_BYTES`].
    extra_bytes: usize,
    /// The unsent bytes of watch events that were copied into the send buffer.
    copied_event_bytes: usize,
    is_paused: bool,
}

impl Pacing {
    pub(crate) fn event_copied(&mut self, bytes: usize) {
        self.copied_event_bytes += bytes;
    }

    /// Lengthens the next turn by new events if the connection is far behind. That slows the thread
    /// down, and with it the writers, so the backlog stays bounded.
    pub(crate) fn keep_up_with(&mut self, event_bytes: usize, out: &SendBuffer) {
        if out.event_backlog_bytes() > EVENTS_BEHIND_BYTES {
            self.extra_bytes = EVENTS_BEHIND_BYTES.min(self.extra_bytes + event_bytes);
        }
    }

    /// Returns how many bytes the turn may send.
    pub(crate) fn begin_turn(&mut self) -> usize {
        TURN_BYTES + std::mem::take(&mut self.extra_bytes)
    }

    /// The turn has left `owned_bytes` in the send buffer.
    pub(crate) fn end_turn(&mut self, owned_bytes: usize) {
        self.copied_event_bytes = self.copied_event_bytes.min(owned_bytes);
    }

    pub(crate) fn set_paused(&mut self, is_paused: bool) {
        self.is_paused = is_paused;
    }

    /// Whether the output waits for the next leader.
    pub(crate) fn is_paused(&self) -> bool {
        self.is_paused
    }

    /// Whether the next turn must come in this round, and not in the background.
    pub(crate) fn is_behind(&self) -> bool {
        self.extra_bytes > 0
    }

    pub(crate) fn has_many_events(&self, out: &SendBuffer) -> bool {
        self.copied_event_bytes + out.event_backlog_bytes() > EVENT_BACKLOG_BYTES
            || out.entry_bytes() > ENTRY_BACKLOG_BYTES
    }
}
