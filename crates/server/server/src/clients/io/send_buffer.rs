//! The unsent output of a client connection.

use std::io::{self, ErrorKind, IoSlice, Write};
use std::sync::Arc;

use net::{Flushed, Outbound};
use peer::auth::Rules;
use peer::{EventCursor, SendQueue, Splice};
use proto::Id;

/// The output of a connection. Small replies are written straight into `ready`. Once something
/// large or shared has to wait in `queue`, everything after it waits there too.
#[derive(Debug, Default)]
pub(in crate::clients) struct SendBuffer {
    pub(super) ready: Outbound,
    queue: Option<Box<SendQueue>>,
}

impl SendBuffer {
    /// The buffer to append to.
    pub(in crate::clients) fn buffer(&mut self) -> &mut Vec<u8> {
        match &mut self.queue {
            None => self.ready.buffer(),
            Some(queue) => queue.buffer(),
        }
    }

    pub(super) fn push_reply(&mut self, frame: &[u8], splices: Vec<Splice>) {
        if splices.is_empty() {
            self.buffer().extend_from_slice(frame)
        } else {
            self.queue.get_or_insert_default().push_reply(frame, splices)
        }
    }

    /// Completes the reply that begins at `start` of [`SendBuffer::buffer`].
    pub(in crate::clients) fn splice(&mut self, start: usize, splices: Vec<Splice>) {
        if !splices.is_empty() {
            let frame = self.buffer().split_off(start);
            self.push_reply(&frame, splices);
        }
    }

    pub(super) fn push_events(&mut self, events: EventCursor, ids: Arc<[Id]>) {
        self.queue.get_or_insert_default().push_events(events, ids);
    }

    /// See [`SendQueue::add_event_id`].
    pub(in crate::clients) fn add_event_id(&mut self, id: &Id) {
        if let Some(queue) = &mut self.queue {
            queue.add_event_id(id);
        }
    }

    /// Writes up to `max_bytes` of a large reply without copying it into `ready`. `None` if something
    /// else comes first.
    pub(in crate::clients) fn write_shared(
        &mut self,
        max_bytes: usize,
        socket: &mut impl Write,
    ) -> Option<io::Result<Flushed>> {
        let queue = self
            .queue
            .as_mut()
            .filter(|queue| queue.shared_bytes() > 0 && self.ready.is_empty())?;
        let mut slices = Vec::new();
        let mut left = max_bytes;
        let has_events = queue.event_bytes() > 0;
        for bytes in queue.leading_bytes() {
            slices.push(IoSlice::new(&bytes[..bytes.len().min(left)]));
            left = left.saturating_sub(bytes.len());
            if left == 0 {
                break;
            }
        }
        // Short runs between events are gathered instead, so that a turn sends as much as ever.
        if slices.is_empty() || (left > 0 && has_events) {
            return None;
        }
        match socket.write_vectored(&slices) {
            Ok(count) => queue.skip(count),
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                return Some(Ok(Flushed::Blocked));
            }
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Some(Err(error)),
        }
        self.queue.take_if(|queue| queue.is_empty());
        Some(Ok(Flushed::All))
    }

    /// Fills `ready` up to about `bytes`. `on_event` gets the size of each event that is added.
    /// Returns [`SendQueue::has_withheld`].
    pub(super) fn refill(
        &mut self,
        bytes: usize,
        rules: &Rules,
        on_event: impl FnMut(usize),
    ) -> bool {
        let Some(queue) = &mut self.queue else { return false };
        let room = bytes.saturating_sub(self.ready.len());
        let queued = queue.owned_bytes() + queue.shared_bytes() + queue.event_bytes();
        self.ready.buffer().reserve(room.min(queued));
        queue.take(room, rules, self.ready.buffer(), on_event);
        let has_withheld = queue.has_withheld();
        if queue.is_empty() {
            self.queue = None;
        }
        has_withheld
    }

    pub(in crate::clients) fn is_empty(&self) -> bool {
        self.ready.is_empty() && self.queue.is_none()
    }

    pub(super) fn has_queue(&self) -> bool {
        self.queue.is_some()
    }

    /// The unsent bytes without the queued events.
    pub(in crate::clients) fn reply_bytes(&self) -> usize {
        self.owned_bytes() + self.of_queue(SendQueue::shared_bytes)
    }

    /// The unsent bytes that only this connection holds.
    pub(super) fn owned_bytes(&self) -> usize {
        self.ready.len() + self.of_queue(SendQueue::owned_bytes)
    }

    /// The memory that the connection holds alone for its output.
    pub(super) fn memory_bytes(&self) -> usize {
        self.owned_bytes() + self.entry_bytes()
    }

    /// See [`SendQueue::entry_bytes`].
    pub(crate) fn entry_bytes(&self) -> usize {
        self.of_queue(SendQueue::entry_bytes)
    }

    /// The unsent bytes that the tree or other connections may hold too.
    pub(super) fn shared_bytes(&self) -> usize {
        self.of_queue(|queue| queue.shared_bytes() + queue.event_bytes())
    }

    /// The watch events among [`SendBuffer::shared_bytes`].
    pub(super) fn event_bytes(&self) -> usize {
        self.of_queue(SendQueue::event_bytes)
    }

    /// See [`SendQueue::event_backlog_bytes`].
    pub(in crate::clients) fn event_backlog_bytes(&self) -> usize {
        self.of_queue(SendQueue::event_backlog_bytes)
    }

    fn of_queue(&self, bytes: impl FnOnce(&SendQueue) -> usize) -> usize {
        self.queue.as_deref().map_or(0, bytes)
    }
}

/// A socket that blocks after about `left` bytes, which ends the connection's turn.
pub(super) struct LimitedWriter<W> {
    pub(in crate::clients) socket: W,
    pub(super) left: usize,
}

impl<W: Write> LimitedWriter<W> {
    fn limited(&mut self, write: impl FnOnce(&mut W) -> io::Result<usize>) -> io::Result<usize> {
        if self.left == 0 {
            return Err(ErrorKind::WouldBlock.into());
        }
        let count = write(&mut self.socket)?;
        self.left = self.left.saturating_sub(count);
        Ok(count)
    }
}

impl<W: Write> Write for LimitedWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let bytes = &bytes[..bytes.len().min(self.left)];
        self.limited(|socket| socket.write(bytes))
    }

    /// TLS writes no more than its own small buffer this way, and a shared reply one turn.
    fn write_vectored(&mut self, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        self.limited(|socket| socket.write_vectored(slices))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
