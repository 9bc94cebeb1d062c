//! The requests of each session that wait for the leader, and those behind them.
//!
//! The queues outlive a role while its clients are kept, so transactions that arrive by
//! synchronization answer their requests as any others do.
//!
//! A transaction names its request only by session and xid, and clients such as kazoo use the same
//! xids on every connection. The leader orders the requests of an earlier connection either before
//! the reconnect, or refuses them with SESSIONMOVED.
//!
//! Invariant: neither kind of transaction gives a later connection a reply.

use std::collections::VecDeque;

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use proto::{ErrorCode, OpCode, SessionId, Txn, TxnRecord, Zxid};
use zab::wire::ForwardedRequest;

use super::session_moves::is_refused_as_moved;
use crate::write::pending::{Origin, Pending};

/// The unanswered requests of the clients of a learner, or of a leader whose role has ended.
#[derive(Debug, Default)]
pub(crate) struct SessionQueues {
    /// Requests in the order of their session, from the first that waits for the leader on.
    waiting: HashMap<SessionId, VecDeque<Waiting>, FixedState>,
    /// Requests to answer as soon as the tree is available.
    due: VecDeque<Pending>,
}

/// A queued request.
#[derive(Debug)]
pub(crate) enum Waiting {
    /// Forwarded to the leader.
    Leader(Asked),
    /// The leader is asked to upgrade the local session.
    Upgrade,
    /// A sync of this server's own, whose answer follows all writes of the earlier connections.
    ReconnectSync,
    /// Queued behind a forwarded request.
    Here(Pending),
}

/// A request that was forwarded to the leader.
#[derive(Debug)]
pub(crate) struct Asked {
    pub(crate) origin: Origin,
    /// Kept for the next leader, in case this one does not commit it.
    pub(crate) request: ForwardedRequest,
    /// The last zxid known before forwarding. The result is newer: an older transaction with
    /// this xid belongs to an earlier connection of the session, perhaps to another server.
    pub(crate) behind: Zxid,
}

impl SessionQueues {
    /// Whether no request waits for the leader or for the tree.
    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.due.is_empty()
    }

    /// Whether [`SessionQueues::pop_due`] has a request.
    pub(crate) fn has_due(&self) -> bool {
        !self.due.is_empty()
    }

    /// Takes the next request that waits only for the tree.
    pub(crate) fn pop_due(&mut self) -> Option<Pending> {
        self.due.pop_front()
    }

    /// Whether a request of the session waits for the leader.
    pub(crate) fn waits(&self, session: SessionId) -> bool {
        self.waiting.contains_key(&session)
    }

    pub(crate) fn push_forwarded(&mut self, session: SessionId, forwarded: Waiting) {
        self.waiting.entry(session).or_default().push_back(forwarded);
    }

    /// Queues a local request behind the session's forwarded ones.
    pub(crate) fn push_local(&mut self, session: SessionId, pending: Pending) {
        match self.waiting.get_mut(&session) {
            Some(queue) => queue.push_back(Waiting::Here(pending)),
            None => self.due.push_back(pending),
        }
    }

    /// The request that the transaction answers. Those before it become due.
    ///
    /// A leader answers a sync before it commits a later request, so the search ends at an
    /// unanswered sync. `is_paused` means that those answers were lost with the leader.
    pub(crate) fn answered(&mut self, record: &TxnRecord, is_paused: bool) -> Option<Origin> {
        let queue = self.waiting.get_mut(&record.header.client_id)?;
        let is_answered = |waiting: &Waiting| match waiting {
            Waiting::Leader(asked) => asked.is_answered_by(record),
            Waiting::Upgrade => matches!(record.txn, Txn::CreateSession { .. }),
            Waiting::ReconnectSync | Waiting::Here(_) => false,
        };
        let at = queue
            .iter()
            .take_while(|waiting| is_paused || !waiting.is_sync())
            .position(is_answered)?;
        // The refusal may be another connection's, so it says nothing about earlier requests.
        if at > 0 && is_refused_as_moved(&record.txn) {
            return None;
        }
        self.due.extend(queue.drain(..at).filter_map(|waiting| match waiting {
            // The later write has committed after all that was acknowledged before the sync.
            Waiting::Leader(asked) if asked.is_sync() => Some(asked.sync_reply()),
            // The leader has dropped this request, since it has answered a later one.
            Waiting::Leader(Asked { origin, .. }) => {
                Some(Pending::Refusal { origin, err: ErrorCode::ConnectionLoss })
            }
            Waiting::Upgrade | Waiting::ReconnectSync => None,
            Waiting::Here(pending) => Some(pending),
        }));
        match queue.pop_front() {
            Some(Waiting::Leader(asked)) => Some(asked.origin),
            _ => None,
        }
    }

    /// The oldest sync of the session is done.
    pub(crate) fn synced(&mut self, session: SessionId) {
        let Some(queue) = self.waiting.get_mut(&session) else { return };
        let Some(at) = queue.iter().position(Waiting::is_sync) else { return };
        if let Waiting::Leader(asked) = &queue[at] {
            // Behind a write whose transaction is still to be applied it keeps its place.
            queue[at] = Waiting::Here(asked.sync_reply());
        } else {
            queue.remove(at);
        }
        self.release(session);
    }

    /// Makes the requests at the front of a session's queue due, up to the next forwarded one.
    pub(crate) fn release(&mut self, session: SessionId) {
        let Some(queue) = self.waiting.get_mut(&session) else { return };
        while let Some(Waiting::Here(pending)) =
            queue.pop_front_if(|waiting| matches!(waiting, Waiting::Here(_)))
        {
            self.due.push_back(pending);
        }
        if queue.is_empty() {
            self.waiting.remove(&session);
        }
    }

    /// Takes all that waits for the leader, by session.
    pub(crate) fn take_waiting(&mut self) -> Vec<(SessionId, VecDeque<Waiting>)> {
        let mut queues: Vec<_> = self.waiting.drain().collect();
        queues.sort_unstable_by_key(|(session, _)| *session);
        queues
    }

    pub(crate) fn assert_invariants(&self) {
        for queue in self.waiting.values() {
            let first = queue.front().expect("an empty queue is removed");
            assert!(
                !matches!(first, Waiting::Here(_)),
                "a read waits only for a forwarded request"
            );
        }
    }

    /// The memory of the waiting requests. Computing it scans them all.
    pub(crate) fn memory_bytes(&self) -> usize {
        let body_bytes = |waiting: &Waiting| match waiting {
            Waiting::Leader(asked) => asked.request.body().len(),
            Waiting::Here(Pending::Read { body, .. }) => body.len(),
            Waiting::Upgrade | Waiting::ReconnectSync | Waiting::Here(_) => 0,
        };
        self.waiting
            .values()
            .flatten()
            .map(|waiting| size_of::<Waiting>() + body_bytes(waiting))
            .sum()
    }
}

impl Waiting {
    /// Whether it waits for the leader's answer to a sync.
    fn is_sync(&self) -> bool {
        match self {
            Waiting::Leader(asked) => asked.is_sync(),
            Waiting::ReconnectSync => true,
            Waiting::Upgrade | Waiting::Here(_) => false,
        }
    }
}

impl Asked {
    fn is_sync(&self) -> bool {
        self.origin.op == OpCode::Sync
    }

    fn sync_reply(&self) -> Pending {
        Pending::Read { origin: self.origin, ids: [].into(), body: self.request.body().into() }
    }

    /// Whether a transaction is the result of the request.
    fn is_answered_by(&self, record: &TxnRecord) -> bool {
        let fits = match record.txn {
            Txn::CreateSession { .. } => self.origin.op == OpCode::CreateSession,
            // The closeSession of an expired session has the xid 0, too.
            Txn::CloseSession { .. } => self.origin.op == OpCode::CloseSession,
            _ => !self.is_sync(),
        };
        fits && self.origin.xid == record.header.cxid && record.header.zxid > self.behind
    }
}
