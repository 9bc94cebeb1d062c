//! The requests that ClickHouse adds to the protocol, as ClickHouse Keeper encodes them.
//!
//! [`Request::decode`](crate::Request::decode) knows none of them;
//! [`Request::decode_in`](crate::Request::decode_in) does if the [`Dialect`] has them.

mod features;
mod list;

use std::borrow::Cow;

pub use self::features::{API_VERSION_NODE, FEATURES_NODE, Feature, Features, PARENT_NODE};
pub use self::list::{ListFilter, ListRequest};
use crate::jute::{Put, Reader};
use crate::{CreateRequest, OpCode, RequestError, Stat};

/// The most nodes that the recursive removals of one request delete.
pub const REMOVED_NODES_MAX: u32 = 10_000;

/// The most parts of a multiRead, which in this dialect may exceed `jute.maxbuffer`.
pub(crate) const READ_PARTS_MAX: usize = 1 << 18;

/// Which requests a server understands.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Dialect {
    /// Those of Apache ZooKeeper.
    #[default]
    ZooKeeper,
    /// Also those of ClickHouse (`oxkeeper.clickhouse`).
    ClickHouse,
}

/// A request, or a part of a multi, that Apache ZooKeeper does not have.
#[derive(Debug, Clone, PartialEq, Eq)]
#[allow(missing_docs, reason = "fields are named as in ZooKeeper's requests")]
pub enum Operation<'a> {
    /// One of the four lists.
    List(ListRequest<'a>),
    /// Fails if the node exists, or with a `version` other than -1 if it has that version.
    CheckNotExists { path: Cow<'a, str>, version: i32 },
    /// As check, and compares each field of `stat` that is not -1.
    CheckStat { path: Cow<'a, str>, version: i32, stat: Box<Stat> },
    /// A create that succeeds without a change if the node exists.
    CreateIfNotExists(CreateRequest<'a>),
    /// Deletes a subtree of at most `limit` nodes, if it exists.
    RemoveRecursive { path: Cow<'a, str>, limit: u32 },
    /// A delete that succeeds without a change if the node is missing, has another version or has
    /// children.
    TryRemove { path: Cow<'a, str>, version: i32 },
    /// Only in a multiRead: exists or getChildren2.
    Read { op: OpCode, path: Cow<'a, str>, watch: bool },
}

impl<'a> Operation<'a> {
    pub(crate) fn decode(op: OpCode, r: &mut Reader<'a>) -> Result<Self, RequestError> {
        Ok(match op {
            OpCode::CheckNotExists => {
                Operation::CheckNotExists { path: path(r)?, version: r.i32()? }
            }
            OpCode::CheckStat => {
                let (path, version) = (path(r)?, r.i32()?);
                Operation::CheckStat { path, version, stat: Box::new(Stat::decode(r)?) }
            }
            OpCode::CreateIfNotExists => {
                let create = CreateRequest::decode(op, r)?;
                create.path.as_ref().ok_or(RequestError::Null("a path"))?;
                Operation::CreateIfNotExists(create)
            }
            OpCode::RemoveRecursive => {
                Operation::RemoveRecursive { path: path(r)?, limit: r.i32()? as u32 }
            }
            OpCode::TryRemove => Operation::TryRemove { path: path(r)?, version: r.i32()? },
            OpCode::Exists | OpCode::GetChildren2 => {
                Operation::Read { op, path: path(r)?, watch: r.bool()? }
            }
            _ => Operation::List(ListRequest::decode(op, r)?),
        })
    }

    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Operation::List(list) => list.encode(out),
            Operation::CreateIfNotExists(create) => create.encode(out),
            Operation::CheckNotExists { path, version }
            | Operation::TryRemove { path, version } => {
                out.put_string(Some(path));
                out.put_i32(*version);
            }
            Operation::CheckStat { path, version, stat } => {
                out.put_string(Some(path));
                out.put_i32(*version);
                stat.encode(out);
            }
            Operation::RemoveRecursive { path, limit } => {
                out.put_string(Some(path));
                out.put_i32(*limit as i32);
            }
            Operation::Read { path, watch, .. } => {
                out.put_string(Some(path));
                out.put_bool(*watch);
            }
        }
    }

    /// The operation that goes into the header.
    pub fn op(&self) -> OpCode {
        match self {
            Operation::List(list) => list.op,
            Operation::CheckNotExists { .. } => OpCode::CheckNotExists,
            Operation::CheckStat { .. } => OpCode::CheckStat,
            Operation::CreateIfNotExists(_) => OpCode::CreateIfNotExists,
            Operation::RemoveRecursive { .. } => OpCode::RemoveRecursive,
            Operation::TryRemove { .. } => OpCode::TryRemove,
            Operation::Read { op, .. } => *op,
        }
    }

    /// The node that it names.
    pub fn path(&self) -> &str {
        match self {
            Operation::List(list) => &list.path,
            Operation::CreateIfNotExists(create) => create.path.as_deref().unwrap_or_default(),
            Operation::CheckNotExists { path, .. }
            | Operation::CheckStat { path, .. }
            | Operation::RemoveRecursive { path, .. }
            | Operation::TryRemove { path, .. }
            | Operation::Read { path, .. } => path,
        }
    }
}

/// What [`Operation::CheckStat`] takes to compare nothing.
pub const ANY_STAT: Stat = Stat {
    czxid: crate::Zxid(-1),
    mzxid: crate::Zxid(-1),
    ctime_ms: -1,
    mtime_ms: -1,
    version: -1,
    cversion: -1,
    aversion: -1,
    ephemeral_owner: -1,
    data_length: -1,
    num_children: -1,
    pzxid: crate::Zxid(-1),
};

fn path<'a>(r: &mut Reader<'a>) -> Result<Cow<'a, str>, RequestError> {
    r.string()?.ok_or(RequestError::Null("a path"))
}
