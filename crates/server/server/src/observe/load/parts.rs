//! Finds the paths that a request names, without decoding or allocating.
//!
//! Invariant: every part that `proto` would decode is found, because the permission to change the
//! limits of tenants depends on it.

use proto::jute::{Error, Reader};
use proto::{CreateMode, MultiHeader, OpCode};

/// A request with a path, or one part of a multi.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Part<'a> {
    pub(crate) op: OpCode,
    /// The path as it was sent, not validated.
    pub(crate) path: &'a [u8],
    /// The fields behind the path.
    pub(crate) fields: &'a [u8],
}

impl Part<'_> {
    /// The size on the wire, with its share of the headers.
    pub(crate) fn bytes(&self) -> u64 {
        (16 + self.path.len() + self.fields.len()) as u64
    }

    pub(crate) fn creates_ephemeral(&self) -> bool {
        is_create(self.op)
            && create_flags(&mut Reader::new(self.fields)).is_ok_and(|flags| {
                CreateMode::from_flags(flags).is_some_and(|mode| mode.is_ephemeral())
            })
    }
}

/// The first field of a body, taken as a path.
#[inline]
pub(crate) fn first_path(body: &[u8]) -> Option<&[u8]> {
    Reader::new(body).buffer().ok()?
}

/// A request's body from its path on.
#[inline]
pub(crate) fn from_path(op: OpCode, body: &[u8]) -> &[u8] {
    body.get(bytes_before_path(op)..).unwrap_or_default()
}

fn bytes_before_path(op: OpCode) -> usize {
    if op == OpCode::ListWithOptions { size_of::<i32>() } else { 0 }
}

/// Visits the parts up to the first malformed one, which the request's execution reports.
#[inline]
pub(crate) fn for_each_part<'a>(op: OpCode, body: &'a [u8], mut visit: impl FnMut(Part<'a>)) {
    if matches!(op, OpCode::Multi | OpCode::MultiRead) {
        let mut reader = Reader::new(body);
        while let Ok(Some(part)) = next_part(&mut reader) {
            visit(part);
        }
    } else if (op.path_access().is_some()
        || matches!(op, OpCode::AddWatch | OpCode::CheckWatches | OpCode::RemoveWatches))
        && let body = from_path(op, body)
        && let Some(path) = first_path(body)
    {
        visit(Part { op, path, fields: &body[4 + path.len()..] });
    }
}

fn next_part<'a>(reader: &mut Reader<'a>) -> Result<Option<Part<'a>>, Error> {
    let header = MultiHeader::decode(reader)?;
    let Some(op) = OpCode::from_code(header.op).filter(|_| !header.done) else { return Ok(None) };
    reader.slice(bytes_before_path(op))?;
    let path = reader.buffer()?.unwrap_or_default();
    let rest = reader.remaining();
    let fixed_bytes = match op {
        _ if is_create(op) => {
            create_flags(reader)?;
            if op == OpCode::CreateTtl { size_of::<i64>() } else { 0 }
        }
        OpCode::SetData => {
            reader.buffer()?;
            size_of::<i32>()
        }
        OpCode::Delete
        | OpCode::Check
        | OpCode::CheckNotExists
        | OpCode::RemoveRecursive
        | OpCode::TryRemove
        | OpCode::ListRecursive => size_of::<i32>(),
        OpCode::GetData | OpCode::GetChildren | OpCode::Exists | OpCode::GetChildren2 => {
            size_of::<bool>()
        }
        // A version and a stat.
        OpCode::CheckStat => 72,
        // Their options, see `proto::clickhouse::ListRequest`.
        OpCode::FilteredList => 2,
        OpCode::ListWithData => 4,
        OpCode::ListWithOptions => 10,
        _ => return Ok(None),
    };
    reader.slice(fixed_bytes)?;
    Ok(Some(Part { op, path, fields: &rest[..rest.len() - reader.remaining().len()] }))
}

fn is_create(op: OpCode) -> bool {
    matches!(
        op,
        OpCode::Create
            | OpCode::Create2
            | OpCode::CreateContainer
            | OpCode::CreateTtl
            | OpCode::CreateIfNotExists
    )
}

/// Skips the data and the ACL of a create.
fn create_flags(reader: &mut Reader<'_>) -> Result<i32, Error> {
    reader.buffer()?;
    for _ in 0..reader.count()?.unwrap_or(0) {
        reader.i32()?;
        reader.buffer()?;
        reader.buffer()?;
    }
    reader.i32()
}

#[cfg(test)]
mod tests {
    use proto::Request;
    use proto::clickhouse::{ANY_STAT, Dialect, ListRequest, Operation};
    use testkit::client::request;

    use super::*;

    /// Whatever byte of a multi is changed, the paths agree with the decoder's as long as it
    /// accepts the request.
    #[test]
    fn no_decodable_part_is_missed() {
        let path = Some("/p");
        let acl = request::open_acl();
        let parts = [
            (OpCode::Create2, request::create(path, Some(b"x"), Some(&acl), 1)),
            (OpCode::CreateTtl, request::create_ttl(path, None, Some(&acl), 5, 9)),
            (OpCode::SetData, request::set_data(path, Some(b"y"), -1)),
            (OpCode::Check, request::path_version(path, 0)),
            (OpCode::CreateIfNotExists, request::create(path, Some(b"x"), Some(&acl), 1)),
            (OpCode::CheckNotExists, request::path_version(path, 0)),
            (OpCode::RemoveRecursive, request::path_version(path, 9)),
            (OpCode::TryRemove, request::path_version(path, 0)),
            encoded(Operation::CheckStat { path: "/p".into(), version: 0, stat: ANY_STAT.into() }),
            (OpCode::Delete, request::path_version(Some("/last"), -1)),
        ];
        compare_with_decoder(&parts);
        let lists = [
            OpCode::FilteredList,
            OpCode::ListWithData,
            OpCode::ListRecursive,
            OpCode::ListWithOptions,
        ];
        let mut parts =
            Vec::from(lists.map(|op| encoded(Operation::List(ListRequest::new(op, "/p".into())))));
        parts.extend(
            [OpCode::Exists, OpCode::GetChildren2, OpCode::GetData]
                .map(|op| (op, request::path_watch(path, true))),
        );
        compare_with_decoder(&parts);
    }

    fn encoded(operation: Operation<'_>) -> (OpCode, Vec<u8>) {
        let request = Request::ClickHouse(operation);
        let mut body = Vec::new();
        request.encode(&mut body);
        (request.op(), body)
    }

    fn compare_with_decoder(parts: &[(OpCode, Vec<u8>)]) {
        let parts = parts.iter().map(|(op, body)| request::Part::new(*op, body.clone()));
        let valid = request::multi(&Vec::from_iter(parts));
        let mut compared = 0;
        for (at, byte) in (0..valid.len()).flat_map(|at| [0, 1, 2, 19, 0xff].map(|byte| (at, byte)))
        {
            let mut body = valid.clone();
            body[at] = byte;
            let decoded =
                Request::decode_in(Dialect::ClickHouse, OpCode::Multi, &mut Reader::new(&body));
            let Ok(Request::Multi(multi)) = decoded else { continue };
            let mut found = Vec::new();
            for_each_part(OpCode::Multi, &body, |part| {
                found.push(String::from_utf8_lossy(part.path))
            });
            let expected: Vec<_> =
                multi.parts.iter().map(|part| part.path().unwrap_or("")).collect();
            assert_eq!(found, expected, "byte {at} = {byte}");
            compared += 1;
        }
        assert!(compared > valid.len());
    }
}
