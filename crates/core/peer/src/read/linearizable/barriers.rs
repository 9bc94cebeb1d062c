//! The core's part of linearizable reads: one barrier at a time, shared by all who asked before it
//! began.
//!
//! Invariant: every request of an I/O thread is answered. A barrier that its role does not finish
//! begins again in the next, so connections that outlive a leader transfer need no special case.

use std::collections::VecDeque;

use proto::{MultiHeader, OpCode, SessionId, TxnRecord, Zxid};
use zab::leader::LearnerId;
use zab::wire::ForwardedRequest;

use crate::write::pipeline::Pipeline;

/// Who waits for a barrier.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Waiter {
    /// An I/O thread, with its number for the barrier.
    Io { io: u16, number: u64 },
    /// An observer of this observer master.
    Observer(LearnerId),
}

/// The read barriers of a server.
#[derive(Debug, Default)]
pub(crate) struct ReadBarriers {
    /// The waiters that asked after the running barrier had begun.
    next: Vec<Waiter>,
    running: Option<Barrier>,
    confirmed: VecDeque<Confirmed>,
    last_txn: Option<EmptyTxn>,
}

/// One confirmation that the leader still leads, and all who wait for it.
#[derive(Debug)]
pub(crate) struct Barrier {
    pub(crate) waiters: Vec<Waiter>,
    pub(crate) began_ms: i64,
    /// Whether an empty transaction stands for it, because the leader knows no barriers.
    pub(crate) is_txn: bool,
}

#[derive(Debug)]
struct Confirmed {
    barrier: Barrier,
    /// What has to be applied before the barrier is complete.
    upto: Zxid,
}

/// Identifies the transaction that stands for a barrier. No open session has its session id.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct EmptyTxn {
    session: SessionId,
    xid: i32,
}

impl ReadBarriers {
    /// Adds a waiter to the next barrier. The running one began too early to cover its reads.
    pub(crate) fn request(&mut self, waiter: Waiter) {
        // An I/O thread's later barrier also covers its earlier ones.
        if let Waiter::Io { io, .. } = waiter {
            self.next
                .retain(|earlier| !matches!(earlier, Waiter::Io { io: other, .. } if *other == io));
        }
        self.next.push(waiter);
    }

    /// Begins a barrier for all who have asked so far.
    pub(crate) fn begin(&mut self, now_ms: i64, is_txn: bool) {
        assert!(self.running.is_none(), "an answer names no barrier, so only one may run");
        self.running = Some(Barrier { waiters: self.take_waiters(), began_ms: now_ms, is_txn });
    }

    /// Takes those who wait for the next barrier.
    pub(crate) fn take_waiters(&mut self) -> Vec<Waiter> {
        std::mem::take(&mut self.next)
    }

    /// The request that stands for a barrier under a Java leader, which answers a sync without a
    /// quorum but cannot commit without one. An empty multi changes nothing and needs no session.
    pub(crate) fn empty_txn_request(
        &mut self,
        unused_id: impl FnOnce() -> SessionId,
    ) -> ForwardedRequest {
        let txn = match self.last_txn {
            Some(last) if last.xid < i32::MAX => EmptyTxn { xid: last.xid + 1, ..last },
            _ => EmptyTxn { session: unused_id(), xid: 1 },
        };
        self.last_txn = Some(txn);
        let mut body = Vec::new();
        MultiHeader::END.encode(&mut body);
        ForwardedRequest::new(txn.session, txn.xid, OpCode::Multi.code(), &body, Some([].into()))
    }

    /// Confirms the running barrier, if any. It is complete once the tree has `upto`.
    pub(crate) fn confirm(&mut self, upto: Zxid) {
        if let Some(barrier) = self.running.take() {
            self.confirmed.push_back(Confirmed { barrier, upto });
        }
    }

    /// Recognizes the transaction that stands for the running barrier.
    pub(crate) fn on_commit(&mut self, record: &TxnRecord) {
        let header = &record.header;
        if self.last_txn == Some(EmptyTxn { session: header.client_id, xid: header.cxid })
            && self.running.as_ref().is_some_and(|barrier| barrier.is_txn)
        {
            self.confirm(header.zxid);
        }
    }

    /// Takes the oldest confirmed barrier, if the commits before its confirmation are applied.
    pub(crate) fn pop_complete(&mut self, pipeline: &Pipeline) -> Option<Barrier> {
        let complete = self.confirmed.pop_front_if(|first| pipeline.has_applied(first.upto))?;
        Some(complete.barrier)
    }

    /// Makes the I/O threads wait for a barrier of the next role. Observers are dropped, because
    /// they lose their connections.
    pub(crate) fn role_ended(&mut self) {
        let begun =
            self.confirmed.drain(..).map(|confirmed| confirmed.barrier).chain(self.running.take());
        let mut waiters: Vec<Waiter> = begun.flat_map(|barrier| barrier.waiters).collect();
        waiters.append(&mut self.next);
        for waiter in waiters {
            if let Waiter::Io { .. } = waiter {
                self.request(waiter);
            }
        }
    }

    /// Whether somebody waits for a barrier, and none is running.
    pub(crate) fn wants_begin(&self) -> bool {
        self.running.is_none() && !self.next.is_empty()
    }
}
