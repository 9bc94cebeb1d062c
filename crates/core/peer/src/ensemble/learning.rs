//! What a follower or observer tracks while it has one leader: decoded proposals, forwarded syncs,
//! and the activity of sessions that the leader has to hear of.

use std::collections::VecDeque;

use proto::{SessionId, TxnRecord, Zxid};
use zab::leader::LearnerId;

use crate::ensemble::touched_sessions::TouchedSessions;

/// A learner's state for its clients.
#[derive(Debug)]
pub(crate) struct Learning {
    is_synchronized: bool,
    is_serving: bool,
    /// Transactions that were decoded and are not yet given to the disk.
    received: VecDeque<TxnRecord>,
    /// Syncs that the leader has not answered, in their order.
    syncs: VecDeque<SyncOrigin>,
    answered_syncs: VecDeque<AnsweredSync>,
    touched: TouchedSessions,
    next_report_ms: i64,
}

/// The origin of a sync.
#[derive(Debug, Clone, Copy)]
pub(crate) enum SyncOrigin {
    Client(SessionId),
    Observer(LearnerId),
}

/// A client's sync that the leader has answered.
#[derive(Debug)]
struct AnsweredSync {
    session: SessionId,
    /// What has to be applied before the client gets its reply.
    upto: Zxid,
}

impl Learning {
    pub(crate) fn new(now_ms: i64) -> Self {
        Learning {
            is_synchronized: false,
            is_serving: false,
            received: VecDeque::new(),
            syncs: VecDeque::new(),
            answered_syncs: VecDeque::new(),
            touched: TouchedSessions::new(),
            next_report_ms: now_ms,
        }
    }

    pub(crate) fn synchronized(&mut self) {
        self.is_synchronized = true;
    }

    pub(crate) fn begin_serving(&mut self) {
        assert!(self.is_synchronized, "a learner serves only after UPTODATE");
        self.is_serving = true;
    }

    /// Keeps a decoded proposal until the member has it logged.
    pub(crate) fn receive(&mut self, record: TxnRecord) {
        self.received.push_back(record);
    }

    /// Takes the transaction at `zxid`, and drops those before it: a busy Java leader repeats what
    /// its snapshot holds.
    pub(crate) fn take_received(&mut self, zxid: Zxid) -> Option<TxnRecord> {
        while self.received.pop_front_if(|record| record.header.zxid < zxid).is_some() {}
        self.received.pop_front_if(|record| record.header.zxid == zxid)
    }

    pub(crate) fn sync_forwarded(&mut self, origin: SyncOrigin) {
        self.syncs.push_back(origin);
    }

    /// Takes the leader's answer to the oldest sync, and returns its origin; `None` if there was
    /// none. A client's sync then waits until the tree has `committed`.
    pub(crate) fn sync_answered(&mut self, committed: Zxid) -> Option<SyncOrigin> {
        let origin = self.syncs.pop_front()?;
        if let SyncOrigin::Client(session) = origin {
            self.answered_syncs.push_back(AnsweredSync { session, upto: committed });
        }
        Some(origin)
    }

    /// Takes the session of the next sync that is complete in a tree that ends at `applied`.
    pub(crate) fn pop_complete_sync(&mut self, applied: Zxid) -> Option<SessionId> {
        self.answered_syncs.pop_front_if(|sync| sync.upto <= applied).map(|sync| sync.session)
    }

    /// Notes the activity of a session, for the answer to the leader's next PING.
    pub(crate) fn touch(&mut self, session: SessionId) {
        self.touched.insert(session);
    }

    pub(crate) fn take_touched(&mut self, count_max: usize) -> Vec<SessionId> {
        self.touched.take(count_max)
    }

    /// Whether to ask the I/O threads for their active connections now. That happens twice between
    /// two PINGs, so that the leader's knowledge is fresh.
    pub(crate) fn poll_report(&mut self, now_ms: i64, tick_ms: i64) -> bool {
        if now_ms < self.next_report_ms {
            return false;
        }
        self.next_report_ms = now_ms + (tick_ms / 4).max(1);
        true
    }

    /// When [`Learning::poll_report`] is due.
    pub(crate) fn next_report_ms(&self) -> i64 {
        self.next_report_ms
    }

    /// Whether everything that was committed before UPTODATE is committed here.
    pub(crate) fn is_synchronized(&self) -> bool {
        self.is_synchronized
    }

    pub(crate) fn may_begin_serving(&self) -> bool {
        self.is_synchronized && !self.is_serving
    }

    pub(crate) fn is_serving(&self) -> bool {
        self.is_serving
    }

    pub(crate) fn has_unanswered_sync(&self) -> bool {
        !self.syncs.is_empty()
    }

    /// Whether [`Learning::pop_complete_sync`] has one.
    pub(crate) fn has_complete_sync(&self, applied: Zxid) -> bool {
        self.answered_syncs.front().is_some_and(|sync| sync.upto <= applied)
    }
}
