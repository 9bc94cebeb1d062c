//! Records in the log that a session has reconnected.
//!
//! Only the leader knows where a session is, and that knowledge ends with it. A server that keeps its
//! clients would then forward the requests of a connection that the client has long left
//! (ZOOKEEPER-710). So the leader logs each reconnect as a failed request of the session, which
//! changes nothing and which Java reads, and every server closes its older connection on applying it.
//!
//! Invariant: a reconnect is accepted only after its record is committed, and the session's next
//! record is proposed only after that answer. So every record that a learner receives after the
//! answer is of a later reconnect.

use std::collections::{BTreeMap, VecDeque};

use proto::{ErrorCode, OpCode, SessionId, Txn, TxnRecord, planted, xid};
use tree::DataTree;
use zab::leader::{self, Leader, LearnerId};
use zab::member::{self, Member};
use zab::wire::ForwardedRequest;

use super::Role;
use super::kept_clients::NotKept;
use crate::write::pending::Origin;
use crate::write::propose::{Prepared, Submission};
use crate::{CloseReason, ConnId, Peer};

/// How many reconnects of one session may wait at a server. They are logged one after the other, so a
/// long queue would delay its client's next attempt.
const RECONNECTS_MAX: usize = 8;

/// The reconnects that a leader has not answered. The first of each session is being logged.
pub(super) type SessionMoves = BTreeMap<SessionId, VecDeque<SessionMove>>;

/// A session that wants another connection.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SessionMove {
    pub(crate) to: Destination,
    pub(crate) timeout_ms: i32,
}

/// Where a session reconnects.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Destination {
    Client(Origin),
    Learner(LearnerId),
}

/// Takes the place of a request whose session has moved. A leader answers it with SESSIONMOVED.
pub(super) fn refusal_of(request: &ForwardedRequest) -> ForwardedRequest {
    ForwardedRequest::new(request.session(), request.cxid(), OpCode::Error.code(), &[], None)
}

fn is_move(record: &TxnRecord) -> bool {
    record.header.cxid == xid::SESSION_MOVE
        && matches!(record.txn, Txn::Error { code } if code == ErrorCode::SessionMoved.code())
}

impl Peer {
    /// Whether this server, as a leader, logs a reconnect of the session.
    pub(crate) fn logs_move_of(&self, session: SessionId) -> bool {
        let ensemble = self.ensemble.as_ref();
        ensemble.is_some_and(|it| it.kept.is_enabled) && !self.sessions.is_local(session)
    }

    /// Whether another reconnect of the session may wait for the leader.
    pub(crate) fn admits_reconnect(&self, session: SessionId) -> bool {
        let waiting = match self.ensemble.as_ref().map(|ensemble| &ensemble.role) {
            Some(Role::Leading(leading)) => leading.reconnects(session),
            Some(Role::Learning(learning)) => learning.reconnects(session),
            Some(Role::Idle) | None => 0,
        };
        waiting < RECONNECTS_MAX
    }

    /// Whether this server leads, and owes the session the answer to a reconnect.
    pub(crate) fn is_moving(&mut self, session: SessionId) -> bool {
        self.leading().is_some_and(|leading| leading.moves.contains_key(&session))
    }

    /// Accepts a reconnect once it is logged, or refuses it.
    pub(crate) fn move_session(&mut self, session: SessionId, next: SessionMove, tree: &DataTree) {
        let Some(leading) = self.leading() else { return };
        let queue = leading.moves.entry(session).or_default();
        queue.push_back(next);
        if queue.len() == 1 && leading.is_serving {
            self.log_next_move(session, tree);
        }
    }

    /// Logs the reconnects that arrived before this leader served.
    pub(super) fn log_early_moves(&mut self, tree: &DataTree) {
        let Some(leading) = self.leading() else { return };
        for session in leading.moves.keys().copied().collect::<Vec<_>>() {
            self.log_next_move(session, tree);
        }
    }

    fn log_next_move(&mut self, session: SessionId, tree: &DataTree) {
        let now_ms = self.now.monotonic_ms;
        while let Some(SessionMove { to, timeout_ms }) =
            self.leading().and_then(|it| it.moves.get(&session)?.front().copied())
        {
            let moved = match to {
                Destination::Client(at) => {
                    self.sessions.reopen(session, timeout_ms, at.conn, now_ms)
                }
                Destination::Learner(at) => {
                    self.sessions.reopen_at(session, timeout_ms, at, now_ms)
                }
            };
            let Some(old) = moved else {
                self.answer_move(session);
                continue;
            };
            match (old, to) {
                (Some(old), Destination::Client(_)) => self.close(old, CloseReason::Reconnected),
                (Some(old), Destination::Learner(_)) => self.close_moved(session, old),
                (None, _) => {}
            }
            let what = Prepared::Refused(ErrorCode::SessionMoved);
            let cxid = xid::SESSION_MOVE;
            self.propose(tree, Submission { cxid, ..Submission::by_server(session, what) });
            if let Some(zxid) = self.member().and_then(Member::leader).map(Leader::proposed) {
                self.sessions.set_connected_at(session, zxid);
            }
            return;
        }
    }

    /// Answers the oldest reconnect of the session, which may have been closed meanwhile.
    fn answer_move(&mut self, session: SessionId) {
        let valid = self.sessions.open_timeout_ms(session).is_some();
        self.sessions.touch(session, self.now.monotonic_ms);
        let Some(leading) = self.leading() else { return };
        let Some(queue) = leading.moves.get_mut(&session) else { return };
        let Some(SessionMove { to, timeout_ms }) = queue.pop_front() else { return };
        if queue.is_empty() {
            leading.moves.remove(&session);
        }
        match to {
            Destination::Client(origin) if valid => self.session_reply(&origin, true, timeout_ms),
            Destination::Client(origin) => self.refuse_session(&origin),
            Destination::Learner(learner) => {
                let input = leader::Input::Revalidated { learner, session, valid };
                self.feed(member::Input::Leader(input));
            }
        }
    }

    /// Acts on a transaction that shows a reconnect, before it is applied.
    pub(super) fn note_session_move(&mut self, record: &TxnRecord, tree: &DataTree) {
        let session = record.header.client_id;
        let zxid = record.header.zxid;
        let connected_at = is_move(record).then(|| self.sessions.connected_at(session)).flatten();
        let is_later_move = connected_at.is_some_and(|connected_at| connected_at < zxid);
        if let Some(epoch) = self.paused_epoch() {
            planted!(MoveIgnored => return);
            // This server has forwarded nothing since, so another one has the session.
            let is_elsewhere =
                zxid.epoch() > epoch.0 && !matches!(record.txn, Txn::CloseSession { .. });
            if is_elsewhere || is_later_move {
                self.close_kept_session(session, NotKept::SessionMoved);
            }
        } else if self.leading().is_some() {
            // A client may use this xid, too.
            if connected_at == Some(zxid) {
                self.answer_move(session);
                self.log_next_move(session, tree);
                self.drain_member_outputs(tree);
            }
        } else if is_later_move
            && self.leader_logs_moves()
            && let Some(conn) = self.sessions.detach(session)
        {
            if self.learning().is_some_and(|it| it.reconnects(session) > 0) {
                self.close(conn, CloseReason::Reconnected)
            } else {
                self.close_moved(session, conn)
            }
        }
    }

    /// Closes the connection that a session has left for another server.
    pub(super) fn close_moved(&mut self, session: SessionId, conn: ConnId) {
        if let Some(earlier) = self.sessions.replace_left(session, Some(conn)) {
            self.close(earlier, CloseReason::Reconnected);
        }
        self.close(conn, CloseReason::Moved);
    }

    /// Whether the server that this one follows has announced the invariant above.
    pub(super) fn leader_logs_moves(&self) -> bool {
        let learner = self.member().and_then(|member| member.learner());
        learner.is_some_and(|(learner, _)| learner.upstream().logs_session_moves)
    }
}
