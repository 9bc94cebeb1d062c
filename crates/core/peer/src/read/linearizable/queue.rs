//! An I/O thread's part of linearizable reads: which connections wait for which barrier.

use crate::{ConnId, Input};

/// The barrier that covers all requests that a connection has received so far, once one needs it.
#[derive(Debug, Default, Clone, Copy)]
pub struct BarrierTicket(Option<u64>);

impl BarrierTicket {
    /// More requests have arrived. They may have begun after the barrier.
    pub fn invalidate(&mut self) {
        self.0 = None;
    }
}

/// What to do with a linearizable read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Admission {
    /// Serve the read like any other.
    Serve,
    /// Hold the read and the requests behind it, until [`BarrierQueue::ended`] names its
    /// connection.
    Wait,
    /// The server is read-only: forward it to the core, which refuses it in its turn.
    Refuse,
}

/// The connections of one I/O thread that wait for read barriers, which it numbers from 1.
#[derive(Debug, Default)]
pub struct BarrierQueue {
    requested: u64,
    /// Whether a connection waits for the barrier after `requested`.
    is_next_wanted: bool,
    confirmed: u64,
    refused: u64,
    waiting: Vec<Waiting>,
}

#[derive(Debug)]
struct Waiting {
    conn: ConnId,
    barrier: u64,
}

impl BarrierQueue {
    /// Decides about a connection's next read. It may be called again for the same read.
    pub fn admit(&mut self, conn: ConnId, ticket: &mut BarrierTicket) -> Admission {
        let number = *ticket.0.get_or_insert(self.requested + 1);
        if number <= self.confirmed {
            return Admission::Serve;
        }
        if number <= self.refused {
            return Admission::Refuse;
        }
        self.is_next_wanted |= number > self.requested;
        self.waiting.push(Waiting { conn, barrier: number });
        Admission::Wait
    }

    /// Whether [`BarrierQueue::take_request`] has one.
    pub fn has_request(&self) -> bool {
        self.is_next_wanted
    }

    /// The input that asks the core for the next barrier of I/O thread `io`, if one is needed.
    pub fn take_request(&mut self, io: u16) -> Option<Input> {
        if !self.is_next_wanted {
            return None;
        }
        self.is_next_wanted = false;
        self.requested += 1;
        Some(Input::ReadBarrier { io, number: self.requested })
    }

    /// Takes an [`crate::IoItem::ReadBarrier`]. Returns the connections that can go on.
    pub fn ended(&mut self, number: u64, is_confirmed: bool) -> Vec<ConnId> {
        let last = if is_confirmed { &mut self.confirmed } else { &mut self.refused };
        *last = number.max(*last);
        let released = self.waiting.extract_if(.., |waiting| waiting.barrier <= number);
        released.map(|waiting| waiting.conn).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_barrier_covers_only_what_arrived_before_it_was_requested() {
        let mut queue = BarrierQueue::default();
        let [mut early, mut also, mut late] = [BarrierTicket::default(); 3];
        assert_eq!(queue.admit(ConnId(1), &mut early), Admission::Wait);
        assert_eq!(queue.admit(ConnId(2), &mut also), Admission::Wait);
        assert!(matches!(queue.take_request(0), Some(Input::ReadBarrier { number: 1, .. })));
        assert!(queue.take_request(0).is_none());
        assert_eq!(queue.admit(ConnId(3), &mut late), Admission::Wait);
        assert!(matches!(queue.take_request(0), Some(Input::ReadBarrier { number: 2, .. })));

        assert_eq!(queue.ended(1, true), [ConnId(1), ConnId(2)]);
        assert_eq!(queue.admit(ConnId(1), &mut early), Admission::Serve);
        assert_eq!(queue.ended(2, false), [ConnId(3)]);
        assert_eq!(queue.admit(ConnId(3), &mut late), Admission::Refuse);
        early.invalidate();
        assert_eq!(queue.admit(ConnId(1), &mut early), Admission::Wait);
    }
}
