//! Wires up what follows a commit: the change of the tree, replies, read barriers and snapshots.
//!
//! Invariant: what a quorum has logged is applied at once, even if the local disk lags. A role
//! ends, and a snapshot begins, only when the disk has caught up.

use proto::{Id, OpCode, SessionId, Txn, TxnRecord, Zxid, planted};
use tree::{Applied, DataTree, Watches};
use zab::{leader, learner, member};

use super::{Authority, Peer};
use crate::ensemble::Role;
use crate::ensemble::learning::Learning;
use crate::ensemble::session_moves::is_refused_as_moved;
use crate::read::linearizable::Waiter;
use crate::write::access_node::is_changed_by;
use crate::write::pending::{Origin, Pending};
use crate::write::prefetch::prefetch_for_apply;
use crate::{CloseReason, Notice, read};

/// The work that is done before the replies are flushed, see [`Pending::cost`].
const APPLY_SLICE: usize = 128;

impl Peer {
    pub(super) fn apply_slice(&mut self, tree: &mut DataTree, watches: &mut Watches) {
        // A sync that is done comes before the transactions that follow it.
        self.answer_due(tree, watches);
        prefetch_for_apply(self.pipeline.ready(self.committed_upto(), APPLY_SLICE), tree);
        let mut left = APPLY_SLICE;
        while left > 0
            && let Some(next) = self.pipeline.pop_ready(self.committed_upto())
        {
            left = left.saturating_sub(next.cost());
            match next {
                Pending::Txn { record, origin, .. } => {
                    self.read_barriers.on_commit(&record);
                    let origin = origin.or_else(|| self.answered_here(&record, tree, watches));
                    self.apply_txn(&record, origin, tree, watches);
                    self.answer_queued(record.header.client_id, tree, watches);
                }
                other => self.answer_in_turn(other, tree, watches),
            }
        }
        self.offer_tree(tree);
        if self.pipeline.has_ready(self.committed_upto()) {
            // The slice is used up, and the steps below need a tree with all commits.
            return;
        }
        self.answer_due(tree, watches);
        self.verify_tree(tree);
        self.leave_leader_without_access_control();
        self.drain_member_outputs(tree);
        if self.may_begin_serving() {
            self.begin_serving(tree, watches);
        }
        if self.wants_snapshot() {
            self.snapshots.start(tree, &self.sessions);
        }
    }

    fn apply_txn(
        &mut self,
        record: &TxnRecord,
        origin: Option<Origin>,
        tree: &mut DataTree,
        watches: &mut Watches,
    ) {
        let header = &record.header;
        assert!(tree.last_processed() < header.zxid, "transactions apply in zxid order");
        assert!(header.zxid <= self.committed_upto(), "only what is committed is applied");
        self.recorder.record(record, tree);
        let ttl_count = tree.ttl_count();
        let mismatches = tree.digest_mismatches();
        let event_count = self.outbox.events().len();
        let applied = tree.apply(header, &record.txn, record.digest, watches, self.outbox.events());
        planted!(EventMissed => if self.paused_epoch().is_some() {
            self.outbox.events().truncate(event_count);
        });
        if tree.digest_mismatches() > mismatches {
            let count = tree.digest_mismatches();
            self.notices.push(Notice::DigestMismatch { zxid: header.zxid, count });
        }
        if tree.ttl_count() != ttl_count {
            self.notices.push(Notice::TtlNodes(tree.ttl_count() as i64 - ttl_count as i64));
        }
        self.note_access_change(&record.txn, tree);
        self.outstanding.applied(header.zxid);
        self.memory.applied(header.zxid);
        self.apply_to_sessions(record, origin.as_ref());
        if let Some(origin) = origin {
            self.answer(&origin, record, &applied, tree.last_processed());
        }
    }

    fn apply_to_sessions(&mut self, record: &TxnRecord, origin: Option<&Origin>) {
        let session = record.header.client_id;
        match &record.txn {
            Txn::CreateSession { timeout_ms } => {
                self.sessions.commit(session, *timeout_ms, self.now.monotonic_ms);
            }
            Txn::CloseSession { .. } => {
                if let Some(left) = self.sessions.replace_left(session, None) {
                    self.outbox.close(left, CloseReason::Expired);
                }
                let conn = self.sessions.end(session, self.now.monotonic_ms);
                // The client that asked is answered first and then closed.
                let asked = origin.map(|origin| origin.conn);
                if let Some(conn) = conn.filter(|conn| Some(*conn) != asked) {
                    self.outbox.close(conn, CloseReason::Expired);
                }
            }
            _ => {}
        }
    }

    fn answer(&mut self, origin: &Origin, record: &TxnRecord, applied: &Applied, zxid: Zxid) {
        assert_eq!(origin.session, record.header.client_id, "a reply goes to the write's session");
        if origin.op != OpCode::CreateSession {
            return self.outbox.answer_write(origin, record, applied, zxid);
        }
        match record.txn {
            Txn::CreateSession { timeout_ms } => self.accept_session(origin, timeout_ms),
            _ => self.refuse_session(origin),
        }
    }

    /// Answers a request that has no transaction, now that those before it are answered.
    fn answer_in_turn(&mut self, pending: Pending, tree: &DataTree, watches: &mut Watches) {
        let zxid = tree.last_processed();
        match pending {
            Pending::Read { origin, body, .. } if origin.op == OpCode::Sync => {
                self.outbox.answer_sync(&origin, &body, self.settings.limits, zxid);
            }
            Pending::Sync { origin, body } => {
                self.outbox.answer_sync(&origin, &body, self.settings.limits, zxid);
            }
            Pending::Read { origin, ids, body } => {
                self.fenced_read(origin, &ids, &body, tree, watches);
            }
            Pending::Refusal { origin, err } => self.outbox.refuse(&origin, zxid, err),
            Pending::CloseLocal { origin } => {
                self.sessions.remove(origin.session);
                self.outbox.answer_local_close(&origin, zxid);
            }
            Pending::Txn { .. } => unreachable!("a transaction is applied, not answered"),
        }
    }

    fn fenced_read(
        &mut self,
        origin: Origin,
        ids: &[Id],
        body: &[u8],
        tree: &DataTree,
        mut watches: &mut Watches,
    ) {
        let client = read::Client {
            conn: origin.conn,
            session: origin.session,
            ids,
            rules: &self.rules,
            limits: self.settings.limits,
            dialect: self.settings.dialect,
            grant_cache: None,
            has_read_features: origin.has_read_features,
        };
        let min_bytes = self.settings.shared_min_bytes;
        self.outbox.answer_read(&origin, |out| {
            let request = (origin.xid, origin.op, body);
            read::serve_shared(tree, &mut watches, &client, request, min_bytes, out)
        });
    }

    // The session queues of a learner.

    /// The request that a transaction answers, if it was forwarded from here. Earlier requests of its
    /// session are answered now.
    fn answered_here(
        &mut self,
        record: &TxnRecord,
        tree: &DataTree,
        watches: &mut Watches,
    ) -> Option<Origin> {
        self.ensemble.as_mut()?.reconfigurations.applied(record);
        self.note_session_move(record);
        planted!(ForwardedTwice => if self.paused_epoch().is_some() {
            return None;
        });
        let is_paused = self.paused_epoch().is_some();
        let origin = self.ensemble_mut().queues.answered(record, is_paused);
        if let Some(origin) = origin.filter(|_| is_refused_as_moved(&record.txn)) {
            // The request gets no reply, so no later one may be answered or submitted again.
            self.closed(origin.conn, self.now.monotonic_ms);
            self.outbox.close(origin.conn, CloseReason::Reconnected);
        }
        self.answer_released(tree, watches);
        origin
    }

    /// Whether a queued request can be answered from a tree that ends at `applied`.
    pub(super) fn has_due(&self, applied: Zxid) -> bool {
        self.ensemble.as_ref().is_some_and(|ensemble| ensemble.queues.has_due())
            || self.learning().is_some_and(|learning| learning.has_complete_sync(applied))
    }

    /// Answers what waited for the transactions applied so far.
    fn answer_due(&mut self, tree: &DataTree, watches: &mut Watches) {
        let Some(ensemble) = &mut self.ensemble else { return };
        if let Role::Learning(learning) = &mut ensemble.role {
            while let Some(session) = learning.pop_complete_sync(tree.last_processed()) {
                ensemble.queues.synced(session);
            }
        }
        self.answer_released(tree, watches);
    }

    fn answer_released(&mut self, tree: &DataTree, watches: &mut Watches) {
        while let Some(pending) = self.ensemble_mut().queues.pop_due() {
            self.answer_in_turn(pending, tree, watches);
        }
    }

    /// Answers the requests behind the session's last answered write, so that they see exactly the
    /// state that it produced.
    fn answer_queued(&mut self, session: SessionId, tree: &DataTree, watches: &mut Watches) {
        if let Some(ensemble) = &mut self.ensemble {
            ensemble.queues.release(session);
            self.answer_due(tree, watches);
        }
    }

    // Read barriers.

    /// Begins the next barrier and ends those that are complete. No event waits to be distributed.
    pub(super) fn advance_read_barriers(&mut self, tree: &DataTree) {
        if self.read_barriers.wants_begin() {
            self.begin_read_barrier();
            self.drain_member_outputs(tree);
        }
        while let Some(barrier) = self.read_barriers.pop_complete(&self.pipeline) {
            let took_ms = self.now.monotonic_ms - barrier.began_ms;
            self.notices.push(Notice::ReadBarrier { took_ms, is_txn: barrier.is_txn });
            self.end_read_barrier(barrier.waiters, true);
            self.drain_member_outputs(tree);
        }
    }

    fn begin_read_barrier(&mut self) {
        let now_ms = self.now.monotonic_ms;
        let authority = self.authority();
        match authority {
            Authority::Nobody => {}
            // A standalone server has every acknowledged write, and a read-only one cannot know.
            Authority::Alone | Authority::ReadOnly => {
                let waiters = self.read_barriers.take_waiters();
                self.end_read_barrier(waiters, authority == Authority::Alone);
            }
            Authority::Leader => {
                self.read_barriers.begin(now_ms, false);
                self.feed(member::Input::Leader(leader::Input::ReadBarrier));
            }
            Authority::Another => {
                let learner = self.ensemble().member.learner();
                let is_txn = learner.is_some_and(|(learner, _)| !learner.has_read_barriers());
                self.read_barriers.begin(now_ms, is_txn);
                if is_txn {
                    let request =
                        self.read_barriers.empty_txn_request(|| self.sessions.allocate_id());
                    self.forward(request);
                } else {
                    self.feed(member::Input::Learner(learner::Input::ReadBarrier));
                }
            }
        }
    }

    fn end_read_barrier(&mut self, waiters: Vec<Waiter>, is_confirmed: bool) {
        for waiter in waiters {
            match waiter {
                Waiter::Io { io, number } => {
                    self.outbox.answer_read_barrier(io, number, is_confirmed);
                }
                // The observer has been sent all that is committed. A read-only server has no
                // observers.
                Waiter::Observer(observer) => {
                    self.feed(member::Input::Leader(leader::Input::ReadBarrierDone(observer)));
                }
            }
        }
    }

    // Users and roles.

    /// Reloads users and roles if the transaction that was just applied has changed their node.
    fn note_access_change(&mut self, txn: &Txn, tree: &DataTree) {
        if is_changed_by(txn) {
            if let Err(unusable) = self.rules.access.load(tree, self.now.wall_ms) {
                self.notices.push(Notice::AccessNodeUnusable(unusable));
            }
            self.update_access_control();
        }
    }

    /// Tells the sessions and the member when another table of users and roles is in force.
    pub(super) fn update_access_control(&mut self) {
        if !self.access_table.poll(&self.rules.access, self.now.wall_ms) {
            return;
        }
        let is_enabled = self.rules.access.is_enabled();
        self.sessions.use_secret_passwords(is_enabled);
        if self.ensemble.is_some() {
            self.feed(member::Input::AccessControl { is_enabled });
        }
    }

    /// Leaves a leader that does not enforce users and roles. The tree must have all commits: an
    /// older one may have missed that access control was disabled.
    fn leave_leader_without_access_control(&mut self) {
        if self.rules.access.is_enabled()
            && self.learning().is_some_and(Learning::is_synchronized)
            && !self.upstream().has_access_control
        {
            self.feed(member::Input::LeaveLeaderWithoutAccessControl);
        }
    }

    // Snapshots.

    pub(super) fn wants_snapshot(&self) -> bool {
        self.snapshots.is_due() && self.is_tree_decided()
    }
}
