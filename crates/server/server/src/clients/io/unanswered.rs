//! Counts the requests that the core has yet to answer for connections that are closed.

use foldhash::fast::RandomState;
use hashbrown::HashMap;
use peer::ConnId;

/// The closed connections of an I/O thread that still get replies, with the number of those.
#[derive(Debug, Default)]
pub(in crate::clients) struct Unanswered {
    requests: HashMap<ConnId, u32, RandomState>,
}

/// What a reply means for a connection that is not open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum StaleReply {
    /// The connection has no request that is still counted.
    Unexpected,
    /// More replies will follow.
    NotLast,
    /// The core has now answered all requests of the connection.
    Last,
}

impl Unanswered {
    /// Notes a connection that has closed while the core had this many of its requests.
    pub(super) fn closed(&mut self, id: ConnId, requests: u32) {
        if requests > 0 {
            self.requests.insert(id, requests);
        }
    }

    /// Counts a reply, and forgets the connection with its last one.
    pub(super) fn replied(&mut self, id: ConnId) -> StaleReply {
        let Some(count) = self.requests.get_mut(&id) else { return StaleReply::Unexpected };
        *count -= 1;
        if *count > 0 {
            return StaleReply::NotLast;
        }
        self.requests.remove(&id);
        StaleReply::Last
    }

    /// Forgets all connections, and returns the number of their requests.
    pub(in crate::clients) fn forget_all(&mut self) -> i64 {
        self.requests.drain().map(|(_, count)| i64::from(count)).sum()
    }
}
