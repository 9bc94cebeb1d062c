//! The core's part: one barrier at a time, shared by all who asked before it began.
//!
//! Invariant: every request of an I/O thread is answered. A barrier that its role does not finish
//! begins again in the next, so connections that outlive a leader transfer need no special case.

use std::collections::VecDeque;

use proto::{MultiHeader, OpCode, SessionId, TxnRecord, Zxid};
use tree::DataTree;
use zab::leader::{self, LearnerId};
use zab::wire::ForwardedRequest;
use zab::{learner, member};

use crate::peer::clients::Authority;
use crate::write::pending::Pending;
use crate::{IoItem, Notice, Peer};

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
    /// They asked after the running barrier had begun.
    next: Vec<Waiter>,
    running: Option<Barrier>,
    /// Confirmed barriers, with what has to be applied first.
    confirmed: VecDeque<(Zxid, Barrier)>,
    /// The session id and xid of the last empty transaction. No session has that id.
    last_txn: Option<(SessionId, i32)>,
}

#[derive(Debug)]
struct Barrier {
    waiters: Vec<Waiter>,
    began_ms: i64,
    is_txn: bool,
}

impl ReadBarriers {
    pub(crate) fn request(&mut self, waiter: Waiter) {
        // An I/O thread's later barrier also covers its earlier ones.
        if let Waiter::Io { io, .. } = waiter {
            self.next
                .retain(|earlier| !matches!(earlier, Waiter::Io { io: other, .. } if *other == io));
        }
        self.next.push(waiter);
    }

    /// The running barrier is complete once the tree has `upto`.
    pub(crate) fn confirm(&mut self, upto: Zxid) {
        self.confirmed.extend(self.running.take().map(|barrier| (upto, barrier)));
    }

    /// Recognizes the transaction that stands for the running barrier.
    pub(crate) fn on_commit(&mut self, record: &TxnRecord) {
        let header = &record.header;
        if self.last_txn == Some((header.client_id, header.cxid))
            && self.running.as_ref().is_some_and(|barrier| barrier.is_txn)
        {
            self.confirm(header.zxid);
        }
    }

    /// Observers lose their connections with the role.
    pub(crate) fn role_ended(&mut self) {
        let begun = self.confirmed.drain(..).map(|(_, barrier)| barrier).chain(self.running.take());
        let mut waiters: Vec<Waiter> = begun.flat_map(|barrier| barrier.waiters).collect();
        waiters.append(&mut self.next);
        let is_io = |waiter: &Waiter| matches!(waiter, Waiter::Io { .. });
        waiters.into_iter().filter(is_io).for_each(|waiter| self.request(waiter));
    }
}

impl Peer {
    /// Begins the next barrier and ends those that are complete. No event waits to be distributed.
    pub(crate) fn advance_read_barriers(&mut self, tree: &DataTree) {
        if self.read_barriers.running.is_none() && !self.read_barriers.next.is_empty() {
            self.begin_read_barrier();
            self.drain_member_outputs(tree);
        }
        while let Some((upto, _)) = self.read_barriers.confirmed.front()
            && self.has_applied(*upto)
            && let Some((_, barrier)) = self.read_barriers.confirmed.pop_front()
        {
            let took_ms = self.now.monotonic_ms - barrier.began_ms;
            self.notices.push(Notice::ReadBarrier { took_ms, is_txn: barrier.is_txn });
            self.end_read_barrier(barrier.waiters, true);
            self.drain_member_outputs(tree);
        }
    }

    /// `upto` may be the start of an epoch, which the tree's last zxid does not show.
    fn has_applied(&self, upto: Zxid) -> bool {
        let next = self.pending.iter().find_map(|pending| match pending {
            Pending::Txn { record, .. } => Some(record.header.zxid),
            _ => None,
        });
        next.is_none_or(|next| next > upto)
    }

    fn begin_read_barrier(&mut self) {
        let authority = self.authority();
        if authority == Authority::Nobody {
            return;
        }
        let waiters = std::mem::take(&mut self.read_barriers.next);
        let learner = self.member().and_then(|member| member.learner());
        let is_txn = learner.is_some_and(|(it, _)| !it.has_read_barriers());
        let input = match authority {
            // Every acknowledged write is in its tree.
            Authority::Alone => return self.end_read_barrier(waiters, true),
            Authority::ReadOnly | Authority::Nobody => {
                return self.end_read_barrier(waiters, false);
            }
            Authority::Leader => member::Input::Leader(leader::Input::ReadBarrier),
            Authority::Another if is_txn => {
                member::Input::Learner(learner::Input::Forward(self.empty_txn_request()))
            }
            Authority::Another => member::Input::Learner(learner::Input::ReadBarrier),
        };
        let began_ms = self.now.monotonic_ms;
        self.read_barriers.running = Some(Barrier { waiters, began_ms, is_txn });
        self.feed(input);
    }

    /// A Java leader answers a sync without asking a quorum, but it cannot commit without one. An
    /// empty multi changes nothing and needs no open session.
    fn empty_txn_request(&mut self) -> ForwardedRequest {
        let (session, xid) = match self.read_barriers.last_txn {
            Some((session, xid)) if xid < i32::MAX => (session, xid + 1),
            _ => (self.sessions.allocate_id(), 1),
        };
        self.read_barriers.last_txn = Some((session, xid));
        let mut body = Vec::new();
        MultiHeader::END.encode(&mut body);
        ForwardedRequest::new(session, xid, OpCode::Multi.code(), &body, Some([].into()))
    }

    fn end_read_barrier(&mut self, waiters: Vec<Waiter>, is_confirmed: bool) {
        for waiter in waiters {
            match waiter {
                Waiter::Io { io, number } => {
                    let item = IoItem::ReadBarrier { number, is_confirmed };
                    self.to_io[usize::from(io)].items.push(item);
                }
                // It has been sent all that is committed. A read-only server has no observers.
                Waiter::Observer(observer) => {
                    self.feed(member::Input::Leader(leader::Input::ReadBarrierDone(observer)));
                }
            }
        }
    }
}
