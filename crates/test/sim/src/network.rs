use std::collections::{BTreeMap, BTreeSet, VecDeque};

use proto::ServerId;
use zab::leader::Item;
use zab::wire::QuorumPacket;

use crate::drive::SnapshotTransfer;

/// What travels between a leader and a learner.
#[derive(Debug, Clone)]
pub(crate) enum Message {
    Packet(QuorumPacket),
    /// The stream of a snapshot, after its SNAP packet.
    Snapshot(SnapshotTransfer),
}

/// A quorum connection; each direction is in order.
#[derive(Debug)]
pub(crate) struct Link {
    pub(crate) learner: ServerId,
    pub(crate) leader: ServerId,
    /// Learner to leader, leader to learner.
    pub(crate) channels: [Channel<Message>; 2],
    /// The leader's queued items, from the first that is not on its disk yet.
    pub(crate) held: VecDeque<Item>,
}

/// A client's connection. `None` on a lane is its end.
#[derive(Debug)]
pub(crate) struct ClientLink {
    pub(crate) client: usize,
    pub(crate) server: ServerId,
    /// Client to server, server to client.
    pub(crate) channels: [Channel<Option<Vec<u8>>>; 2],
    /// Whether its first frame has reached the machine.
    pub(crate) is_accepted: bool,
    /// Nothing arrives before; what was sent is not lost.
    pub(crate) stalled_until_ms: i64,
}

/// One direction of a connection.
#[derive(Debug)]
pub(crate) struct Channel<T> {
    pub(crate) in_flight: VecDeque<T>,
    /// When the last message in flight arrives.
    busy_until_ms: i64,
}

impl<T> Default for Channel<T> {
    fn default() -> Self {
        Channel { in_flight: VecDeque::new(), busy_until_ms: 0 }
    }
}

impl<T> Channel<T> {
    /// Sends a message with a delay of `delay_ms`. Returns when it arrives: never before an earlier
    /// one.
    pub(crate) fn send(&mut self, message: T, now_ms: i64, delay_ms: i64) -> i64 {
        self.in_flight.push_back(message);
        self.busy_until_ms = self.busy_until_ms.max(now_ms + delay_ms);
        self.busy_until_ms
    }

    /// Nothing that is sent from now on arrives before some more time has passed.
    pub(crate) fn stall(&mut self, ms: i64) {
        self.busy_until_ms += ms;
    }

    /// Nothing that is sent from now on arrives before `at_ms`.
    pub(crate) fn stall_until(&mut self, at_ms: i64) {
        self.busy_until_ms = self.busy_until_ms.max(at_ms);
    }
}

/// The partitions and the messages in flight.
#[derive(Debug, Default)]
pub(crate) struct Network {
    /// Between servers.
    pub(crate) links: BTreeMap<u64, Link>,
    /// Between clients and servers.
    pub(crate) wires: BTreeMap<u64, ClientLink>,
    last_conn: u64,
    pub(crate) blocked: BTreeSet<(ServerId, ServerId)>,
    /// The newest notification between two servers.
    pub(crate) votes: BTreeMap<(ServerId, ServerId), Vec<u8>>,
    /// The last of them that was sent, which a new connection may repeat.
    pub(crate) last_votes: BTreeMap<(ServerId, ServerId), Vec<u8>>,
}

impl Network {
    /// A number for a connection, which no other has.
    pub(crate) fn next_conn(&mut self) -> u64 {
        self.last_conn += 1;
        self.last_conn
    }

    pub(crate) fn passes(&self, from: ServerId, to: ServerId) -> bool {
        !self.blocked.contains(&(from, to))
    }

    pub(crate) fn linked(&self, a: ServerId, b: ServerId) -> bool {
        self.passes(a, b) && self.passes(b, a)
    }

    /// The quorum connections of a server.
    pub(crate) fn links_of(&self, server: ServerId) -> Vec<u64> {
        let concerned = |link: &Link| link.learner == server || link.leader == server;
        self.links.iter().filter(|(_, link)| concerned(link)).map(|(id, _)| *id).collect()
    }
}

impl Link {
    /// The sender and the receiver of a lane.
    pub(crate) fn ends(&self, channel: usize) -> (ServerId, ServerId) {
        match channel {
            0 => (self.learner, self.leader),
            _ => (self.leader, self.learner),
        }
    }
}
