//! An item that waits for its turn, and the client that gets its reply.

use std::sync::Arc;

use proto::{ErrorCode, Id, OpCode, SessionId, Txn, TxnRecord, Zxid};
use zab::wire::ForwardedRequest;

use crate::clickhouse::PlanId;
use crate::{ConnId, Connect, Forwarded};

/// An item of the request pipeline.
#[derive(Debug)]
pub(crate) enum Pending {
    /// Waits until it is committed. `origin` gets the reply. A leader keeps the `request` of its own
    /// client, in case another leader has to take it.
    Txn { record: TxnRecord, origin: Option<Origin>, request: Option<Box<ForwardedRequest>> },
    /// A read that waits for the earlier items.
    Read { origin: Origin, ids: Arc<[Id]>, body: Box<[u8]> },
    /// A sync on a leader, which also waits until a quorum has confirmed that it still leads.
    Sync { origin: Origin, body: Box<[u8]> },
    /// An answer that needs no transaction but keeps its place.
    Refusal { origin: Origin, err: ErrorCode },
    /// The end of a session that only this server knows.
    CloseLocal { origin: Origin },
}

impl Pending {
    /// A transaction that this server has not made for a client of its own.
    pub(crate) fn txn(record: TxnRecord) -> Self {
        Pending::Txn { record, origin: None, request: None }
    }

    /// The transaction, if this item is one.
    pub(crate) fn record(&self) -> Option<&TxnRecord> {
        match self {
            Pending::Txn { record, .. } => Some(record),
            _ => None,
        }
    }

    /// The client that gets the reply, if it is one of this server.
    pub(crate) fn origin(&self) -> Option<&Origin> {
        match self {
            Pending::Txn { origin, .. } => origin.as_ref(),
            Pending::Read { origin, .. }
            | Pending::Sync { origin, .. }
            | Pending::Refusal { origin, .. }
            | Pending::CloseLocal { origin } => Some(origin),
        }
    }

    /// Whether the item waits for no commit after `committed`.
    pub(crate) fn is_ready(&self, committed: Zxid) -> bool {
        self.record().is_none_or(|record| record.header.zxid <= committed)
    }

    /// The work of processing the item, in nodes.
    pub(crate) fn cost(&self) -> usize {
        let nodes = match self {
            Pending::Txn { record, .. } => match &record.txn {
                Txn::Multi(parts) => parts.len(),
                Txn::CloseSession { paths } => paths.as_ref().map_or(0, Vec::len),
                _ => 1,
            },
            // The length stands for the number of paths.
            Pending::Read { body, .. } => body.len() / 64,
            Pending::Sync { .. } | Pending::Refusal { .. } | Pending::CloseLocal { .. } => 1,
        };
        nodes.max(1)
    }
}

/// The origin of a request.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Origin {
    pub(crate) conn: ConnId,
    pub(crate) session: SessionId,
    pub(crate) xid: i32,
    pub(crate) op: OpCode,
    pub(crate) received_us: i64,
    /// The handshake's read-only octet, which the answer mirrors.
    pub(crate) with_read_only: bool,
    /// See [`crate::read::Client::has_read_features`].
    pub(crate) has_read_features: bool,
    /// How to answer a write of ClickHouse's dialect; `None` for other requests.
    pub(crate) plan: Option<PlanId>,
}

impl Origin {
    pub(crate) fn of(request: &Forwarded) -> Self {
        Origin {
            conn: request.conn,
            session: request.session,
            xid: request.xid,
            op: request.op,
            received_us: request.received_us,
            with_read_only: false,
            has_read_features: request.has_read_features,
            plan: None,
        }
    }

    /// The request again, without its body.
    pub(crate) fn request(&self, ids: Arc<[Id]>) -> Forwarded {
        let Origin { conn, session, xid, op, received_us, has_read_features, .. } = *self;
        Forwarded { conn, session, xid, op, ids, has_read_features, received_us, body: 0..0 }
    }

    /// The request as a leader takes it.
    pub(crate) fn for_leader(&self, body: &[u8], ids: Option<Arc<[Id]>>) -> ForwardedRequest {
        let Origin { session, xid, op, .. } = *self;
        if self.plan.is_some() {
            let wrapped = crate::clickhouse::wrap(op, body);
            return ForwardedRequest::new(session, xid, OpCode::Multi.code(), &wrapped, ids);
        }
        ForwardedRequest::new(session, xid, op.code(), body, ids)
    }

    /// A handshake is answered as a request for a session.
    pub(crate) fn of_connect(connect: &Connect) -> Self {
        Origin {
            conn: connect.conn,
            session: connect.session,
            xid: 0,
            op: OpCode::CreateSession,
            received_us: connect.received_us,
            with_read_only: connect.with_read_only,
            has_read_features: false,
            plan: None,
        }
    }
}
