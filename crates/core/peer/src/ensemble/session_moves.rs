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

use std::collections::{BTreeMap, BTreeSet};

use proto::{ErrorCode, OpCode, SessionId, Txn, TxnRecord, Zxid, xid};
use zab::wire::ForwardedRequest;

use crate::write::submission::{Prepared, Submission};
use crate::{ConnId, Forwarded, RequestBatch};

/// Syncs that wait for the record of their session's reconnect, and the requests behind them. A
/// leader answers the syncs of a server in order, so there they would hold back those of other sessions.
#[derive(Debug, Default)]
pub(crate) struct EarlySyncs {
    /// The zxid of the record, and the requests.
    by_conn: BTreeMap<ConnId, (Zxid, RequestBatch)>,
    by_record: BTreeSet<(Zxid, ConnId)>,
}

impl EarlySyncs {
    /// The record for which the requests of a connection are held.
    pub(crate) fn awaited_by(&self, conn: ConnId) -> Option<Zxid> {
        self.by_conn.get(&conn).map(|(record, _)| *record)
    }

    pub(crate) fn hold(&mut self, record: Zxid, request: Forwarded, body: &[u8]) {
        self.by_record.insert((record, request.conn));
        let (_, held) =
            self.by_conn.entry(request.conn).or_insert((record, RequestBatch::default()));
        held.push(request, body);
    }

    /// Takes the requests of a connection whose record is at or before `decided`.
    pub(crate) fn pop_due(&mut self, decided: Zxid) -> Option<RequestBatch> {
        self.by_record.first().filter(|(record, _)| *record <= decided)?;
        let (_, conn) = self.by_record.pop_first()?;
        self.by_conn.remove(&conn).map(|(_, held)| held)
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
