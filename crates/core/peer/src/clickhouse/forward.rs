//! How a learner forwards a write of the dialect.
//!
//! Java's leader never answers an unknown opcode, and its observer master drops it. So the request
//! travels as a multi whose first part has an unknown type. Every server passes that on, and a
//! leader without the dialect logs MARSHALLINGERROR for it. No learner has to know its leader.

use proto::clickhouse::Dialect;
use proto::jute::Reader;
use proto::{MultiHeader, OpCode, Request, RequestError};

/// The type of the first part. Its header has the request's opcode in place of an error, and the
/// request's record follows.
const WRAPPER: i32 = 0x6f78_0500;

/// The body of the multi that carries a request.
pub(crate) fn wrap(op: OpCode, body: &[u8]) -> Vec<u8> {
    let mut wrapped = Vec::new();
    MultiHeader { op: WRAPPER, done: false, err: op.code() }.encode(&mut wrapped);
    wrapped.extend_from_slice(body);
    wrapped
}

/// The body that [`wrap`] was given.
pub(crate) fn unwrap(wrapped: &[u8]) -> &[u8] {
    let mut reader = Reader::new(wrapped);
    MultiHeader::decode(&mut reader).map_or(&[], |_| reader.remaining())
}

/// Reads what a learner has forwarded. Only a wrapped request may use the dialect: Java forwards
/// any multi, but could not answer one of these.
pub(crate) fn decode_forwarded<'a>(
    dialect: Dialect,
    op: OpCode,
    r: &mut Reader<'a>,
) -> Result<Request<'a>, RequestError> {
    let mut inner = r.clone();
    if dialect == Dialect::ClickHouse
        && op == OpCode::Multi
        && let Ok(MultiHeader { op: WRAPPER, done: false, err }) = MultiHeader::decode(&mut inner)
    {
        let op = OpCode::from_code(err).filter(|op| op.is_clickhouse() || *op == OpCode::Multi);
        let op = op.ok_or(RequestError::NotInMulti(err))?;
        return Request::decode_in(dialect, op, &mut inner);
    }
    Request::decode(op, r)
}
