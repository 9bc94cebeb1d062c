//! The queue in which transactions wait for their commit, and other requests for their turn.
//!
//! Invariant: no transaction leaves the queue for the tree before it is committed.

use std::collections::VecDeque;

use proto::{SessionId, TxnRecord, Zxid};

use crate::ensemble::session_moves::is_move;
use crate::write::pending::Pending;

/// Everything that waits, in the order in which it will be applied and answered.
#[derive(Debug, Default)]
pub(crate) struct Pipeline {
    queue: VecDeque<Pending>,
    /// How many of the syncs in the queue are confirmed. That happens in their order.
    confirmed_syncs: usize,
}

impl Pipeline {
    /// Queues an item. An answer passes the records of reconnects at the end, which change no data.
    pub(crate) fn push(&mut self, pending: Pending) {
        if pending.record().is_some() {
            return self.queue.push_back(pending);
        }
        let before = self.queue.iter().rposition(|it| !it.record().is_some_and(is_move));
        self.queue.insert(before.map_or(0, |at| at + 1), pending);
    }

    /// The last waiting transaction that a sync of `session` has to see: any but the reconnect of
    /// another session.
    pub(crate) fn last_needed_by(&self, session: SessionId) -> Zxid {
        let mut records = self.queue.iter().rev().filter_map(Pending::record);
        let needed = records.find(|record| !is_move(record) || record.header.client_id == session);
        needed.map_or(Zxid::ZERO, |record| record.header.zxid)
    }

    /// Queues an answer of a read-only server ahead of the transactions, which wait for a leader.
    pub(crate) fn push_before_txns(&mut self, answer: Pending) {
        let first_txn = self.queue.iter().position(|pending| pending.record().is_some());
        self.queue.insert(first_txn.unwrap_or(self.queue.len()), answer);
    }

    /// Puts the undecided transactions of a reloaded log ahead of those that have arrived since.
    pub(crate) fn prepend(&mut self, undecided: Vec<TxnRecord>) {
        for record in undecided.into_iter().rev() {
            self.queue.push_front(Pending::txn(record));
        }
    }

    /// A quorum has confirmed the next sync.
    pub(crate) fn confirm_sync(&mut self) {
        self.confirmed_syncs += 1;
    }

    /// Takes the first item, unless it is a transaction after `committed` or an unconfirmed sync.
    pub(crate) fn pop_ready(&mut self, committed: Zxid) -> Option<Pending> {
        if !self.has_ready(committed) {
            return None;
        }
        let first = self.queue.pop_front()?;
        if let Pending::Sync { .. } = first {
            self.confirmed_syncs -= 1;
        }
        Some(first)
    }

    /// Drops the transactions after `to`.
    pub(crate) fn truncate(&mut self, to: Zxid) {
        self.queue.retain(|pending| pending.record().is_none_or(|record| record.header.zxid <= to));
    }

    pub(crate) fn clear(&mut self) {
        *self = Pipeline::default();
    }

    /// Keeps only the transactions, which the next leader may commit, and forgets their clients.
    pub(crate) fn role_ended(&mut self) {
        self.confirmed_syncs = 0;
        self.queue.retain_mut(|pending| match pending {
            Pending::Txn { origin, request, .. } => {
                *origin = None;
                *request = None;
                true
            }
            _ => false,
        });
    }

    /// Whether [`Pipeline::pop_ready`] has an item.
    pub(crate) fn has_ready(&self, committed: Zxid) -> bool {
        match self.queue.front() {
            Some(Pending::Sync { .. }) => self.confirmed_syncs > 0,
            Some(first) => first.is_ready(committed),
            None => false,
        }
    }

    /// The first items that wait for no commit, until their [`Pending::cost`] adds up to `cost_max`.
    pub(crate) fn ready(&self, committed: Zxid, cost_max: usize) -> impl Iterator<Item = &Pending> {
        let mut cost = 0;
        self.queue.iter().take_while(move |next| {
            let fits = cost < cost_max;
            cost += next.cost();
            fits && next.is_ready(committed)
        })
    }

    /// Whether all transactions up to `upto` have left the queue. The tree's last zxid cannot tell,
    /// because `upto` may be the start of an epoch.
    pub(crate) fn has_applied(&self, upto: Zxid) -> bool {
        self.records().next().is_none_or(|next| next.header.zxid > upto)
    }

    /// Whether a client of this server waits for any item.
    pub(crate) fn owes_reply(&self) -> bool {
        self.queue.iter().any(|pending| pending.origin().is_some())
    }

    /// Whether any item answers a request that this session has sent to this server.
    pub(crate) fn owes_reply_to(&self, session: SessionId) -> bool {
        self.queue.iter().filter_map(Pending::origin).any(|origin| origin.session == session)
    }

    /// Takes all items, in order.
    pub(crate) fn take_all(&mut self) -> VecDeque<Pending> {
        std::mem::take(self).queue
    }

    /// The waiting transactions, in order.
    pub(crate) fn records(&self) -> impl Iterator<Item = &TxnRecord> {
        self.queue.iter().filter_map(Pending::record)
    }

    pub(crate) fn len(&self) -> usize {
        self.queue.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    pub(crate) fn assert_invariants(&self) {
        let zxids = self.records().map(|record| record.header.zxid);
        assert!(zxids.is_sorted(), "transactions wait in zxid order");
    }
}
