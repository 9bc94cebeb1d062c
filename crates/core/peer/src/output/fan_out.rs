//! Distributes watch events at a cost of events plus connections, not their product.
//!
//! The events of one [`crate::Peer::apply`] are encoded once, into an [`EventBatch`]. Each connection
//! gets an [`EventCursor`] over its part, from which the driver copies frames when it can send them.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use proto::{AclList, Id, perms};
use smallvec::SmallVec;
use tree::{Event, Recipients, WatcherId};

use crate::auth::Rules;
use crate::{ConnId, Frame, IoBatch, IoItem};

/// The event buffer keeps this capacity; one transaction may need millions of entries.
const EVENTS_KEPT: usize = 1 << 12;

/// Collects the events of one call of [`crate::Peer::apply`].
#[derive(Debug, Default)]
pub(crate) struct FanOut {
    pub(crate) events: Vec<Event>,
    marks: Vec<Mark>,
    /// The memory of the batches that some connection has yet to send.
    live_bytes: Arc<AtomicUsize>,
}

/// An item that must follow its connection's earlier events.
#[derive(Debug)]
struct Mark {
    conn: ConnId,
    /// The position in the connection's [`IoBatch`].
    item: usize,
    /// How many events precede it.
    events: u32,
}

impl FanOut {
    /// Notes that `item` is the position of the next item for `conn`.
    pub(crate) fn mark(&mut self, conn: ConnId, item: usize) {
        if !self.events.is_empty() {
            self.marks.push(Mark { conn, item, events: self.events.len() as u32 });
        }
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.live_bytes.load(Relaxed)
    }

    /// Adds the events to the batches of the I/O threads.
    pub(crate) fn finish(&mut self, to_io: &mut [IoBatch]) {
        let mut cursors = cursors(&self.events, &self.live_bytes);
        self.events.clear();
        self.events.shrink_to(EVENTS_KEPT);
        let mut earlier = Vec::new();
        for Mark { conn, item, events } in self.marks.drain(..) {
            if let Ok(at) = cursors.binary_search_by_key(&conn, |(conn, _)| *conn)
                && let Some(events) = cursors[at].1.split_before(events)
            {
                earlier.push((conn, item, events));
            }
        }
        // From the back, so that the positions stay valid.
        for (conn, item, events) in earlier.into_iter().rev() {
            to_io[usize::from(conn.io())].items.insert(item, IoItem::Events { conn, events });
        }
        for (conn, events) in cursors.into_iter().filter(|(_, events)| !events.is_empty()) {
            to_io[usize::from(conn.io())].items.push(IoItem::Events { conn, events });
        }
    }
}

/// Encoded events, and lists of them that connections share.
#[derive(Debug, Default)]
struct EventBatch {
    frames: Vec<u8>,
    events: Vec<Encoded>,
    /// One list after the other, each in ascending order.
    lists: Vec<Listed>,
    live_bytes: Option<Arc<AtomicUsize>>,
}

#[derive(Debug)]
struct Encoded {
    frame: Range<usize>,
    path: Arc<str>,
    acl: AclList,
}

#[derive(Debug, Clone, Copy)]
struct Listed {
    event: u32,
    /// The size of all frames in `lists` up to this one.
    bytes_upto: usize,
}

/// A range of [`EventBatch::lists`]; never empty in a cursor.
type List = Range<u32>;

impl EventBatch {
    fn add_list(&mut self, events: &[u32]) -> List {
        let start = self.lists.len() as u32;
        for &event in events {
            let before = self.bytes_before(self.lists.len() as u32);
            let bytes_upto = before + self.events[event as usize].frame.len();
            self.lists.push(Listed { event, bytes_upto });
        }
        start..self.lists.len() as u32
    }

    fn bytes_before(&self, at: u32) -> usize {
        at.checked_sub(1).map_or(0, |last| self.lists[last as usize].bytes_upto)
    }

    fn first(&self, list: &List) -> u32 {
        self.lists[list.start as usize].event
    }

    fn memory_bytes(&self) -> usize {
        // The paths take less than their frames.
        self.frames.capacity()
            + self.frames.len()
            + size_of_val(&*self.events)
            + size_of_val(&*self.lists)
    }
}

impl Drop for EventBatch {
    fn drop(&mut self) {
        if let Some(live_bytes) = &self.live_bytes {
            live_bytes.fetch_sub(self.memory_bytes(), Relaxed);
        }
    }
}

/// One cursor for each recipient, sorted by connection.
fn cursors(events: &[Event], live_bytes: &Arc<AtomicUsize>) -> Vec<(ConnId, EventCursor)> {
    let mut batch = EventBatch::default();
    batch.events.reserve_exact(events.len());
    let mut lists: Vec<(WatcherId, List)> = Vec::new();
    // Sets with their events, in the order of their first event, and their positions by address.
    let mut sets: Vec<(&[WatcherId], SmallVec<[u32; 2]>)> = Vec::new();
    let mut positions = HashMap::with_hasher(FixedState::default());
    for (number, event) in (0..).zip(events) {
        let start = batch.frames.len();
        Frame::event(&mut batch.frames, event.zxid, event.kind, &event.path);
        let path = event.path.clone();
        let acl = event.acl.clone();
        batch.events.push(Encoded { frame: start..batch.frames.len(), path, acl });
        for recipients in &event.recipients {
            match recipients {
                Recipients::One(watcher) => lists.push((*watcher, batch.add_list(&[number]))),
                Recipients::Many(watchers) => {
                    let at = *positions.entry(watchers.as_ptr()).or_insert(sets.len());
                    if at == sets.len() {
                        sets.push((watchers, SmallVec::new()));
                    }
                    sets[at].1.push(number);
                }
            }
        }
    }
    for (watchers, events) in sets {
        let list = batch.add_list(&events);
        lists.extend(watchers.iter().map(|watcher| (*watcher, list.clone())));
    }
    lists.sort_by_key(|(watcher, list)| (*watcher, batch.first(list)));
    // A watcher that pauses keeps the batch, and spare capacity would count against its share.
    batch.frames.shrink_to_fit();
    live_bytes.fetch_add(batch.memory_bytes(), Relaxed);
    batch.live_bytes = Some(live_bytes.clone());
    let batch = Arc::new(batch);
    let cursor = |of_one: &[(WatcherId, List)]| {
        let lists = of_one.iter().rev().map(|(_, list)| list.clone()).collect();
        let (watcher, _) = of_one[0];
        (ConnId(watcher.0), EventCursor { batch: batch.clone(), lists, has_withheld: false })
    };
    lists.chunk_by(|(one, _), (other, _)| one == other).map(cursor).collect()
}

/// The events that one connection has yet to send.
#[derive(Debug, Clone)]
pub struct EventCursor {
    batch: Arc<EventBatch>,
    /// Sorted by their first event, the earliest last.
    lists: SmallVec<[List; 2]>,
    has_withheld: bool,
}

impl EventCursor {
    /// Whether all events were taken.
    pub fn is_empty(&self) -> bool {
        self.lists.is_empty()
    }

    /// Whether [`EventCursor::take`] has left out an event. While access control is enabled, one
    /// that the node's ACL hides by itself does not count.
    pub fn has_withheld(&self) -> bool {
        self.has_withheld
    }

    /// The size of the frames, at most.
    pub fn bytes(&self) -> usize {
        let bytes =
            |list: &List| self.batch.bytes_before(list.end) - self.batch.bytes_before(list.start);
        self.lists.iter().map(bytes).sum()
    }

    /// The size of all frames that the cursor keeps in memory, those of other connections included.
    pub fn retained_bytes(&self) -> usize {
        self.batch.frames.len()
    }

    /// Passes on the next frames, about `max_bytes` of them, except those that `ids` may not read.
    /// Returns the size of all that were taken.
    pub fn take(
        &mut self,
        max_bytes: usize,
        (rules, ids): (&Rules, &[Id]),
        mut send: impl FnMut(&[u8]),
    ) -> usize {
        let batch = &*self.batch;
        let mut taken_bytes = 0;
        let mut checked = None;
        while taken_bytes < max_bytes
            && let Some(number) = self.lists.last().map(|list| batch.first(list))
        {
            // An event that is in several lists is sent once.
            while self.lists.last().is_some_and(|list| batch.first(list) == number) {
                advance(&mut self.lists, batch, 1);
            }
            let event = &batch.events[number as usize];
            let acl = event.acl.entries();
            let depends_on_path = rules.access.is_active() || rbac::is_node(event.path.as_bytes());
            let may_read = match checked {
                Some((known, may_read)) if std::ptr::eq(known, acl) && !depends_on_path => may_read,
                _ => {
                    // Long lists count towards the budget, although they are not sent.
                    taken_bytes += (acl.len() + ids.len()).saturating_sub(16) * 16;
                    rules.may_read(&event.path, &event.acl, ids)
                }
            };
            checked = (!depends_on_path).then_some((acl, may_read));
            taken_bytes += event.frame.len();
            if may_read {
                send(&batch.frames[event.frame.clone()]);
            } else if !self.has_withheld {
                self.has_withheld =
                    !rules.access.is_enabled() || rules.acl_allows(&event.acl, perms::READ, ids);
            }
        }
        taken_bytes
    }

    /// Takes the events with a number below `end`, if there are any.
    fn split_before(&mut self, end: u32) -> Option<EventCursor> {
        let batch = &*self.batch;
        let mut lists: SmallVec<[List; 2]> = SmallVec::new();
        while let Some(list) = self.lists.last().filter(|list| batch.first(list) < end) {
            let listed = &batch.lists[list.start as usize..list.end as usize];
            let count = listed.partition_point(|listed| listed.event < end) as u32;
            lists.push(list.start..list.start + count);
            advance(&mut self.lists, batch, count);
        }
        lists.reverse();
        (!lists.is_empty()).then(|| EventCursor {
            batch: self.batch.clone(),
            lists,
            has_withheld: false,
        })
    }
}

/// Drops `count` events of the earliest list, and restores the order.
fn advance(lists: &mut SmallVec<[List; 2]>, batch: &EventBatch, count: u32) {
    let (list, later) = lists.split_last_mut().expect("the caller has found a list");
    list.start += count;
    if list.start == list.end {
        lists.pop();
        return;
    }
    let first = batch.first(list);
    let at = later.partition_point(|other| batch.first(other) > first);
    if at < later.len() {
        lists[at..].rotate_right(1);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;
    use proto::{EventKind, Zxid};

    use super::*;

    fn event(number: usize, recipients: impl IntoIterator<Item = Recipients>) -> Event {
        Event {
            kind: EventKind::NodeDeleted,
            path: format!("/node-{number}").into(),
            zxid: Zxid(1),
            acl: AclList::open(),
            recipients: recipients.into_iter().collect(),
        }
    }

    fn set(watchers: impl IntoIterator<Item = u64>) -> Recipients {
        Recipients::Many(watchers.into_iter().map(WatcherId).collect())
    }

    #[test]
    fn memory_grows_with_events_plus_connections() {
        let (everybody, mut fan_out) = (set(0..500), FanOut::default());
        let own = |number: usize| Recipients::One(WatcherId(number as u64 % 700));
        fan_out.events.extend((0..10_000).map(|it| event(it, [everybody.clone(), own(it)])));
        let mut to_io = [IoBatch::default()];
        fan_out.finish(&mut to_io);
        assert_eq!(to_io[0].items.len(), 700);
        assert!((500_000..2_000_000).contains(&fan_out.memory_bytes()));
        drop(to_io);
        assert_eq!(fan_out.memory_bytes(), 0);
    }

    proptest! {
        /// A step is an event for some of five overlapping sets, or else an item for a connection.
        #[test]
        fn each_connection_gets_its_events_once_and_in_order_with_its_other_items(
            steps in prop::collection::vec((0..64_u8, 0..5_u64), 1..60),
            slice_bytes in 1..200_usize,
        ) {
            let sets = [set(0..5), set([1, 2]), set([2, 3]), set([1, 2]), Recipients::One(WatcherId(2))];
            let (mut fan_out, mut to_io) = (FanOut::default(), [IoBatch::default()]);
            let mut expected: BTreeMap<u64, Vec<u8>> = BTreeMap::new();
            for (number, (chosen, conn)) in steps.into_iter().enumerate() {
                if chosen == 0 || chosen >= 32 {
                    fan_out.mark(ConnId(conn), to_io[0].items.len());
                    to_io[0].items.push(IoItem::ReportActivity { conn: ConnId(conn) });
                    expected.entry(conn).or_default().push(b'!');
                    continue;
                }
                let chosen = (0..5).filter(|bit| chosen >> bit & 1 == 1).map(|bit| sets[bit].clone());
                let event = event(number, chosen);
                for watcher in event.watchers() {
                    let out = expected.entry(watcher.0).or_default();
                    Frame::event(out, event.zxid, event.kind, &event.path);
                }
                fan_out.events.push(event);
            }
            fan_out.finish(&mut to_io);
            let mut sent: BTreeMap<u64, Vec<u8>> = BTreeMap::new();
            for item in to_io[0].items.drain(..) {
                match item {
                    IoItem::ReportActivity { conn } => sent.entry(conn.0).or_default().push(b'!'),
                    IoItem::Events { conn, mut events } => {
                        let out = sent.entry(conn.0).or_default();
                        let (start, bytes) = (out.len(), events.bytes());
                        while !events.is_empty() {
                            events.take(slice_bytes, (&Rules::default(), &[]), |it| out.extend(it));
                        }
                        prop_assert!(out.len() - start <= bytes);
                    }
                    other => unreachable!("{other:?}"),
                }
            }
            prop_assert_eq!(sent, expected);
        }
    }
}
