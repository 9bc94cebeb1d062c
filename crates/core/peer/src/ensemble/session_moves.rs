//! Records in the log that a session has reconnected.
//!
//! Only the leader knows where a session is, and that knowledge ends with it. A server that keeps its
//! clients would then forward the requests of a connection that the client has long left
//! (ZOOKEEPER-710). So the leader logs each reconnect as a failed request of the session, which
//! changes nothing and which Java reads, and every server closes its older connection on applying it.
//!
//! The leader accepts a reconnect as soon as it has proposed the record, and names its zxid in the
//! answer. Whatever the new connection writes or syncs follows the record, so only reads can come
//! before its commit.
//!
//! Invariant: a connection outlives its leader only if the next leader's history has its record, and
//! no later one of the session. So at most one connection of a session is kept.

use std::collections::BTreeMap;

use proto::{ErrorCode, OpCode, SessionId, Txn, TxnRecord, xid};
use zab::wire::ForwardedRequest;

use crate::write::submission::{Prepared, Submission};
use crate::{ConnId, Forwarded, RequestBatch};

/// Syncs that wait for the record of their session's reconnect, and the requests behind them. A
/// leader answers syncs in order, so there they would hold back those of other sessions.
#[derive(Debug, Default)]
pub(crate) struct EarlySyncs(BTreeMap<ConnId, RequestBatch>);

impl EarlySyncs {
    pub(crate) fn holds(&self, conn: ConnId) -> bool {
        self.0.contains_key(&conn)
    }

    pub(crate) fn hold(&mut self, request: Forwarded, body: &[u8]) {
        self.0.entry(request.conn).or_default().push(request, body);
    }

    pub(crate) fn connections(&self) -> impl Iterator<Item = ConnId> {
        self.0.keys().copied()
    }

    pub(crate) fn take(&mut self, conn: ConnId) -> RequestBatch {
        self.0.remove(&conn).unwrap_or_default()
    }
}

/// The record with which a leader logs a reconnect of `session`.
pub(crate) fn move_record(session: SessionId) -> Submission<'static> {
    let what = Prepared::Refused(ErrorCode::SessionMoved);
    Submission { cxid: xid::SESSION_MOVE, ..Submission::by_server(session, what) }
}

/// Whether a transaction has the form of a [`move_record`].
pub(crate) fn is_move(record: &TxnRecord) -> bool {
    record.header.cxid == xid::SESSION_MOVE
        && matches!(record.txn, Txn::Error { code } if code == ErrorCode::SessionMoved.code())
}

/// Takes the place of a request whose session has moved. A leader answers it with SESSIONMOVED.
pub(crate) fn refusal_of(request: &ForwardedRequest) -> ForwardedRequest {
    ForwardedRequest::new(request.session(), request.cxid(), OpCode::Error.code(), &[], None)
}

/// Whether the leader has refused a request because its session was at another server.
pub(crate) fn is_refused_as_moved(txn: &Txn) -> bool {
    match txn {
        Txn::Error { code } => *code == ErrorCode::SessionMoved.code(),
        Txn::Multi(parts) => parts.iter().any(is_refused_as_moved),
        _ => false,
    }
}
