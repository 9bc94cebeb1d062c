//! What a connection has yet to send, without a copy of what is large or shared.

use std::collections::VecDeque;
use std::sync::Arc;

use proto::{Data, Id};

use crate::EventCursor;
use crate::auth::Rules;

/// A part of a reply that still belongs to the tree.
#[derive(Debug, Clone)]
pub enum SharedBytes {
    /// A node's data.
    Data(Data),
    /// Encoded names of children.
    Names(Arc<Vec<u8>>),
}

impl SharedBytes {
    /// The bytes to send.
    pub fn bytes(&self) -> &[u8] {
        match self {
            SharedBytes::Data(data) => data.bytes().unwrap_or_default(),
            SharedBytes::Names(names) => names,
        }
    }
}

/// Bytes to insert into a reply when it is sent. The frame's length already includes them.
#[derive(Debug, Clone)]
pub struct Splice {
    /// The offset among the reply's own bytes.
    pub at: usize,
    /// The bytes to insert.
    pub shared: SharedBytes,
}

#[derive(Debug)]
enum Part {
    Owned(Vec<u8>),
    Shared(SharedBytes),
    /// Watch events, with the connection's identities at the time of the events.
    Events(EventCursor, Arc<[Id]>),
}

impl Part {
    fn bytes(&self) -> Option<&[u8]> {
        match self {
            Part::Owned(bytes) => Some(bytes),
            Part::Shared(shared) => Some(shared.bytes()),
            Part::Events(..) => None,
        }
    }
}

/// Replies and events in the order in which they must be sent. The driver takes them in slices, so
/// that a large one delays no other connection.
#[derive(Debug, Default)]
pub struct SendQueue {
    parts: VecDeque<Part>,
    /// How much of the first part was taken.
    taken: usize,
    /// The frames that follow `parts`.
    tail: Vec<u8>,
    owned_bytes: usize,
    shared_bytes: usize,
    event_bytes: usize,
    /// The largest cursor since `event_bytes` was zero.
    largest_event_bytes: usize,
    has_withheld: bool,
}

impl SendQueue {
    /// The buffer for frames that follow everything in the queue.
    pub fn buffer(&mut self) -> &mut Vec<u8> {
        &mut self.tail
    }

    /// Appends a reply; its splices are in ascending order.
    pub fn push_reply(&mut self, frame: &[u8], splices: Vec<Splice>) {
        let mut copied = 0;
        for Splice { at, shared } in splices {
            self.tail.extend_from_slice(&frame[copied..at]);
            copied = at;
            self.shared_bytes += shared.bytes().len();
            self.push(Part::Shared(shared));
        }
        self.tail.extend_from_slice(&frame[copied..]);
    }

    /// Appends events, of which `ids` get those that they may read.
    pub fn push_events(&mut self, events: EventCursor, ids: Arc<[Id]>) {
        self.event_bytes += events.retained_bytes();
        self.largest_event_bytes = self.largest_event_bytes.max(events.retained_bytes());
        self.push(Part::Events(events, ids));
    }

    /// Adds an identity that the connection turns out to have had at the time of the queued events.
    pub fn add_event_id(&mut self, id: &Id) {
        for part in &mut self.parts {
            if let Part::Events(_, ids) = part {
                *ids = ids.iter().chain([id]).cloned().collect();
            }
        }
    }

    fn push(&mut self, part: Part) {
        self.end_tail();
        self.parts.push_back(part);
    }

    fn end_tail(&mut self) {
        if !self.tail.is_empty() {
            self.owned_bytes += self.tail.len();
            self.parts.push_back(Part::Owned(std::mem::take(&mut self.tail)));
        }
    }

    /// Moves about `max_bytes` to `out`. `on_event` gets the size of each event among them.
    pub fn take(
        &mut self,
        max_bytes: usize,
        rules: &Rules,
        out: &mut Vec<u8>,
        mut on_event: impl FnMut(usize),
    ) {
        self.end_tail();
        let mut left = max_bytes;
        while left > 0
            && let Some(part) = self.parts.front_mut()
        {
            let Part::Events(events, ids) = part else {
                let bytes = self.leading_bytes().next().unwrap_or_default();
                let count = left.min(bytes.len());
                out.extend_from_slice(&bytes[..count]);
                self.skip(count);
                left -= count;
                continue;
            };
            left = left.saturating_sub(events.take(left, (rules, ids), |frame| {
                out.extend_from_slice(frame);
                on_event(frame.len());
            }));
            self.has_withheld |= events.has_withheld();
            if events.is_empty() {
                self.event_bytes -= events.retained_bytes();
                self.largest_event_bytes = self.largest_event_bytes.min(self.event_bytes);
                self.parts.pop_front();
            }
        }
    }

    /// Whether [`EventCursor::has_withheld`] holds for any events that were taken.
    pub fn has_withheld(&self) -> bool {
        self.has_withheld
    }

    /// The bytes before the first event, for a driver that sends them without a copy.
    pub fn leading_bytes(&mut self) -> impl Iterator<Item = &[u8]> {
        self.end_tail();
        let mut taken = self.taken;
        self.parts
            .iter()
            .map_while(Part::bytes)
            .map(move |bytes| &bytes[std::mem::take(&mut taken)..])
    }

    /// Drops the first `count` of [`SendQueue::leading_bytes`].
    pub fn skip(&mut self, mut count: usize) {
        while let Some(part) = self.parts.front()
            && let Some(bytes) = part.bytes()
        {
            let skipped = count.min(bytes.len() - self.taken);
            match part {
                Part::Owned(_) => self.owned_bytes -= skipped,
                _ => self.shared_bytes -= skipped,
            }
            count -= skipped;
            self.taken += skipped;
            if self.taken < bytes.len() {
                return;
            }
            self.taken = 0;
            self.parts.pop_front();
        }
    }

    /// Whether everything was taken.
    pub fn is_empty(&self) -> bool {
        self.parts.is_empty() && self.tail.is_empty()
    }

    /// The bytes that only this queue holds.
    pub fn owned_bytes(&self) -> usize {
        self.owned_bytes + self.tail.len()
    }

    /// The memory of the queue's own entries. A paused watcher of many small batches holds little else.
    pub fn entry_bytes(&self) -> usize {
        self.parts.capacity() * size_of::<Part>()
    }

    /// The bytes of replies that it shares with the tree.
    pub fn shared_bytes(&self) -> usize {
        self.shared_bytes
    }

    /// The bytes of events that it shares with other connections.
    pub fn event_bytes(&self) -> usize {
        self.event_bytes
    }

    /// As [`SendQueue::event_bytes`], without the largest batch: one huge transaction is no sign of
    /// a slow reader.
    pub fn event_backlog_bytes(&self) -> usize {
        self.event_bytes - self.largest_event_bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slices_of_any_size_give_the_replies_in_order() {
        for slice_bytes in 1..20 {
            let mut queue = SendQueue::default();
            queue.buffer().extend(b"a");
            let splice = |at, bytes| Splice { at, shared: SharedBytes::Data(Data::new(bytes)) };
            queue.push_reply(b"bcg", vec![splice(2, b"de"), splice(2, b""), splice(2, b"f")]);
            assert_eq!((queue.owned_bytes(), queue.shared_bytes()), (4, 3));
            let mut out = Vec::new();
            queue.take(slice_bytes, &Rules::default(), &mut out, |_| {});
            assert_eq!(out.len(), slice_bytes.min(7));
            queue.buffer().extend(b"h");
            let direct: Vec<u8> = queue.leading_bytes().flatten().take(4).copied().collect();
            queue.skip(direct.len());
            out.extend(direct);
            while !queue.is_empty() {
                queue.take(slice_bytes, &Rules::default(), &mut out, |_| {});
            }
            assert_eq!(out, b"abcdefgh");
            assert_eq!((queue.owned_bytes(), queue.shared_bytes()), (0, 0));
        }
    }
}
