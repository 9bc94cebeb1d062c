//! A write on its way to a zxid: who has asked for it, and what its transaction is made of.

use proto::{ErrorCode, Id, Request, SessionId, Txn};
use zab::wire::ForwardedRequest;

use crate::sessions::table::Owner;
use crate::write::pending::Origin;

/// A request that is to be given a zxid.
pub(crate) struct Submission<'a> {
    pub(crate) session: SessionId,
    /// The client's xid.
    pub(crate) cxid: i32,
    /// The server through which the request came.
    pub(crate) owner: Owner,
    /// The recipient of the reply, if it is a client of this server.
    pub(crate) origin: Option<Origin>,
    /// What that client has asked, if this server leads an ensemble.
    pub(crate) request: Option<ForwardedRequest>,
    /// The client's authenticated identities.
    pub(crate) ids: &'a [Id],
    pub(crate) what: Prepared<'a>,
}

/// What a transaction is made of.
pub(crate) enum Prepared<'a> {
    /// A ready transaction.
    Txn(Txn),
    /// A client's request.
    Request(Request<'a>),
    /// A node found by the container sweep.
    DeleteContainer(String),
    /// A refused request, which still takes a zxid.
    Refused(ErrorCode),
}

impl Prepared<'_> {
    /// The error for a request that Java fails on, or whose transaction is too large.
    /// MARSHALLINGERROR for a write of ClickHouse's dialect means that the leader lacks the dialect.
    pub(crate) fn unreadable_error(&self) -> ErrorCode {
        match self {
            Prepared::Request(request) if request.is_clickhouse_write() => ErrorCode::BadArguments,
            _ => ErrorCode::MarshallingError,
        }
    }
}

impl<'a> Submission<'a> {
    /// A submission by a client of this server.
    pub(crate) fn of(
        origin: &Origin,
        request: Option<ForwardedRequest>,
        ids: &'a [Id],
        what: Prepared<'a>,
    ) -> Self {
        let Origin { session, xid: cxid, .. } = *origin;
        Submission { session, cxid, owner: Owner::Here, origin: Some(*origin), request, ids, what }
    }

    /// A submission by the server itself.
    pub(crate) fn by_server(session: SessionId, what: Prepared<'a>) -> Self {
        Submission {
            session,
            cxid: 0,
            owner: Owner::Here,
            origin: None,
            request: None,
            ids: &[],
            what,
        }
    }
}
