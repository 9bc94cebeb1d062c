//! Wires up the way of a request into the server: a leader or a standalone server proposes it, a
//! learner forwards it, and what needs no transaction is queued for its turn.

use std::sync::Arc;

use proto::jute::Reader;
use proto::{
    ErrorCode, Id, OpCode, Request, RequestError, SessionId, Txn, TxnDigest, TxnHeader, TxnRecord,
    Zxid,
};
use tree::DataTree;
use zab::leader::{Closed, LearnerId};
use zab::member::Member;
use zab::wire::ForwardedRequest;
use zab::{Epoch, leader, learner, member};

use super::{Authority, Ensemble, Peer};
use crate::clickhouse::{RemovalBudget, decode_forwarded};
use crate::ensemble::leading::EarlyRequest;
use crate::ensemble::learning::SyncOrigin;
use crate::ensemble::reconfigure;
use crate::ensemble::session_moves::refusal_of;
use crate::ensemble::session_queues::{Asked, Waiting};
use crate::sessions::local;
use crate::sessions::local::LocalRequest;
use crate::sessions::table::Owner;
use crate::write::access_node::is_written_by;
use crate::write::eager_acl;
use crate::write::memory_budget::MemoryGrowth;
use crate::write::pending::{Origin, Pending};
use crate::write::prep::Prep;
use crate::write::submission::{Prepared, Submission};
use crate::{CloseReason, ConnId, Forwarded, NotKept, Reconfigure, RequestBatch};

impl Peer {
    pub(super) fn client_requests(&mut self, batch: RequestBatch, tree: &DataTree) {
        assert!(self.paused_epoch().is_none(), "requests are held between two roles");
        for request in batch.items {
            let body = &batch.bytes[request.body.clone()];
            if !self.hold_early_sync(&request, body) {
                self.client_request(request, body, tree);
            }
        }
    }

    pub(super) fn client_request(&mut self, request: Forwarded, body: &[u8], tree: &DataTree) {
        let authority = self.authority();
        match authority {
            // The request's connection is being closed, and an earlier request of it may have been
            // dropped.
            Authority::Leader | Authority::Another if self.sessions.of(request.conn).is_none() => {
                self.outbox.close_unanswered(&Origin::of(&request), tree.last_processed());
            }
            Authority::Leader if request.op == OpCode::Sync => self.start_sync(&request, body),
            _ if !self.passes_local_session_check(authority, &request, body, tree) => {}
            Authority::Alone | Authority::Leader => self.request(request, body, tree),
            Authority::Another => self.learn_request(request, body, tree),
            Authority::ReadOnly => self.read_only_request(request, body),
            // The connection is being closed with all others.
            Authority::Nobody => {}
        }
    }

    /// Holds a sync that comes before the record of its session's reconnect is committed, and the
    /// connection's requests behind it. Returns whether it has.
    fn hold_early_sync(&mut self, request: &Forwarded, body: &[u8]) -> bool {
        let Some(ensemble) = &self.ensemble else { return false };
        let awaited = match ensemble.early_syncs.awaited_by(request.conn) {
            None if request.op == OpCode::Sync => self.uncommitted_move_record(request.conn),
            awaited => awaited,
        };
        let Some(record) = awaited else { return false };
        self.ensemble_mut().early_syncs.hold(record, request.clone(), body);
        true
    }

    fn uncommitted_move_record(&self, conn: ConnId) -> Option<Zxid> {
        let connected_at = self.sessions.connected_at(self.sessions.of(conn)?)?;
        (connected_at > self.decided_upto()).then_some(connected_at)
    }

    /// Each transaction up to here is committed, or was lost with an earlier leader.
    fn decided_upto(&self) -> Zxid {
        self.committed_upto().max(self.current_epoch().map_or(Zxid::ZERO, Epoch::start))
    }

    /// Submits the held requests whose reconnect is committed or lost. In the latter case, their
    /// connection has been closed.
    pub(super) fn release_early_syncs(&mut self, tree: &DataTree) {
        if self.ensemble.as_deref().is_none_or(Ensemble::holds_clients) {
            return;
        }
        let decided = self.decided_upto();
        while let Some(batch) = self.ensemble_mut().early_syncs.pop_due(decided) {
            self.client_requests(batch, tree);
        }
        self.drain_member_outputs(tree);
    }

    /// Closes or upgrades a local session if the request calls for that. Returns whether the request
    /// itself is still to be done.
    fn passes_local_session_check(
        &mut self,
        authority: Authority,
        request: &Forwarded,
        body: &[u8],
        tree: &DataTree,
    ) -> bool {
        let session = request.session;
        let is_read_only = authority == Authority::ReadOnly;
        match local::decide(&mut self.sessions, &self.settings, is_read_only, request, body) {
            LocalRequest::Proceed => {}
            LocalRequest::Upgrade { timeout_ms } if authority == Authority::Another => {
                self.request_upgrade(session, timeout_ms)
            }
            LocalRequest::Upgrade { timeout_ms } => {
                let what = Prepared::Txn(Txn::CreateSession { timeout_ms });
                self.propose(tree, Submission::by_server(session, what));
            }
            LocalRequest::Answer(answer) => {
                self.answer_locally(authority, session, answer);
                return false;
            }
        }
        true
    }

    fn answer_locally(&mut self, authority: Authority, session: SessionId, answer: Pending) {
        match authority {
            Authority::Another => self.ensemble_mut().queues.push_local(session, answer),
            Authority::ReadOnly => self.pipeline.push_before_txns(answer),
            _ => self.pipeline.push(answer),
        }
    }

    /// Reads are answered from the last state that is known to be committed, unless they have to be
    /// linearizable.
    fn read_only_request(&mut self, request: Forwarded, body: &[u8]) {
        let origin = Origin::of(&request);
        let is_linearizable = body == proto::read_barrier::BODY
            || self.settings.linearizable_reads.covers(request.op, body, self.settings.limits);
        self.pipeline.push_before_txns(if request.op.is_read() && !is_linearizable {
            Pending::Read { origin, ids: request.ids, body: body.into() }
        } else {
            Pending::Refusal { origin, err: ErrorCode::NotReadOnly }
        });
    }

    /// Runs an operator's change of the server list in a session of its own.
    pub(super) fn reconfigure(&mut self, request: Reconfigure, tree: &DataTree) {
        let Reconfigure { token, change, ids } = request;
        if !self.ensemble().role.is_serving() {
            return self.ensemble_mut().reconfigurations.fail(token);
        }
        let timeout_ms = self.settings.session_timeout_max_ms;
        let session = self.sessions.open_unconnected(timeout_ms, self.now.monotonic_ms);
        self.ensemble_mut().reconfigurations.begin(session, token);
        if self.is_leading() {
            for submission in reconfigure::submissions(session, timeout_ms, change, &ids) {
                self.propose(tree, submission);
            }
            self.sessions.set_closing(session);
        } else {
            for request in reconfigure::requests(session, timeout_ms, &change, &ids) {
                self.forward(request);
            }
        }
    }

    // Proposing, on a leader or a standalone server.

    /// Proposes a write, or queues a read behind the writes before it.
    fn request(&mut self, request: Forwarded, body: &[u8], tree: &DataTree) {
        let mut origin = Origin::of(&request);
        if request.op.is_read() || request.op == OpCode::Sync {
            self.pipeline.push(match self.sessions.check(request.session, Owner::Here) {
                Ok(()) => Pending::Read { origin, ids: request.ids, body: body.into() },
                Err(err) => Pending::Refusal { origin, err },
            });
            return;
        }
        let mut reader = Reader::with_limits(body, self.settings.limits);
        let what = match Request::decode_in(self.settings.dialect, request.op, &mut reader) {
            Ok(decoded) => {
                if let Err(err) = self.check_acl_eagerly(&decoded, &request.ids, tree) {
                    return self.pipeline.push(Pending::Refusal { origin, err });
                }
                origin.plan = self.outbox.plan_reply(&decoded);
                Prepared::Request(decoded)
            }
            // Java logs these under a zxid that is used already; they take none here. A multi
            // that cannot be decoded does take one, unless only an ACL is null.
            Err(error) if request.op != OpCode::Multi || matches!(error, RequestError::Null(_)) => {
                let err = ErrorCode::MarshallingError;
                self.pipeline.push(Pending::Refusal { origin, err });
                return;
            }
            Err(_) => Prepared::Refused(ErrorCode::MarshallingError),
        };
        let ids: Arc<[_]> = request.ids;
        let kept = self.ensemble.is_some().then(|| origin.for_leader(body, Some(ids.clone())));
        self.propose(tree, Submission::of(&origin, kept, &ids, what));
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
        if !self.settings.eager_acl_check || self.ensemble.is_none() || !self.pipeline.is_empty() {
            return Ok(());
        }
        eager_acl::check(request, tree, &self.rules, ids, self.settings.limits.record_max_bytes())
    }

    /// Assigns the next zxid to the request, as a transaction or as an error.
    pub(super) fn propose(&mut self, tree: &DataTree, submission: Submission<'_>) {
        let Submission { session, cxid, owner, origin, request, ids, what } = submission;
        let Some(zxid) = self.next_zxid() else { return self.drop_request(origin, tree) };
        self.outstanding.begin(tree);
        let unreadable = what.unreadable_error();
        let (mut txn, growth) = self.prepare(tree, session, owner, zxid, ids, what);
        if matches!(txn, Txn::Error { code } if code == ErrorCode::MarshallingError.code()) {
            txn = Txn::Error { code: unreadable.code() };
        }
        let time_ms = self.now.wall_ms;
        let header = TxnHeader { client_id: session, cxid, zxid, time_ms, op: txn.op().code() };
        let has_writer = self.settings.records_writers && txn.may_have_writer();
        let writer = if has_writer { self.writers.of(ids, &self.rules) } else { None };
        let mut record = TxnRecord { header, digest: self.digest(tree, &txn), txn, writer };
        if !self.log(tree, &mut record, unreadable) {
            self.outstanding.roll_back();
            return self.drop_request(origin, tree);
        }
        self.outstanding.keep();
        self.memory.proposed(zxid, growth);
        self.pipeline.push(Pending::Txn { record, origin, request: request.map(Box::new) });
    }

    /// A leader that has just stepped down proposes nothing. The connection must not go on with a gap.
    fn drop_request(&mut self, origin: Option<Origin>, tree: &DataTree) {
        let Some(origin) = origin else { return };
        if self.sessions.detach_connection(origin.conn) {
            self.report_not_kept(1, NotKept::OwnRole);
        }
        // A handshake is not counted as a request, so it gets no reply in its place.
        if origin.op == OpCode::CreateSession {
            self.outbox.close(origin.conn, CloseReason::NotServing);
        } else {
            self.outbox.close_unanswered(&origin, tree.last_processed());
        }
    }

    fn next_zxid(&mut self) -> Option<Zxid> {
        match &self.ensemble {
            None => Some(self.proposals.propose()),
            Some(ensemble) => ensemble.member.leader()?.next_zxid(),
        }
    }

    fn prepare(
        &mut self,
        tree: &DataTree,
        session: SessionId,
        owner: Owner,
        zxid: Zxid,
        ids: &[Id],
        what: Prepared<'_>,
    ) -> (Txn, MemoryGrowth) {
        let own_memory = self.memory();
        let mut prep = Prep {
            member: self.ensemble.as_ref().map(|ensemble| &ensemble.member),
            tree,
            outstanding: &mut self.outstanding,
            sessions: &self.sessions,
            rules: &self.rules,
            settings: &self.settings,
            session,
            owner,
            ids,
            acl_budget_bytes: self.settings.limits.record_max_bytes(),
            removal_budget: RemovalBudget::new(self.settings.limits),
            zxid,
            wall_ms: self.now.wall_ms,
            notices: &mut self.notices,
            memory: &mut self.memory,
            own_memory,
            growth: MemoryGrowth::default(),
        };
        let result = match what {
            Prepared::Txn(txn) => Ok(txn),
            Prepared::Request(request) => prep.request(&request),
            Prepared::DeleteContainer(path) => prep.delete_container(&path),
            Prepared::Refused(code) => Err(code),
        };
        match result {
            Ok(txn) => (txn, prep.growth),
            Err(code) => {
                self.outstanding.roll_back();
                (Txn::Error { code: code.code() }, MemoryGrowth::default())
            }
        }
    }

    fn digest(&self, tree: &DataTree, txn: &Txn) -> Option<TxnDigest> {
        let has_digest = match txn {
            Txn::Error { .. } => false,
            // Java would read the digest as the paths that it expects, and stop.
            Txn::CloseSession { paths: None } => !self.settings.close_session_txn,
            _ => true,
        };
        (self.settings.digest && has_digest).then(|| TxnDigest {
            version: TxnDigest::VERSION,
            tree_digest: self.outstanding.digest(tree),
        })
    }

    /// Hands the record to the log, and to the followers; false if the leader takes no more. One
    /// that no server could read back is refused with `too_large` instead.
    fn log(&mut self, tree: &DataTree, record: &mut TxnRecord, too_large: ErrorCode) -> bool {
        let mut len = self.log.draft(record);
        let max_bytes = self.settings.limits.record_max_bytes();
        // The writer never makes a request fail that Java accepts.
        if len > max_bytes && record.writer.take().is_some() {
            len = self.log.draft(record);
        }
        if len > max_bytes {
            self.shrink(tree, record, too_large);
            len = self.log.draft(record);
        }
        let zxid = record.header.zxid;
        if self.ensemble.is_some() {
            // The member passes the record on to the disk and to the followers.
            let record = self.log.take_draft();
            self.feed(member::Input::Leader(leader::Input::Propose { zxid, record }));
            let leader = self.member().and_then(Member::leader);
            return leader.is_some_and(|leader| leader.proposed() == zxid);
        }
        self.log.keep_draft(zxid);
        self.snapshots.logged(len);
        true
    }

    fn shrink(&mut self, tree: &DataTree, record: &mut TxnRecord, too_large: ErrorCode) {
        if let Txn::CloseSession { paths } = &mut record.txn {
            *paths = None;
            record.digest = self.digest(tree, &record.txn);
            return;
        }
        self.outstanding.roll_back();
        self.outstanding.begin(tree);
        record.txn = Txn::Error { code: too_large.code() };
        record.header.op = OpCode::Error.code();
        record.digest = None;
    }

    // Syncs and forwarded requests, on a leader.

    /// Queues a sync of one of the leader's own clients, and asks a quorum to confirm it.
    fn start_sync(&mut self, request: &Forwarded, body: &[u8]) {
        self.pipeline.push(Pending::Sync { origin: Origin::of(request), body: body.into() });
        self.confirm_sync(None, request.session);
    }

    fn confirm_sync(&mut self, asker: Option<LearnerId>, session: SessionId) {
        let after = self.pipeline.last_needed_by(session);
        self.feed(member::Input::Leader(leader::Input::Sync { asker, after }));
    }

    /// Handles a request forwarded by a learner.
    pub(super) fn forwarded(
        &mut self,
        learner: LearnerId,
        request: ForwardedRequest,
        tree: &DataTree,
    ) {
        let leading = self.expect_leading();
        if !leading.is_serving() {
            leading.hold_until_serving(learner, EarlyRequest::Forwarded(request));
        } else if request.op() == OpCode::Sync.code() {
            self.confirm_sync(Some(learner), request.session());
        } else {
            self.order(learner, &request, tree);
        }
    }

    /// Proposes what the request asks for, or its refusal: the learner waits for one of them.
    fn order(&mut self, learner: LearnerId, request: &ForwardedRequest, tree: &DataTree) {
        let session = request.session();
        let owner = Owner::Learner(learner);
        self.sessions.claim(session, owner);
        let mut reader = Reader::with_limits(request.body(), self.settings.limits);
        let op = OpCode::from_code(request.op());
        let has_moved = self.sessions.check(session, owner) == Err(ErrorCode::SessionMoved);
        let what = match op {
            Some(OpCode::CreateSession) => match reader.i32() {
                Ok(timeout_ms) => {
                    self.sessions.open_for(session, timeout_ms, learner, self.now.monotonic_ms);
                    Prepared::Txn(Txn::CreateSession { timeout_ms })
                }
                Err(_) => Prepared::Refused(ErrorCode::MarshallingError),
            },
            Some(OpCode::Error) => Prepared::Refused(ErrorCode::SessionMoved),
            // SESSIONMOVED precedes all other errors. The session's new server could take another
            // result for that of its own request with this xid. As in Java, any server may close a
            // session.
            _ if has_moved && op != Some(OpCode::CloseSession) => {
                Prepared::Refused(ErrorCode::SessionMoved)
            }
            Some(op) => match decode_forwarded(self.settings.dialect, op, &mut reader) {
                Ok(decoded) => Prepared::Request(decoded),
                Err(_) => Prepared::Refused(ErrorCode::MarshallingError),
            },
            None => Prepared::Refused(ErrorCode::Unimplemented),
        };
        let ids = request.ids();
        self.propose(
            tree,
            Submission {
                session,
                cxid: request.cxid(),
                owner,
                origin: None,
                request: None,
                ids,
                what,
            },
        );
        if op == Some(OpCode::CloseSession) {
            self.sessions.set_closing(session);
        }
    }

    // Forwarding, on a learner.

    /// A client's request: the leader gets writes and syncs, everything else waits for them.
    fn learn_request(&mut self, request: Forwarded, body: &[u8], tree: &DataTree) {
        let mut origin = Origin::of(&request);
        let answer = if request.op.is_read() {
            Pending::Read { origin, ids: request.ids, body: body.into() }
        } else if let Err(err) = self.refuse_here(&request, body, tree, &mut origin) {
            Pending::Refusal { origin, err }
        } else {
            return self.forward_to_leader(origin, body, Some(&request.ids));
        };
        self.ensemble_mut().queues.push_local(origin.session, answer);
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
        origin.plan = self.outbox.plan_reply(&decoded);
        // A leader without access control would store users and roles unchecked.
        if is_written_by(&decoded) && !self.upstream().has_access_control {
            return Err(ErrorCode::Unimplemented);
        }
        // The session's requests in flight may change its permissions.
        if self.settings.eager_acl_check && !self.ensemble().queues.waits(request.session) {
            let budget_bytes = self.settings.limits.record_max_bytes();
            return eager_acl::check(&decoded, tree, &self.rules, &request.ids, budget_bytes);
        }
        Ok(())
    }

    pub(super) fn forward_to_leader(
        &mut self,
        origin: Origin,
        body: &[u8],
        ids: Option<&Arc<[Id]>>,
    ) {
        let session = origin.session;
        if origin.op == OpCode::Sync {
            self.expect_learning().sync_forwarded(SyncOrigin::Client(session));
        }
        let request = origin.for_leader(body, ids.cloned());
        // An observer gets the record of a move after it has accepted the connection.
        let connected_at = self.sessions.connected_at(session).unwrap_or(Zxid::ZERO);
        let behind = self.last_proposed().max(connected_at);
        let asked = Asked { origin, request: request.clone(), behind };
        self.ensemble_mut().queues.push_forwarded(session, Waiting::Leader(asked));
        self.forward(request);
    }

    /// Asks the leader to upgrade a local session.
    fn request_upgrade(&mut self, session: SessionId, timeout_ms: i32) {
        self.ensemble_mut().queues.push_forwarded(session, Waiting::Upgrade);
        self.expect_learning().touch(session);
        let op = OpCode::CreateSession.code();
        let request = ForwardedRequest::new(session, 0, op, &timeout_ms.to_be_bytes(), None);
        self.forward(request);
    }

    /// Forwards an observer's request. Its transaction reaches the observer in the broadcast.
    pub(super) fn forward_for_observer(&mut self, observer: LearnerId, request: ForwardedRequest) {
        let session = request.session();
        let has_left =
            self.sessions.check(session, Owner::Learner(observer)) == Err(ErrorCode::SessionMoved);
        match OpCode::from_code(request.op()) {
            Some(OpCode::Sync) => {
                self.expect_learning().sync_forwarded(SyncOrigin::Observer(observer))
            }
            // A leader takes these from any server.
            Some(OpCode::CreateSession | OpCode::CloseSession) => {}
            _ if has_left || self.ensemble().reconnects.is_leaving(session, observer) => {
                return self.refuse_for_observer(observer, &request);
            }
            _ => {}
        }
        self.forward(request);
    }

    /// The leader cannot see a session move between this server and its observers, and would accept
    /// a write of the old connection. The observer waits for a transaction, which only a leader makes.
    fn refuse_for_observer(&mut self, observer: LearnerId, request: &ForwardedRequest) {
        if self.upstream().refuses_on_request {
            return self.forward(refusal_of(request));
        }
        self.close_learner(observer, Closed::SessionMoved);
    }

    /// Takes the leader's answer to the oldest forwarded sync.
    pub(super) fn sync_answered(&mut self) {
        let learner = self.ensemble().member.learner();
        let committed = learner.map_or(Zxid::ZERO, |(learner, _)| learner.committed());
        // An observer need not wait for this server's tree: it has been sent all that is committed.
        if let Some(SyncOrigin::Observer(observer)) =
            self.expect_learning().sync_answered(committed)
        {
            self.feed(member::Input::Leader(leader::Input::SyncDone(observer)));
        }
    }

    pub(super) fn forward(&mut self, request: ForwardedRequest) {
        self.feed(member::Input::Learner(learner::Input::Forward(request)));
    }
}
