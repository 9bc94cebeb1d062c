//! The writes of ClickHouse's dialect.

use proto::clickhouse::Operation;
use proto::{CreateRequest, OpCode, Request, Stat, SubRequest};

use super::ClickHouse;
use crate::path::Chroot;
use crate::{Error, NewNode, Op, OpResult, Pending};

/// One part of a transaction; see [`ClickHouse::multi`].
#[derive(Debug, Clone)]
#[non_exhaustive]
#[allow(missing_docs, reason = "as in the methods of ClickHouse")]
pub enum Change<'a> {
    /// One of ZooKeeper's operations.
    Op(Op<'a>),
    CreateIfNotExists {
        path: &'a str,
        node: NewNode<'a>,
    },
    RemoveRecursive {
        path: &'a str,
        limit: u32,
    },
    TryRemove {
        path: &'a str,
        version: Option<i32>,
    },
    CheckNotExists {
        path: &'a str,
        version: Option<i32>,
    },
    CheckStat {
        path: &'a str,
        stat: Stat,
    },
}

impl<'a> From<Op<'a>> for Change<'a> {
    fn from(op: Op<'a>) -> Self {
        Change::Op(op)
    }
}

/// Under a leader that lacks these requests, a write fails with UNIMPLEMENTED and changes nothing.
impl ClickHouse<'_> {
    /// Creates a node, or leaves an existing one as it is. Returns its path. It cannot have a TTL.
    pub fn create_if_not_exists<'a>(
        &self,
        path: &'a str,
        node: impl Into<NewNode<'a>>,
    ) -> Pending<String> {
        let chroot = self.reads.client.chroot().clone();
        self.send(&Change::CreateIfNotExists { path, node: node.into() }, move |r| {
            Ok(chroot.strip(&r.string()?.unwrap_or_default()).to_owned())
        })
    }

    /// Deletes a node with all its descendants atomically. A missing node is no error.
    ///
    /// Fails with NOTEMPTY if these are more than `limit` nodes, or more than the server removes at
    /// once: [`REMOVED_NODES_MAX`](super::REMOVED_NODES_MAX), whose paths fit into `jute.maxbuffer`.
    pub fn remove_recursive(&self, path: &str, limit: u32) -> Pending<()> {
        self.send(&Change::RemoveRecursive { path, limit }, |_| Ok(()))
    }

    /// Deletes a node unless it is missing, has another version or has children. None of these is
    /// an error.
    pub fn try_remove(&self, path: &str, version: Option<i32>) -> Pending<()> {
        self.send(&Change::TryRemove { path, version }, |_| Ok(()))
    }

    /// Fails with NODEEXISTS if the node exists with this version.
    pub fn check_not_exists(&self, path: &str, version: Option<i32>) -> Pending<()> {
        self.send(&Change::CheckNotExists { path, version }, |_| Ok(()))
    }

    /// Fails with BADVERSION unless each field of `stat` is that of the node, or -1 as in
    /// [`ANY_STAT`](super::ANY_STAT).
    pub fn check_stat(&self, path: &str, stat: Stat) -> Pending<()> {
        self.send(&Change::CheckStat { path, stat }, |_| Ok(()))
    }

    /// As [`Client::multi`](crate::Client::multi). A result does not say whether its part found
    /// something to change.
    pub fn multi(&self, changes: &[Change<'_>]) -> Pending<Vec<OpResult>> {
        let client = self.reads.client;
        let paths = changes.iter().map(|change| change.path().to_owned()).collect();
        match changes.iter().map(|change| change.part(client.chroot())).collect() {
            Ok(parts) => client.send_multi(parts, paths),
            Err(error) => Pending::rejected(error),
        }
    }

    fn send<T>(
        &self,
        change: &Change<'_>,
        read: impl FnOnce(&mut proto::jute::Reader<'_>) -> Result<T, Error> + Send + 'static,
    ) -> Pending<T> {
        let client = self.reads.client;
        match change.part(client.chroot()) {
            Ok(SubRequest::ClickHouse(operation)) => {
                client.request(&Request::ClickHouse(operation), Some(change.path()), read)
            }
            Ok(_) => unreachable!("ZooKeeper's operations are sent by Client"),
            Err(error) => Pending::rejected(error),
        }
    }
}

impl<'a> Change<'a> {
    fn path(&self) -> &'a str {
        match self {
            Change::Op(op) => op.path(),
            Change::CreateIfNotExists { path, .. }
            | Change::RemoveRecursive { path, .. }
            | Change::TryRemove { path, .. }
            | Change::CheckNotExists { path, .. }
            | Change::CheckStat { path, .. } => path,
        }
    }

    fn part(&self, chroot: &Chroot) -> Result<SubRequest<'a>, Error> {
        let any = |version: &Option<i32>| version.unwrap_or(-1);
        Ok(SubRequest::ClickHouse(match self {
            Change::Op(op) => return op.request(chroot),
            Change::CreateIfNotExists { path, node } => {
                let create = node.request(path, chroot, false)?;
                if create.op == OpCode::CreateTtl {
                    return Err(Error::bad_argument("createIfNotExists cannot set a TTL"));
                }
                let op = OpCode::CreateIfNotExists;
                Operation::CreateIfNotExists(CreateRequest { op, ..create })
            }
            Change::RemoveRecursive { path, limit } => {
                Operation::RemoveRecursive { path: chroot.checked(path)?, limit: *limit }
            }
            Change::TryRemove { path, version } => {
                Operation::TryRemove { path: chroot.checked(path)?, version: any(version) }
            }
            Change::CheckNotExists { path, version } => {
                Operation::CheckNotExists { path: chroot.checked(path)?, version: any(version) }
            }
            Change::CheckStat { path, stat } => {
                let path = chroot.checked(path)?;
                let stat = Box::new(*stat);
                Operation::CheckStat { path, version: -1, stat }
            }
        }))
    }
}
