//! What a schedule holds back: writes that do not end, messages that do not arrive.

use proto::ServerId;
use zab::wire::PacketKind;

use super::World;
use super::event::Event;
use crate::network::Message;

/// Where something can be held back.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Point {
    /// The sync of a server's log, or of whatever else has its place in the order of the log.
    Log(ServerId),
    /// The sync of an epoch file.
    Epoch(ServerId),
    /// A message between a leader and a learner, with everything behind it.
    Message { kind: PacketKind, from: ServerId, to: ServerId },
}

/// The points that are closed, and what waits there.
#[derive(Debug, Default)]
pub(super) struct Holds {
    closed: Vec<Point>,
    waiting: Vec<(Point, Event)>,
}

impl Holds {
    pub(super) fn close(&mut self, point: Point) {
        self.closed.push(point);
    }

    pub(super) fn keep(&mut self, point: Point, event: Event) {
        self.waiting.push((point, event));
    }

    /// Whether something waits there.
    pub(super) fn has_reached(&self, point: Point) -> bool {
        self.waiting.iter().any(|(at, _)| *at == point)
    }
}

impl World {
    /// Where an event has to wait, if it has to.
    pub(super) fn held_at(&self, event: &Event) -> Option<Point> {
        if self.holds.closed.is_empty() {
            return None;
        }
        let point = match event {
            Event::LogDone(id, _) => Point::Log(*id),
            Event::EpochDone(id, _) => Point::Epoch(*id),
            Event::Deliver { link, channel } => {
                let link = self.network.links.get(link)?;
                let Some(Message::Packet(packet)) = link.channels[*channel].in_flight.front()
                else {
                    return None;
                };
                let (from, to) = link.ends(*channel);
                Point::Message { kind: packet.kind, from, to }
            }
            _ => return None,
        };
        self.holds.closed.contains(&point).then_some(point)
    }

    /// Opens a point, or all of them; what waited goes on in its order.
    pub(super) fn release_holds(&mut self, which: Option<Point>) {
        let concerned = |point: &Point| which.is_none_or(|which| which == *point);
        self.holds.closed.retain(|point| !concerned(point));
        let (free, waiting) =
            std::mem::take(&mut self.holds.waiting).into_iter().partition(|(at, _)| concerned(at));
        self.holds.waiting = waiting;
        let free: Vec<(Point, Event)> = free;
        for (_, event) in free {
            self.schedule(0, event);
        }
    }
}
