//! Client connections: session handshake, request dispatch and session expiry.

use std::sync::Arc;

use proto::jute::Reader;
use proto::{ErrorCode, Id, OpCode, Request, RequestError, SessionId, Txn, Zxid};
use tree::DataTree;
use zab::Epoch;
use zab::member::Member;

use crate::ensemble::{Destination, Role, SessionMove};
use crate::io::IoItem;
use crate::sessions::table::{Due, Owner};
use crate::write::eager_acl;
use crate::write::pending::{Origin, Pending};
use crate::write::propose::{Prepared, Submission};
use crate::{CloseReason, ConnId, Connect, Forwarded, LocalSessions, Notice, Peer, Settings};

/// The server that orders client requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Authority {
    /// This server, alone.
    Alone,
    /// This server, with its followers.
    Leader,
    /// The leader that this server follows.
    Another,
    /// None: the server is read-only.
    ReadOnly,
    Nobody,
}

impl Peer {
    pub(crate) fn authority(&self) -> Authority {
        let Some(ensemble) = &self.ensemble else { return Authority::Alone };
        match &ensemble.role {
            Role::Idle if ensemble.is_read_only() => Authority::ReadOnly,
            _ if !ensemble.is_serving() => Authority::Nobody,
            Role::Idle => Authority::Nobody,
            Role::Leading(_) => Authority::Leader,
            Role::Learning(_) => Authority::Another,
        }
    }

    pub(crate) fn connect(&mut self, connect: &Connect, tree: &DataTree) {
        let authority = self.authority();
        let is_served = match authority {
            Authority::Nobody => false,
            Authority::ReadOnly => connect.accepts_read_only,
            _ => true,
        };
        if !is_served {
            return self.close(connect.conn, CloseReason::NotServing);
        }
        let seen = connect.last_zxid_seen;
        if seen > tree.last_processed() && !self.is_past(seen) {
            return self.close(connect.conn, CloseReason::ClientAhead);
        }
        let timeout_ms = self.negotiate_timeout(connect);
        let is_new = connect.session == SessionId(0);
        if is_new && !self.memory.admits_session(tree, self.memory()) {
            return self.close(connect.conn, CloseReason::OutOfMemory);
        }
        if is_new && self.opens_local_sessions(authority) {
            return self.open_local(connect, timeout_ms);
        }
        let now_ms = self.now.monotonic_ms;
        let mut origin = Origin::of_connect(connect);
        if is_new {
            origin.session = self.sessions.open(timeout_ms, connect.conn, now_ms);
            return self.create_session(origin, timeout_ms, tree);
        }
        if authority == Authority::Another && self.may_lack_session_key(connect.session) {
            return self.close(connect.conn, CloseReason::NotServing);
        }
        let password = self.session_password(connect.session);
        if !proto::session::is_same_password(&password, connect.password.as_deref()) {
            return self.refuse_session(&origin);
        }
        // Not a refusal: that would tell the client that its session has expired.
        if !self.admits_reconnect(connect.session) {
            return self.close(connect.conn, CloseReason::TooManyReconnects);
        }
        if authority == Authority::Another && !self.sessions.is_local(connect.session) {
            return self.forward_reconnect(connect, timeout_ms);
        }
        if authority == Authority::Leader && self.logs_move_of(connect.session) {
            let to = Destination::Client(origin);
            return self.move_session(connect.session, SessionMove { to, timeout_ms }, tree);
        }
        match self.sessions.reopen(connect.session, timeout_ms, connect.conn, now_ms) {
            Some(Some(old)) => self.close(old, CloseReason::Reconnected),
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
        self.session_reply(&origin, true, timeout_ms);
    }

    pub(crate) fn negotiate_timeout(&self, connect: &Connect) -> i32 {
        let Settings { session_timeout_min_ms, session_timeout_max_ms, .. } = self.settings;
        connect.timeout_ms.max(session_timeout_min_ms).min(session_timeout_max_ms)
    }

    /// Makes the transaction for a global session that has its id.
    pub(crate) fn create_session(&mut self, origin: Origin, timeout_ms: i32, tree: &DataTree) {
        if self.authority() == Authority::Another {
            return self.forward_create_session(origin, timeout_ms);
        }
        let what = Prepared::Txn(Txn::CreateSession { timeout_ms });
        self.propose(tree, Submission::of(&origin, &[], what));
    }

    /// The epoch that this server leads or follows.
    pub(crate) fn current_epoch(&self) -> Option<Epoch> {
        let member = self.member()?;
        let led = member.leader().and_then(|leader| leader.established());
        led.or(member.learner().map(|(learner, _)| learner.epoch()))
    }

    /// Whether `zxid` is from an earlier epoch, whose commits are all here. A read-only server may
    /// have shown the client a later zxid, and the client would be refused until the next
    /// transaction.
    fn is_past(&self, zxid: Zxid) -> bool {
        self.current_epoch().is_some_and(|epoch| zxid < epoch.start())
    }

    fn opens_local_sessions(&self, authority: Authority) -> bool {
        match authority {
            Authority::ReadOnly => true,
            Authority::Leader | Authority::Another => {
                self.settings.local_sessions != LocalSessions::Off
            }
            Authority::Alone | Authority::Nobody => false,
        }
    }

    fn open_local(&mut self, connect: &Connect, timeout_ms: i32) {
        let mut origin = Origin::of_connect(connect);
        let now_ms = self.now.monotonic_ms;
        origin.session = self.sessions.open_local(timeout_ms, connect.conn, now_ms);
        self.session_reply(&origin, true, timeout_ms);
    }

    pub(crate) fn refuse_session(&mut self, origin: &Origin) {
        let conn = origin.conn;
        let session = origin.session;
        self.notices.push(Notice::SessionRefused { conn, session });
        self.session_reply(origin, false, 0);
    }

    pub(crate) fn client_request(&mut self, request: Forwarded, body: &[u8], tree: &DataTree) {
        let authority = self.authority();
        match authority {
            // Its connection is being closed, and an earlier request of it may have been dropped.
            Authority::Leader | Authority::Another if self.sessions.of(request.conn).is_none() => {
                self.reply(&Origin::of(&request), true, |_| tree.last_processed());
            }
            Authority::Leader => self.lead_client(request, body, tree),
            _ if !self.passes_local_session_check(authority, &request, body, tree) => {}
            Authority::Alone => self.request(request, body, tree),
            Authority::Another => self.learn_request(request, body, tree),
            Authority::ReadOnly => self.read_only_request(request, body),
            // The connection is being closed with all others.
            Authority::Nobody => {}
        }
    }

    /// Reads are answered from the last state that is known to be committed, unless they have to be
    /// linearizable.
    fn read_only_request(&mut self, request: Forwarded, body: &[u8]) {
        let origin = Origin::of(&request);
        let is_linearizable = body == proto::read_barrier::BODY
            || self.settings.linearizable_reads.covers(request.op, body, self.settings.limits);
        self.answer_undecided(if request.op.is_read() && !is_linearizable {
            Pending::Read { origin, ids: request.ids, body: body.into() }
        } else {
            Pending::Refusal { origin, err: ErrorCode::NotReadOnly }
        });
    }

    /// Sends a reply that needs no commit. It does not queue behind transactions that wait for a
    /// leader.
    pub(crate) fn answer_undecided(&mut self, answer: Pending) {
        let is_txn = |pending: &Pending| matches!(pending, Pending::Txn { .. });
        let at = self.pending.iter().position(is_txn).unwrap_or(self.pending.len());
        self.pending.insert(at, answer);
    }

    /// A request that this server decides about.
    pub(crate) fn request(&mut self, request: Forwarded, body: &[u8], tree: &DataTree) {
        let mut origin = Origin::of(&request);
        if request.op.is_read() || request.op == OpCode::Sync {
            self.pending.push_back(match self.sessions.check(request.session, Owner::Here) {
                Ok(()) => Pending::Read { origin, ids: request.ids, body: body.into() },
                Err(err) => Pending::Refusal { origin, err },
            });
            return;
        }
        let mut reader = Reader::with_limits(body, self.settings.limits);
        let what = match Request::decode_in(self.settings.dialect, request.op, &mut reader) {
            Ok(decoded) => {
                if let Err(err) = self.check_acl_eagerly(&decoded, &request.ids, tree) {
                    return self.pending.push_back(Pending::Refusal { origin, err });
                }
                origin.plan = self.plans.add(&decoded);
                Prepared::Request(decoded)
            }
            // Java logs these under a zxid that is used already; they take none here. A multi
            // that cannot be decoded does take one, unless only an ACL is null.
            Err(error) if request.op != OpCode::Multi || matches!(error, RequestError::Null(_)) => {
                let err = ErrorCode::MarshallingError;
                self.pending.push_back(Pending::Refusal { origin, err });
                return;
            }
            Err(_) => Prepared::Refused(ErrorCode::MarshallingError),
        };
        let ids: Arc<[_]> = request.ids;
        self.propose(tree, Submission::of(&origin, &ids, what));
        if request.op == OpCode::CloseSession {
            self.sessions.set_closing(request.session);
        }
    }

    /// With `enableEagerACLCheck`, a leader refuses a write without a transaction. Writes in flight
    /// may change the permissions, so it does that only when there are none.
    fn check_acl_eagerly(
        &self,
        request: &Request<'_>,
        ids: &[Id],
        tree: &DataTree,
    ) -> Result<(), ErrorCode> {
        if !self.settings.eager_acl_check || self.ensemble.is_none() || !self.pending.is_empty() {
            return Ok(());
        }
        eager_acl::check(request, tree, &self.rules, ids, self.settings.limits.record_max_bytes())
    }

    pub(crate) fn closed(&mut self, conn: ConnId, last_seen_ms: i64) {
        if let Some(session) = self.sessions.of(conn) {
            self.sessions.disconnect(session, conn, last_seen_ms);
        }
    }

    pub(crate) fn activity(&mut self, conn: ConnId, last_seen_ms: i64, tree: &DataTree) {
        let Some(session) = self.sessions.of(conn) else { return };
        if self.sessions.is_overdue(session, last_seen_ms, self.now.monotonic_ms) {
            self.expire(session, tree);
        }
    }

    /// Only a leader or a standalone server expires sessions and deletes containers.
    pub(crate) fn run_timers(&mut self, tree: &DataTree) {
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
                return self.poll_active_conns();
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

    fn expire_sessions(&mut self, only_local: bool, tree: &DataTree) {
        while let Some(due) = self.sessions.poll_due(self.now.monotonic_ms, only_local) {
            match due {
                Due::Ask(conn) => self.item(conn, IoItem::ReportActivity { conn }),
                Due::Expire(session) => self.expire(session, tree),
            }
        }
    }

    /// When [`Peer::run_timers`] has something to do.
    pub(crate) fn next_timer_ms(&self) -> Option<i64> {
        let expiry = self.sessions.next_expiry_ms().map(|ms| ms.max(self.expiry_grace.until_ms()));
        match self.authority() {
            Authority::Alone | Authority::Leader => {
                let containers = self.containers.next_ms();
                Some(expiry.map_or(containers, |expiry| expiry.min(containers)))
            }
            Authority::Another => {
                let has_local = self.settings.local_sessions != LocalSessions::Off;
                let expiry = expiry.filter(|_| has_local);
                [self.next_report_ms(), expiry].into_iter().flatten().min()
            }
            Authority::ReadOnly | Authority::Nobody => self.next_read_only_ms(),
        }
    }

    fn expire(&mut self, session: SessionId, tree: &DataTree) {
        // A client cannot ping while its reconnect waits for the log.
        if self.is_moving(session) {
            return;
        }
        if let Some(timeout_ms) = self.sessions.open_timeout_ms(session) {
            self.notices.push(Notice::SessionExpired { session, timeout_ms });
            self.end_session(session, tree);
        }
    }

    /// Whether writes can be decided: alone, as a leader, or through one.
    pub fn has_leader(&self) -> bool {
        !matches!(self.authority(), Authority::ReadOnly | Authority::Nobody)
    }

    /// To its client this is an expiry.
    pub(crate) fn close_session(&mut self, session: SessionId, tree: &DataTree) {
        match self.authority() {
            _ if self.sessions.open_timeout_ms(session).is_none() => {}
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
                self.close(conn, CloseReason::Expired);
            }
            return;
        }
        self.propose(
            tree,
            Submission::by_server(session, Prepared::Request(Request::CloseSession)),
        );
        self.sessions.set_closing(session);
    }
}
