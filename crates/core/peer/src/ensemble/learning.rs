//! Request handling on a follower or observer: reads are local, writes are forwarded.

use std::collections::VecDeque;
use std::sync::Arc;

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use proto::jute::{Put, Reader};
use proto::{ErrorCode, Id, OpCode, Request, SessionId, TxnRecord, Zxid, planted};
use tree::{DataTree, Watches};
use zab::leader::{self, LearnerId};
use zab::wire::{ForwardedRequest, Payload, Touched, encode_touched};
use zab::{learner, member};

use super::session_queues::{Asked, SessionQueues, Waiting};
use super::touched_sessions::TouchedSessions;
use super::{Ensemble, Role};
use crate::io::IoItem;
use crate::peer::apply::is_refused_as_moved;
use crate::write::eager_acl;
use crate::write::pending::{Origin, Pending};
use crate::{CloseReason, Connect, Forwarded, Peer};

/// A learner's state for its clients.
#[derive(Debug)]
pub(crate) struct Learning {
    /// Everything that was committed before UPTODATE is committed here.
    pub(super) may_serve: bool,
    pub(super) is_serving: bool,
    /// Transactions that were read and are not yet given to the disk.
    pub(super) received: VecDeque<TxnRecord>,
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
    Client(Connect),
    Observer(LearnerId),
}

impl Learning {
    pub(super) fn new(now_ms: i64) -> Self {
        Learning {
            may_serve: false,
            is_serving: false,
            received: VecDeque::new(),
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

    /// Whether no sync or reconnect waits for the leader.
    pub(super) fn is_idle(&self) -> bool {
        self.syncs.is_empty() && self.revalidating.is_empty()
    }

    /// How many reconnects of a session to this server are unanswered.
    pub(super) fn reconnects(&self, session: SessionId) -> usize {
        let is_here = |it: &&(_, i32)| matches!(it.0, RevalidateOrigin::Client(_));
        self.revalidating.get(&session).map_or(0, |asked| asked.iter().filter(is_here).count())
    }

    /// Whether the session is reconnecting at this server or at another of its observers.
    pub(super) fn is_leaving(&self, session: SessionId, observer: LearnerId) -> bool {
        let mut asked = self.revalidating.get(&session).into_iter().flatten();
        asked
            .any(|(origin, _)| !matches!(origin, RevalidateOrigin::Observer(at) if *at == observer))
    }

    /// Takes the reconnects of this server's clients that the leader has not answered.
    pub(super) fn take_reconnects(&mut self) -> Vec<Connect> {
        let mut sessions: Vec<_> = self.revalidating.drain().collect();
        sessions.sort_unstable_by_key(|(session, _)| *session);
        let connect = |(origin, _)| match origin {
            RevalidateOrigin::Client(connect) => Some(connect),
            RevalidateOrigin::Observer(_) => None,
        };
        sessions.into_iter().flat_map(|(_, asked)| asked).filter_map(connect).collect()
    }
}

impl Peer {
    pub(super) fn learning(&mut self) -> Option<&mut Learning> {
        match self.ensemble.as_deref_mut() {
            Some(Ensemble { role: Role::Learning(learning), .. }) => Some(learning),
            _ => None,
        }
    }

    /// Whether this server follows a leader, and has received all that was committed when it joined.
    pub(crate) fn is_synchronized_learner(&mut self) -> bool {
        self.learning().is_some_and(|learning| learning.may_serve)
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

    fn queues(&mut self) -> Option<&mut SessionQueues> {
        self.ensemble.as_mut().map(|ensemble| &mut ensemble.queues)
    }

    /// Asks the leader to create a session.
    pub(crate) fn forward_create_session(&mut self, origin: Origin, timeout_ms: i32) {
        self.touch_here(origin.session);
        self.forward_to_leader(origin, &timeout_ms.to_be_bytes(), None);
    }

    /// Asks the leader whether a session may reconnect here.
    pub(crate) fn forward_reconnect(&mut self, connect: &Connect, timeout_ms: i32) {
        let origin = RevalidateOrigin::Client(connect.clone());
        self.request_revalidation(connect.session, timeout_ms, origin);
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
            RevalidateOrigin::Client(connect) if valid => {
                self.revalidated_here(&Origin::of_connect(&connect), session, timeout_ms)
            }
            RevalidateOrigin::Client(connect) => self.refuse_session(&Origin::of_connect(&connect)),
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
        self.sessions.set_connected_at(session, self.last_proposed());
        self.touch_here(session);
        self.session_reply(origin, true, timeout_ms);
        if !self.leader_logs_moves() {
            self.sync_after_reconnect(session);
        }
    }

    /// A leader that does not log reconnects accepts one before it has sent the writes of the
    /// session's earlier connection. The answer to a sync marks their end.
    fn sync_after_reconnect(&mut self, session: SessionId) {
        let Some(Ensemble { role: Role::Learning(learning), queues, .. }) =
            self.ensemble.as_deref_mut()
        else {
            return;
        };
        learning.syncs.push_back(SyncOrigin::Client(session));
        queues.push_forwarded(session, Waiting::ReconnectSync);
        let mut body = Vec::new();
        body.put_string(Some("/"));
        let request =
            ForwardedRequest::new(session, 0, OpCode::Sync.code(), &body, Some([].into()));
        self.feed(member::Input::Learner(learner::Input::Forward(request)));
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
        // That leader would store it unchecked.
        if crate::write::access_node::is_written_by(&decoded) && !self.leader_has_access_control() {
            return Err(ErrorCode::Unimplemented);
        }
        // The session's requests in flight may change its permissions.
        let waits = |queues: &mut SessionQueues| queues.waits(request.session);
        if self.settings.eager_acl_check && !self.queues().is_some_and(waits) {
            let budget_bytes = self.settings.limits.record_max_bytes();
            return eager_acl::check(&decoded, tree, &self.rules, &request.ids, budget_bytes);
        }
        Ok(())
    }

    fn forward_to_leader(&mut self, origin: Origin, body: &[u8], ids: Option<&Arc<[Id]>>) {
        let Some(ensemble) = self.ensemble.as_deref_mut() else { return };
        let behind = ensemble.last();
        let Role::Learning(learning) = &mut ensemble.role else { return };
        let Origin { session, xid, op, .. } = origin;
        if op == OpCode::Sync {
            learning.syncs.push_back(SyncOrigin::Client(session));
        }
        let wrapped = origin.plan.map(|_| crate::clickhouse::wrap(op, body));
        let (op, body) = wrapped.as_deref().map_or((op, body), |body| (OpCode::Multi, body));
        let request = ForwardedRequest::new(session, xid, op.code(), body, ids.cloned());
        let asked = Asked { origin, request: request.clone(), behind };
        ensemble.queues.push_forwarded(session, Waiting::Leader(asked));
        self.feed(member::Input::Learner(learner::Input::Forward(request)));
    }

    /// An answer that keeps its place among the session's requests.
    pub(crate) fn answer_after_waiting(&mut self, session: SessionId, answer: Pending) {
        if let Some(queues) = self.queues() {
            queues.push_local(session, answer);
        }
    }

    /// Asks the leader to upgrade a local session.
    pub(crate) fn request_upgrade(&mut self, session: SessionId, timeout_ms: i32) {
        let Some(queues) = self.queues() else { return };
        queues.push_forwarded(session, Waiting::Upgrade);
        self.touch_here(session);
        let op = OpCode::CreateSession.code();
        let request = ForwardedRequest::new(session, 0, op, &timeout_ms.to_be_bytes(), None);
        self.feed(member::Input::Learner(learner::Input::Forward(request)));
    }

    /// The request that a transaction answers, if it was forwarded from here. Earlier requests of its
    /// session are answered now.
    pub(crate) fn answered_here(
        &mut self,
        record: &TxnRecord,
        tree: &DataTree,
        watches: &mut Watches,
    ) -> Option<Origin> {
        self.ensemble.as_mut()?.changes.applied(record);
        self.note_session_move(record, tree);
        planted!(ForwardedTwice => if self.paused_epoch().is_some() {
            return None;
        });
        let is_paused = self.paused_epoch().is_some();
        let origin = self.queues()?.answered(record, is_paused);
        if let Some(origin) = origin.filter(|_| is_refused_as_moved(&record.txn)) {
            // The request gets no reply, so no later one may be answered or submitted again.
            self.closed(origin.conn, self.now.monotonic_ms);
            self.close(origin.conn, CloseReason::Reconnected);
        }
        self.answer_released(tree, watches);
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
        self.ensemble.as_deref().is_some_and(|Ensemble { role, queues, .. }| {
            let is_synced = |it: &Learning| it.synced.front().is_some_and(|(at, _)| *at <= applied);
            !queues.due.is_empty() || matches!(role, Role::Learning(it) if is_synced(it))
        })
    }

    /// Answers what waited for the transactions applied so far.
    pub(crate) fn answer_due(&mut self, tree: &DataTree, watches: &mut Watches) {
        if let Some(Ensemble { role: Role::Learning(learning), queues, .. }) =
            self.ensemble.as_deref_mut()
        {
            let is_applied = |(upto, _): &mut (Zxid, SessionId)| *upto <= tree.last_processed();
            while let Some((_, session)) = learning.synced.pop_front_if(is_applied) {
                queues.synced(session);
            }
        }
        self.answer_released(tree, watches);
    }

    fn answer_released(&mut self, tree: &DataTree, watches: &mut Watches) {
        while let Some(pending) = self.queues().and_then(|queues| queues.due.pop_front()) {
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
        if let Some(queues) = self.queues() {
            queues.release(session);
            self.answer_due(tree, watches);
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
