//! Request handling on a follower or observer: reads are local, writes are forwarded.

use std::collections::VecDeque;
use std::sync::Arc;

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use jute::Reader;
use proto::{ErrorCode, Id, OpCode, Request, SessionId, Txn, TxnRecord, Zxid};
use tree::{DataTree, Watches};
use zab::leader::{self, LearnerId};
use zab::wire::{ForwardedRequest, Payload, Touched, encode_touched};
use zab::{learner, member};

use super::touched_sessions::TouchedSessions;
use super::{Ensemble, Role};
use crate::eager_acl;
use crate::io::IoItem;
use crate::pending::{Origin, Pending};
use crate::{CloseReason, Connect, Forwarded, Peer};

/// A learner's state for its clients.
#[derive(Debug)]
pub(crate) struct Learning {
    /// Everything that was committed before UPTODATE is committed here.
    pub(super) may_serve: bool,
    pub(super) is_serving: bool,
    /// Transactions that were read and are not yet given to the disk.
    pub(super) received: VecDeque<TxnRecord>,
    /// Requests in the order of their session, from the first that waits for the leader on.
    waiting: HashMap<SessionId, VecDeque<Waiting>, FixedState>,
    /// Requests to answer as soon as the tree is available.
    due: VecDeque<Pending>,
    /// Syncs that the leader has not answered, in their order.
    pub(super) syncs: VecDeque<SyncOrigin>,
    /// Answered syncs of clients, and what has to be applied before the reply.
    synced: VecDeque<(Zxid, SessionId)>,
    /// Sessions that reconnect here or at an observer, with their timeouts in ms.
    revalidating: HashMap<SessionId, VecDeque<(RevalidateOrigin, i32)>, FixedState>,
    /// Sessions touched since the last PING.
    touched: TouchedSessions,
    /// When to ask the I/O threads for their active connections.
    next_report_ms: i64,
}

/// The origin of a sync.
#[derive(Debug, Clone, Copy)]
pub(super) enum SyncOrigin {
    Client(SessionId),
    Observer(LearnerId),
}

/// Where a session reconnects.
#[derive(Debug)]
pub(super) enum RevalidateOrigin {
    Client(Origin),
    Observer(LearnerId),
}

/// A queued request.
#[derive(Debug)]
enum Waiting {
    /// Forwarded to the leader.
    Leader(Asked),
    /// The leader is asked to upgrade the local session.
    Upgrade,
    /// Queued behind a forwarded request.
    Here(Pending),
}

/// A request that was forwarded to the leader.
#[derive(Debug)]
struct Asked {
    origin: Origin,
    /// The body of a sync, which its reply repeats.
    body: Box<[u8]>,
    /// The last zxid received before forwarding. The result is newer: an older transaction with
    /// this xid belongs to an earlier connection of the session, perhaps to another server.
    behind: Zxid,
}

impl Learning {
    pub(super) fn new(now_ms: i64) -> Self {
        Learning {
            may_serve: false,
            is_serving: false,
            received: VecDeque::new(),
            waiting: HashMap::default(),
            due: VecDeque::new(),
            syncs: VecDeque::new(),
            synced: VecDeque::new(),
            revalidating: HashMap::default(),
            touched: TouchedSessions::new(),
            next_report_ms: now_ms,
        }
    }

    /// The transaction at `zxid`. Those before it were passed over: a busy Java leader repeats what
    /// its snapshot holds.
    pub(super) fn take_received(&mut self, zxid: Zxid) -> Option<TxnRecord> {
        while self.received.pop_front_if(|record| record.header.zxid < zxid).is_some() {}
        self.received.pop_front_if(|record| record.header.zxid == zxid)
    }

    /// Whether no request waits for the leader or for the tree.
    pub(super) fn is_idle(&self) -> bool {
        self.waiting.is_empty()
            && self.due.is_empty()
            && self.syncs.is_empty()
            && self.revalidating.is_empty()
    }

    /// Queues a local request behind the session's forwarded ones.
    fn push(&mut self, session: SessionId, pending: Pending) {
        match self.waiting.get_mut(&session) {
            Some(queue) => queue.push_back(Waiting::Here(pending)),
            None => self.due.push_back(pending),
        }
    }

    /// The request that the transaction answers. Those before it are lost: the leader has dropped
    /// them, and `lost` gets them.
    fn answered(&mut self, record: &TxnRecord, lost: &mut Vec<Origin>) -> Option<Origin> {
        let queue = self.waiting.get_mut(&record.header.client_id)?;
        let is_it = |waiting: &Waiting| match waiting {
            Waiting::Leader(asked) => asked.is_answered_by(record),
            Waiting::Upgrade => matches!(record.txn, Txn::CreateSession { .. }),
            Waiting::Here(_) => false,
        };
        let at = queue.iter().position(is_it)?;
        for waiting in queue.drain(..at) {
            match waiting {
                Waiting::Leader(asked) => lost.push(asked.origin),
                Waiting::Upgrade => {}
                Waiting::Here(pending) => self.due.push_back(pending),
            }
        }
        match queue.pop_front() {
            Some(Waiting::Leader(asked)) => Some(asked.origin),
            _ => None,
        }
    }

    /// What may be answered now that a request of the session was.
    fn release(&mut self, session: SessionId) {
        let Some(queue) = self.waiting.get_mut(&session) else { return };
        while let Some(Waiting::Here(_)) = queue.front() {
            if let Some(Waiting::Here(pending)) = queue.pop_front() {
                self.due.push_back(pending);
            }
        }
        if queue.is_empty() {
            self.waiting.remove(&session);
        }
    }
}

impl Asked {
    /// Whether a transaction is the result of the request.
    fn is_answered_by(&self, record: &TxnRecord) -> bool {
        let fits = match record.txn {
            Txn::CreateSession { .. } => self.origin.op == OpCode::CreateSession,
            // The closeSession of an expired session has the xid 0, too.
            Txn::CloseSession { .. } => self.origin.op == OpCode::CloseSession,
            _ => self.origin.op != OpCode::Sync,
        };
        fits && self.origin.xid == record.header.cxid && record.header.zxid > self.behind
    }
}

impl Peer {
    pub(super) fn learning(&mut self) -> Option<&mut Learning> {
        match self.ensemble.as_deref_mut() {
            Some(Ensemble { role: Role::Learning(learning), .. }) => Some(learning),
            _ => None,
        }
    }

    /// The sessions that reconnect here, and about which the leader has not answered yet.
    pub fn pending_revalidations(&self) -> usize {
        match self.ensemble.as_deref() {
            Some(Ensemble { role: Role::Learning(learning), .. }) => learning.revalidating.len(),
            _ => 0,
        }
    }

    /// Asks the leader to close a session. No client waits for the result.
    pub(crate) fn forward_close(&mut self, session: SessionId) {
        let request = ForwardedRequest::new(session, 0, OpCode::CloseSession.code(), &[], None);
        self.feed(member::Input::Learner(learner::Input::Forward(request)));
    }

    /// A client wants a session; the leader decides.
    pub(crate) fn learn_connect(&mut self, connect: &Connect, timeout_ms: i32) {
        let now_ms = self.now.monotonic_ms;
        let mut origin = Origin::of_connect(connect);
        if connect.session == SessionId(0) {
            origin.session = self.sessions.open(timeout_ms, connect.conn, now_ms);
            self.touch_here(origin.session);
            let body = timeout_ms.to_be_bytes();
            return self.forward_to_leader(origin, &body, None);
        }
        if !proto::session::password_matches(connect.session, connect.password.as_deref()) {
            return self.refuse_session(&origin);
        }
        self.request_revalidation(connect.session, timeout_ms, RevalidateOrigin::Client(origin));
    }

    pub(super) fn request_revalidation(
        &mut self,
        session: SessionId,
        timeout_ms: i32,
        origin: RevalidateOrigin,
    ) {
        let Some(learning) = self.learning() else { return };
        learning.revalidating.entry(session).or_default().push_back((origin, timeout_ms));
        self.feed(member::Input::Learner(learner::Input::Revalidate { session, timeout_ms }));
    }

    /// The leader's answer about a session that reconnects here or at an observer.
    pub(super) fn revalidated(&mut self, session: SessionId, valid: bool) {
        let Some(learning) = self.learning() else { return };
        let Some(asked) = learning.revalidating.get_mut(&session) else { return };
        let Some((origin, timeout_ms)) = asked.pop_front() else { return };
        if asked.is_empty() {
            learning.revalidating.remove(&session);
        }
        match origin {
            RevalidateOrigin::Client(origin) if valid => {
                self.revalidated_here(&origin, session, timeout_ms)
            }
            RevalidateOrigin::Client(origin) => self.refuse_session(&origin),
            RevalidateOrigin::Observer(observer) => {
                self.revalidated_for_observer(observer, session, timeout_ms, valid)
            }
        }
    }

    fn revalidated_here(&mut self, origin: &Origin, session: SessionId, timeout_ms: i32) {
        let now_ms = self.now.monotonic_ms;
        // It may be new to this server: its transaction is still in flight.
        if self.sessions.open_timeout_ms(session).is_none() {
            self.sessions.expect(session, timeout_ms, now_ms);
        }
        if let Some(Some(old)) = self.sessions.reopen(session, timeout_ms, origin.conn, now_ms) {
            self.close(old, CloseReason::Reconnected);
        }
        self.touch_here(session);
        self.session_reply(origin, true, timeout_ms);
    }

    /// A client's request: the leader gets writes and syncs, everything else waits for them.
    pub(crate) fn learn_request(&mut self, request: Forwarded, body: &[u8], tree: &DataTree) {
        let mut origin = Origin::of(&request);
        let here = if request.op.is_read() {
            Some(Pending::Read { origin, ids: request.ids.clone(), body: body.into() })
        } else {
            let refusal = self.refuse_here(&request, body, tree, &mut origin).err();
            refusal.map(|err| Pending::Refusal { origin, err })
        };
        match here {
            Some(pending) => self.answer_after_waiting(origin.session, pending),
            None => self.forward_to_leader(origin, body, Some(&request.ids)),
        }
    }

    /// Finds requests that are refused locally instead of being forwarded.
    fn refuse_here(
        &mut self,
        request: &Forwarded,
        body: &[u8],
        tree: &DataTree,
        origin: &mut Origin,
    ) -> Result<(), ErrorCode> {
        let mut reader = Reader::with_limits(body, self.settings.limits);
        // A Java leader would not answer what it cannot read.
        let decoded = Request::decode_in(self.settings.dialect, request.op, &mut reader);
        let decoded = decoded.map_err(|_| ErrorCode::MarshallingError)?;
        origin.plan = self.plans.add(&decoded);
        // The session's requests in flight may change its permissions.
        let waits = |learning: &mut Learning| learning.waiting.contains_key(&request.session);
        if self.settings.eager_acl_check && !self.learning().is_some_and(waits) {
            let budget_bytes = self.settings.limits.record_max_bytes();
            return eager_acl::check(&decoded, tree, &self.rules, &request.ids, budget_bytes);
        }
        Ok(())
    }

    fn forward_to_leader(&mut self, origin: Origin, body: &[u8], ids: Option<&Arc<[Id]>>) {
        let Some(behind) = self.ensemble.as_ref().map(|ensemble| ensemble.last()) else { return };
        let Some(learning) = self.learning() else { return };
        let queue = learning.waiting.entry(origin.session).or_default();
        let is_sync = origin.op == OpCode::Sync;
        let kept = if is_sync { body.into() } else { [].into() };
        queue.push_back(Waiting::Leader(Asked { origin, body: kept, behind }));
        if is_sync {
            learning.syncs.push_back(SyncOrigin::Client(origin.session));
        }
        let Origin { session, xid, op, .. } = origin;
        let wrapped = origin.plan.map(|_| crate::clickhouse::wrap(op, body));
        let (op, body) = wrapped.as_deref().map_or((op, body), |body| (OpCode::Multi, body));
        let request = ForwardedRequest::new(session, xid, op.code(), body, ids.cloned());
        self.feed(member::Input::Learner(learner::Input::Forward(request)));
    }

    /// An answer that keeps its place among the session's requests.
    pub(crate) fn answer_after_waiting(&mut self, session: SessionId, answer: Pending) {
        if let Some(learning) = self.learning() {
            learning.push(session, answer);
        }
    }

    /// Asks the leader to upgrade a local session.
    pub(crate) fn request_upgrade(&mut self, session: SessionId, timeout_ms: i32) {
        let Some(learning) = self.learning() else { return };
        learning.waiting.entry(session).or_default().push_back(Waiting::Upgrade);
        learning.touched.insert(session);
        let op = OpCode::CreateSession.code();
        let request = ForwardedRequest::new(session, 0, op, &timeout_ms.to_be_bytes(), None);
        self.feed(member::Input::Learner(learner::Input::Forward(request)));
    }

    /// The request that a transaction answers, if it came from here.
    pub(crate) fn answered_here(&mut self, record: &TxnRecord) -> Option<Origin> {
        self.ensemble.as_mut()?.changes.applied(record);
        let mut lost = Vec::new();
        let origin = self.learning()?.answered(record, &mut lost);
        for origin in lost {
            // The outcome of the request is unknown.
            let pending = Pending::Refusal { origin, err: ErrorCode::ConnectionLoss };
            self.learning()?.due.push_back(pending);
        }
        origin
    }

    /// The leader has done the oldest sync. It counts when everything before is applied here.
    pub(super) fn sync_answered(&mut self) {
        let Some(Ensemble { role: Role::Learning(learning), member, .. }) =
            self.ensemble.as_deref_mut()
        else {
            return;
        };
        match learning.syncs.pop_front() {
            Some(SyncOrigin::Client(session)) => {
                let upto = member.learner().map(|(learner, _)| learner.leader_committed());
                learning.synced.push_back((upto.unwrap_or(Zxid::ZERO), session));
            }
            // It has been sent everything that is committed.
            Some(SyncOrigin::Observer(observer)) => {
                self.feed(member::Input::Leader(leader::Input::SyncDone(observer)));
            }
            None => {}
        }
    }

    /// Whether something waits only for the tree.
    pub(crate) fn has_due(&self, applied: Zxid) -> bool {
        match self.ensemble.as_deref() {
            Some(Ensemble { role: Role::Learning(learning), .. }) => {
                !learning.due.is_empty()
                    || learning.synced.front().is_some_and(|(upto, _)| *upto <= applied)
            }
            _ => false,
        }
    }

    /// Answers what waited for the transactions applied so far.
    pub(crate) fn answer_due(&mut self, tree: &DataTree, watches: &mut Watches) {
        self.release_synced(tree.last_processed());
        while let Some(pending) = self.learning().and_then(|learning| learning.due.pop_front()) {
            self.answer_in_turn(pending, tree, watches);
        }
    }

    /// Requests queued behind an answered request see exactly the state that it produced.
    pub(crate) fn answer_queued(
        &mut self,
        session: SessionId,
        tree: &DataTree,
        watches: &mut Watches,
    ) {
        if let Some(learning) = self.learning() {
            learning.release(session);
            self.answer_due(tree, watches);
        }
    }

    fn release_synced(&mut self, applied: Zxid) {
        let Some(learning) = self.learning() else { return };
        while let Some((_, session)) = learning.synced.pop_front_if(|(upto, _)| *upto <= applied) {
            let Some(queue) = learning.waiting.get_mut(&session) else { continue };
            let is_sync = |waiting: &Waiting| match waiting {
                Waiting::Leader(asked) => asked.origin.op == OpCode::Sync,
                Waiting::Upgrade | Waiting::Here(_) => false,
            };
            let Some(at) = queue.iter().position(is_sync) else { continue };
            if let Some(Waiting::Leader(Asked { origin, body, .. })) = queue.remove(at) {
                let reply = Pending::Read { origin, ids: [].into(), body };
                // Behind a write whose transaction is still to be applied it keeps its place.
                queue.insert(at, Waiting::Here(reply));
            }
            learning.release(session);
        }
    }

    /// Answers the leader's PING with the touched sessions.
    pub(super) fn pinged(&mut self, zxid: Zxid) {
        // The leader would disconnect on a larger packet.
        let count_max = self.settings.limits.record_max_bytes() / Touched::LEN;
        let Some(learning) = self.learning() else { return };
        let sessions = learning.touched.take(count_max);
        let touched: Vec<Touched> = sessions
            .into_iter()
            .filter_map(|session| {
                let timeout_ms = self.sessions.open_timeout_ms(session)?;
                Some(Touched { session, timeout_ms })
            })
            .collect();
        let touched = Payload::from(encode_touched(&touched));
        self.feed(member::Input::Learner(learner::Input::Pong { zxid, touched }));
    }

    /// Connections that sent something.
    pub(crate) fn active(&mut self, conns: &[crate::ConnId]) {
        for conn in conns {
            if let Some(session) = self.sessions.of(*conn) {
                self.touch_here(session);
            }
        }
    }

    pub(super) fn touch_here(&mut self, session: SessionId) {
        if let Some(learning) = self.learning() {
            learning.touched.insert(session);
        }
    }

    /// When [`Peer::poll_active_conns`] is due.
    pub(crate) fn next_report_ms(&self) -> Option<i64> {
        match self.ensemble.as_deref() {
            Some(Ensemble { role: Role::Learning(learning), .. }) if learning.is_serving => {
                Some(learning.next_report_ms)
            }
            _ => None,
        }
    }

    /// Twice in each interval of PINGs, so that the leader's knowledge is fresh.
    pub(crate) fn poll_active_conns(&mut self) {
        let now_ms = self.now.monotonic_ms;
        if self.next_report_ms().is_none_or(|due_ms| now_ms < due_ms) {
            return;
        }
        let interval_ms = (self.settings.tick_ms / 4).max(1);
        if let Some(learning) = self.learning() {
            learning.next_report_ms = now_ms + interval_ms;
        }
        for batch in &mut self.to_io {
            batch.items.push(IoItem::ReportActive);
        }
    }
}
