//! Wires up the life of a session: its handshake, its reconnects, its activity and its end.
//!
//! Invariant: a connected session expires only after its I/O thread was asked for its last
//! activity. A leader that was paused asks its followers first (`sessions/expiry_grace.rs`).

use proto::jute::Put;
use proto::{ConnectResponse, OpCode, Request, SessionId, Txn, TxnRecord, Zxid, planted, session};
use rbac::Document;
use tree::DataTree;
use zab::leader::LearnerId;
use zab::member::Member;
use zab::wire::{ForwardedRequest, Payload, Touched, decode_touched, encode_touched};
use zab::{leader, learner, member};

use super::{Authority, Peer};
use crate::ensemble::leading::EarlyRequest;
use crate::ensemble::learning::{Learning, SyncOrigin};
use crate::ensemble::session_moves::{is_move, move_record};
use crate::ensemble::session_queues::Waiting;
use crate::sessions::reconnects::{Destination, Reconnect};
use crate::sessions::table::Due;
use crate::write::pending::Origin;
use crate::write::submission::{Prepared, Submission};
use crate::{CloseReason, ConnId, Connect, LocalSessions, NotKept, Notice};

impl Peer {
    // Handshakes.

    pub(super) fn connect(&mut self, connect: Connect, tree: &DataTree) {
        assert!(self.paused_epoch().is_none(), "handshakes are held between two roles");
        let authority = self.authority();
        let is_served = match authority {
            Authority::Nobody => false,
            Authority::ReadOnly => connect.accepts_read_only,
            _ => true,
        };
        if !is_served {
            return self.outbox.close(connect.conn, CloseReason::NotServing);
        }
        let seen = connect.last_zxid_seen;
        if seen > tree.last_processed() && !self.is_past(seen) {
            return self.outbox.close(connect.conn, CloseReason::ClientAhead);
        }
        let timeout_ms = self.settings.negotiate_timeout(connect.timeout_ms);
        if connect.session == SessionId(0) {
            self.open_session(&connect, timeout_ms, tree);
        } else {
            self.reconnect(connect, timeout_ms, tree);
        }
    }

    fn open_session(&mut self, connect: &Connect, timeout_ms: i32, tree: &DataTree) {
        if !self.memory.admits_session(tree, self.memory()) {
            return self.outbox.close(connect.conn, CloseReason::OutOfMemory);
        }
        let now_ms = self.now.monotonic_ms;
        let mut origin = Origin::of_connect(connect);
        if self.opens_local_sessions() {
            origin.session = self.sessions.open_local(timeout_ms, connect.conn, now_ms);
            self.accept_session(&origin, timeout_ms);
        } else {
            origin.session = self.sessions.open(timeout_ms, connect.conn, now_ms);
            self.create_session(origin, timeout_ms, tree);
        }
    }

    fn reconnect(&mut self, connect: Connect, timeout_ms: i32, tree: &DataTree) {
        let authority = self.authority();
        let now_ms = self.now.monotonic_ms;
        let origin = Origin::of_connect(&connect);
        if authority == Authority::Another && self.may_lack_session_key(connect.session) {
            return self.outbox.close(connect.conn, CloseReason::NotServing);
        }
        let password = self.session_password(connect.session);
        if !session::is_same_password(&password, connect.password.as_deref()) {
            return self.refuse_session(&origin);
        }
        // Not a refusal: that would tell the client that its session has expired.
        if let Some(ensemble) = &self.ensemble
            && !ensemble.reconnects.has_room_for(connect.session)
        {
            return self.outbox.close(connect.conn, CloseReason::TooManyReconnects);
        }
        if authority == Authority::Another && !self.sessions.is_local(connect.session) {
            let to = Destination::Client(connect);
            return self.request_revalidation(origin.session, Reconnect { to, timeout_ms });
        }
        match self.sessions.reopen(connect.session, timeout_ms, connect.conn, now_ms) {
            Some(Some(old)) => self.outbox.close(old, CloseReason::Reconnected),
            Some(None) => {}
            // Without a leader it is unknown whether the session has expired, and its client may
            // read. A possibly local session is lost, though: its client needs a new one.
            None if authority == Authority::ReadOnly
                && self.settings.local_sessions == LocalSessions::Off =>
            {
                self.sessions.adopt(connect.session, timeout_ms, connect.conn, now_ms);
            }
            None => return self.refuse_session(&origin),
        }
        if authority == Authority::Leader {
            self.log_move(connect.session, tree);
        }
        self.accept_reconnect(&origin, timeout_ms);
    }

    /// Makes the transaction for a global session that has its id.
    pub(super) fn create_session(&mut self, origin: Origin, timeout_ms: i32, tree: &DataTree) {
        if self.authority() == Authority::Another {
            self.expect_learning().touch(origin.session);
            return self.forward_to_leader(origin, &timeout_ms.to_be_bytes(), None);
        }
        let what = Prepared::Txn(Txn::CreateSession { timeout_ms });
        let request = origin.for_leader(&timeout_ms.to_be_bytes(), None);
        self.propose(tree, Submission::of(&origin, Some(request), &[], what));
    }

    /// Whether `zxid` is from an earlier epoch, whose commits are all here. A read-only server may
    /// have shown the client a later zxid, and the client would be refused until the next
    /// transaction.
    fn is_past(&self, zxid: Zxid) -> bool {
        self.current_epoch().is_some_and(|epoch| zxid < epoch.start())
    }

    fn opens_local_sessions(&self) -> bool {
        match self.authority() {
            Authority::ReadOnly => true,
            Authority::Leader | Authority::Another => {
                self.settings.local_sessions != LocalSessions::Off
            }
            Authority::Alone | Authority::Nobody => false,
        }
    }

    pub(super) fn accept_session(&mut self, origin: &Origin, timeout_ms: i32) {
        let response = ConnectResponse {
            timeout_ms,
            session_id: origin.session,
            password: self.session_password(origin.session),
            read_only: self.read_only_flag(origin),
        };
        self.outbox.answer_handshake(origin, &response, Some(origin.session));
    }

    /// As in Java, a session's requests to one server keep their order across a reconnect.
    fn accept_reconnect(&mut self, origin: &Origin, timeout_ms: i32) {
        let session = origin.session;
        if self.pipeline.owes_reply_to(session)
            || self.ensemble.as_ref().is_some_and(|ensemble| ensemble.queues.waits(session))
        {
            self.outbox.follow_earlier_requests(origin.conn);
        }
        self.accept_session(origin, timeout_ms);
    }

    pub(super) fn refuse_session(&mut self, origin: &Origin) {
        self.notices.push(Notice::SessionRefused { conn: origin.conn, session: origin.session });
        let response = ConnectResponse::refused(self.read_only_flag(origin));
        self.outbox.answer_handshake(origin, &response, None);
    }

    /// The read-only octet of a response, which only a client that has sent one gets.
    fn read_only_flag(&self, origin: &Origin) -> Option<bool> {
        origin.with_read_only.then_some(self.authority() == Authority::ReadOnly)
    }

    /// The password of a session. If its key has been deleted, the password derived from the id
    /// stands in.
    fn session_password(&self, id: SessionId) -> [u8; 16] {
        self.rules.access.session_password(id).unwrap_or_else(|| session::password(id))
    }

    /// Whether this server is behind the session's creation, and perhaps behind that of its key.
    fn may_lack_session_key(&self, id: SessionId) -> bool {
        self.rules.access.session_password(id).is_none()
            && !self.sessions.contains(id)
            && *self.rules.access.table().document() != Document::default()
    }

    // Reconnects on a leader. `ensemble/session_moves.rs` says why they are logged.

    /// Revalidates a session that reconnects at a learner.
    pub(super) fn revalidate(
        &mut self,
        learner: LearnerId,
        session: SessionId,
        timeout_ms: i32,
        tree: &DataTree,
    ) {
        let leading = self.expect_leading();
        if !leading.is_serving() {
            let request = EarlyRequest::Revalidate { session, timeout_ms };
            return leading.hold_until_serving(learner, request);
        }
        let now_ms = self.now.monotonic_ms;
        // A local session cannot move.
        let moved = if self.sessions.is_local(session) {
            None
        } else {
            self.sessions.reopen_at(session, timeout_ms, learner, now_ms)
        };
        if let Some(Some(old)) = moved {
            self.close_moved(session, old);
        }
        let valid = moved.is_some();
        let record = if valid { self.log_move(session, tree) } else { None };
        let input = leader::Input::Revalidated { learner, session, valid, record };
        self.feed(member::Input::Leader(input));
    }

    /// Proposes the record of a reconnect, if this leader logs it, and returns its zxid.
    fn log_move(&mut self, session: SessionId, tree: &DataTree) -> Option<Zxid> {
        if !self.ensemble().kept.is_enabled() || self.sessions.is_local(session) {
            return None;
        }
        // A leader without a next zxid has stepped down, and its answer reaches no learner.
        let zxid = self.member()?.leader()?.next_zxid()?;
        self.propose(tree, move_record(session));
        self.sessions.set_connected_at(session, zxid);
        Some(zxid)
    }

    /// Acts on a transaction that shows a reconnect, before it is applied.
    pub(super) fn note_session_move(&mut self, record: &TxnRecord) {
        let session = record.header.client_id;
        let zxid = record.header.zxid;
        let connected_at = if is_move(record) { self.sessions.connected_at(session) } else { None };
        let is_later_move = connected_at.is_some_and(|connected_at| connected_at < zxid);
        if let Some(epoch) = self.paused_epoch() {
            planted!(MoveIgnored => return);
            // This server has forwarded nothing since, so another one has the session.
            let is_elsewhere =
                zxid.epoch() > epoch.0 && !matches!(record.txn, Txn::CloseSession { .. });
            if is_elsewhere || is_later_move {
                self.close_kept_session(session, NotKept::SessionMoved);
            }
        } else if is_later_move
            && self.upstream().logs_session_moves
            && let Some(conn) = self.sessions.detach(session)
        {
            if self.ensemble().reconnects.count_here(session) > 0 {
                self.outbox.close(conn, CloseReason::Reconnected)
            } else {
                self.close_moved(session, conn)
            }
        }
    }

    /// Closes the connection that a session has left for another server.
    fn close_moved(&mut self, session: SessionId, conn: ConnId) {
        if let Some(earlier) = self.sessions.replace_left(session, Some(conn)) {
            self.outbox.close(earlier, CloseReason::Reconnected);
        }
        self.outbox.close(conn, CloseReason::Moved);
    }

    // Reconnects on a learner.

    /// Asks the leader whether a session may reconnect here, or at an observer of this server.
    pub(super) fn request_revalidation(&mut self, session: SessionId, reconnect: Reconnect) {
        let timeout_ms = reconnect.timeout_ms;
        self.ensemble_mut().reconnects.push(session, reconnect);
        self.feed(member::Input::Learner(learner::Input::Revalidate { session, timeout_ms }));
    }

    /// Handles the leader's answer about a session that reconnects here or at an observer.
    pub(super) fn revalidated(&mut self, session: SessionId, valid: bool, record: Option<Zxid>) {
        // A faulty leader may answer what was not asked.
        let Some(Reconnect { to, timeout_ms }) = self.ensemble_mut().reconnects.pop(session) else {
            return;
        };
        match to {
            Destination::Client(connect) if valid => {
                self.revalidated_here(&Origin::of_connect(&connect), timeout_ms, record)
            }
            Destination::Client(connect) => self.refuse_session(&Origin::of_connect(&connect)),
            Destination::Learner(observer) => {
                self.revalidated_for_observer(observer, session, timeout_ms, valid, record)
            }
        }
    }

    fn revalidated_here(&mut self, origin: &Origin, timeout_ms: i32, record: Option<Zxid>) {
        let session = origin.session;
        let now_ms = self.now.monotonic_ms;
        // The session may be new to this server: its transaction is still in flight.
        if self.sessions.open_timeout_ms(session).is_none() {
            self.sessions.expect(session, timeout_ms, now_ms);
        }
        if let Some(Some(old)) = self.sessions.reopen(session, timeout_ms, origin.conn, now_ms) {
            self.outbox.close(old, CloseReason::Reconnected);
        }
        // A leader of 0.3.0 names no record, and answers when it has committed it.
        self.sessions.set_connected_at(session, record.unwrap_or(self.committed_upto()));
        self.expect_learning().touch(session);
        self.accept_reconnect(origin, timeout_ms);
        if !self.upstream().logs_session_moves {
            self.sync_after_reconnect(session);
        }
    }

    /// Handles the leader's answer about a session that reconnects at an observer.
    fn revalidated_for_observer(
        &mut self,
        observer: LearnerId,
        session: SessionId,
        timeout_ms: i32,
        valid: bool,
        record: Option<Zxid>,
    ) {
        if valid {
            let now_ms = self.now.monotonic_ms;
            let moved = self.sessions.reopen_at(session, timeout_ms, observer, now_ms);
            if let Some(Some(old)) = moved {
                self.close_moved(session, old);
            }
            self.expect_learning().touch(session);
        }
        let input = leader::Input::Revalidated { learner: observer, session, valid, record };
        self.feed(member::Input::Leader(input));
    }

    /// A leader that does not log reconnects accepts one before it has sent the writes of the
    /// session's earlier connection. The answer to a sync marks their end.
    fn sync_after_reconnect(&mut self, session: SessionId) {
        self.expect_learning().sync_forwarded(SyncOrigin::Client(session));
        self.ensemble_mut().queues.push_forwarded(session, Waiting::ReconnectSync);
        let mut body = Vec::new();
        body.put_string(Some("/"));
        let request =
            ForwardedRequest::new(session, 0, OpCode::Sync.code(), &body, Some([].into()));
        self.forward(request);
    }

    // Activity and expiry.

    pub(super) fn closed(&mut self, conn: ConnId, last_seen_ms: i64) {
        if let Some(session) = self.sessions.of(conn) {
            self.sessions.disconnect(session, conn, last_seen_ms);
        }
    }

    pub(super) fn activity(&mut self, conn: ConnId, last_seen_ms: i64, tree: &DataTree) {
        let Some(session) = self.sessions.of(conn) else { return };
        if self.sessions.is_overdue(session, last_seen_ms, self.now.monotonic_ms) {
            self.expire(session, tree);
        }
    }

    /// Notes the sessions of connections that have sent something, for the leader.
    pub(super) fn active(&mut self, conns: &[ConnId]) {
        // The role that has asked may have ended since.
        if self.learning().is_none() {
            return;
        }
        for conn in conns {
            if let Some(session) = self.sessions.of(*conn) {
                self.expect_learning().touch(session);
            }
        }
    }

    /// Touches the sessions that were active at a learner.
    pub(super) fn touched(&mut self, sessions: &[u8]) {
        for touched in decode_touched(sessions).unwrap_or_default() {
            self.sessions.touch(touched.session, self.now.monotonic_ms);
        }
    }

    /// Touches the sessions that were active at an observer.
    /// They are reported to the leader together with this server's own.
    pub(super) fn touched_at_observer(&mut self, sessions: &[u8]) {
        for touched in decode_touched(sessions).unwrap_or_default() {
            self.expect_learning().touch(touched.session);
        }
    }

    /// Answers the leader's PING with the touched sessions.
    pub(super) fn pinged(&mut self, zxid: Zxid) {
        // The leader would disconnect on a larger packet.
        let count_max = self.settings.limits.record_max_bytes() / Touched::LEN;
        let sessions = self.expect_learning().take_touched(count_max);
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

    /// Only a leader or a standalone server expires global sessions and deletes containers.
    pub(super) fn run_timers(&mut self, tree: &DataTree) {
        if self.member().is_some_and(Member::is_transferring) {
            self.expiry_grace.extend(self.now.monotonic_ms, self.settings.tick_ms);
        }
        let may_expire = self.now.monotonic_ms >= self.expiry_grace.until_ms();
        match self.authority() {
            Authority::Leader if !may_expire => {}
            Authority::Alone | Authority::Leader => self.expire_sessions(false, tree),
            Authority::Another => {
                if may_expire && self.settings.local_sessions != LocalSessions::Off {
                    self.expire_sessions(true, tree);
                }
                let now_ms = self.now.monotonic_ms;
                let tick_ms = self.settings.tick_ms;
                if self.expect_learning().poll_report(now_ms, tick_ms) {
                    self.outbox.ask_for_active_conns();
                }
                return;
            }
            Authority::ReadOnly | Authority::Nobody => return self.try_read_only(),
        }
        while let Some(path) = self.containers.poll(&self.settings, self.now, tree) {
            self.notices.push(Notice::ContainerSwept { path: path.clone() });
            self.propose(
                tree,
                Submission::by_server(SessionId(0), Prepared::DeleteContainer(path)),
            );
        }
    }

    /// When [`Peer::run_timers`] has something to do.
    pub(super) fn next_timer_ms(&self) -> Option<i64> {
        let expiry = self.sessions.next_expiry_ms().map(|ms| ms.max(self.expiry_grace.until_ms()));
        match self.authority() {
            Authority::Alone | Authority::Leader => {
                let containers = self.containers.next_ms();
                Some(expiry.map_or(containers, |expiry| expiry.min(containers)))
            }
            Authority::Another => {
                let has_local = self.settings.local_sessions != LocalSessions::Off;
                let expiry = expiry.filter(|_| has_local);
                [self.learning().map(Learning::next_report_ms), expiry].into_iter().flatten().min()
            }
            Authority::ReadOnly | Authority::Nobody => self.next_read_only_ms(),
        }
    }

    fn expire_sessions(&mut self, only_local: bool, tree: &DataTree) {
        while let Some(due) = self.sessions.poll_due(self.now.monotonic_ms, only_local) {
            match due {
                Due::Ask(conn) => self.outbox.ask_for_activity(conn),
                Due::Expire(session) => self.expire(session, tree),
            }
        }
    }

    fn expire(&mut self, session: SessionId, tree: &DataTree) {
        if let Some(timeout_ms) = self.sessions.open_timeout_ms(session) {
            self.notices.push(Notice::SessionExpired { session, timeout_ms });
            self.end_session(session, tree);
        }
    }

    /// Ends a session for an operator. To its client this looks like an expiry.
    pub(super) fn close_session(&mut self, session: SessionId, tree: &DataTree) {
        if self.sessions.open_timeout_ms(session).is_none() {
            return;
        }
        match self.authority() {
            Authority::Another if !self.sessions.is_local(session) => self.forward_close(session),
            Authority::Alone | Authority::Leader | Authority::Another => {
                self.end_session(session, tree)
            }
            Authority::ReadOnly | Authority::Nobody => {}
        }
    }

    fn end_session(&mut self, session: SessionId, tree: &DataTree) {
        if self.sessions.is_local(session) {
            if let Some(conn) = self.sessions.remove(session) {
                self.outbox.close(conn, CloseReason::Expired);
            }
            return;
        }
        self.propose(
            tree,
            Submission::by_server(session, Prepared::Request(Request::CloseSession)),
        );
        self.sessions.set_closing(session);
    }

    /// Asks the leader to close a session. No client waits for the result.
    fn forward_close(&mut self, session: SessionId) {
        let request = ForwardedRequest::new(session, 0, OpCode::CloseSession.code(), &[], None);
        self.forward(request);
    }
}
