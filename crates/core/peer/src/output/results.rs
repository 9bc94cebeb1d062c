//! Encodes the results of writes and syncs for their clients.

use proto::jute::{Limits, Put, Reader};
use proto::{ErrorCode, MultiHeader, OpCode, Request, Txn, Zxid};
use tree::Applied;

use crate::read::put_multi_error;
use crate::write::pending::Origin;
use crate::{Frame, read};

/// Appends the body of a successful write's reply.
pub(crate) fn put_result(txn: &Txn, applied: &Applied, out: &mut Vec<u8>) {
    match txn {
        Txn::Create(_) => {
            out.put_string(applied.path.as_deref());
            if applied.op != OpCode::Create.code() {
                put_stat(applied, out);
            }
        }
        Txn::SetData { .. } | Txn::SetAcl { .. } => put_stat(applied, out),
        Txn::Reconfig { data, .. } => {
            out.put_buffer(data.bytes());
            put_stat(applied, out);
        }
        Txn::Multi(_) => put_multi_results(applied, out),
        _ => {}
    }
}

pub(crate) fn put_multi_results(applied: &Applied, out: &mut Vec<u8>) {
    applied.parts.iter().for_each(|part| put_multi_result(part, out));
    MultiHeader::END.encode(out);
}

pub(crate) fn put_multi_result(part: &Applied, out: &mut Vec<u8>) {
    let op = OpCode::from_code(part.op);
    // Every create that replies with a stat is reported as create2.
    let shown = match op {
        Some(OpCode::CreateTtl | OpCode::CreateContainer) => OpCode::Create2.code(),
        Some(OpCode::Error) => return put_multi_error(part.err, out),
        _ => part.op,
    };
    MultiHeader { op: shown, done: false, err: 0 }.encode(out);
    match op {
        Some(OpCode::Create) => out.put_string(part.path.as_deref()),
        Some(OpCode::Create2 | OpCode::CreateTtl | OpCode::CreateContainer) => {
            out.put_string(part.path.as_deref());
            put_stat(part, out);
        }
        Some(OpCode::SetData) => put_stat(part, out),
        _ => {}
    }
}

fn put_stat(applied: &Applied, out: &mut Vec<u8>) {
    applied.stat.unwrap_or_default().encode(out);
}

pub(crate) fn put_sync(
    origin: &Origin,
    body: &[u8],
    limits: Limits,
    zxid: Zxid,
    out: &mut Vec<u8>,
) -> Zxid {
    let mut reader = Reader::with_limits(body, limits);
    match Request::decode(OpCode::Sync, &mut reader) {
        Ok(Request::Sync { path }) => {
            let mut frame = Frame::reply(out, origin.xid, zxid, ErrorCode::Ok);
            frame.body().put_string(path.as_deref());
            frame.end();
            zxid
        }
        _ => read::error(out, origin.xid, zxid, ErrorCode::MarshallingError).zxid,
    }
}
