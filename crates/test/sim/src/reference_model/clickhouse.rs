//! ClickHouse's writes in the reference model.

use proto::clickhouse::{Dialect, Operation};
use proto::jute::{Put, Reader};
use proto::path::is_within;
use proto::{CreateRequest, ErrorCode, MultiHeader, OpCode, Request, SubRequest, Txn, perms};
use tree::Applied;

use super::{Draft, above, next};
use crate::history::Call;

pub(super) fn no_change() -> Txn {
    Txn::Check { path: "/".into(), version: -1 }
}

impl Draft<'_> {
    pub(super) fn clickhouse_alone(&mut self, operation: &Operation<'_>) -> Result<Txn, ErrorCode> {
        let txns = self.clickhouse(operation)?;
        Ok(match &txns[..] {
            [change] if *change != no_change() => change.clone(),
            _ => Txn::Multi(txns),
        })
    }

    pub(super) fn clickhouse(&mut self, operation: &Operation<'_>) -> Result<Vec<Txn>, ErrorCode> {
        use ErrorCode::{BadVersion, NoNode, NodeExists, NotEmpty};
        let unless = |result, accepted: &[ErrorCode]| match result {
            Err(code) if accepted.contains(&code) => Ok(no_change()),
            result => result,
        };
        let txn = match operation {
            Operation::CreateIfNotExists(create) => {
                let create = CreateRequest { op: OpCode::Create, ..create.clone() };
                unless(self.create(&create), &[NodeExists])?
            }
            Operation::TryRemove { path, version } => {
                unless(self.delete(path, *version), &[NoNode, BadVersion, NotEmpty])?
            }
            Operation::RemoveRecursive { path, limit } => return self.remove_all(path, *limit),
            Operation::CheckNotExists { path, version } => match self.check(path, *version) {
                Ok(_) => return Err(NodeExists),
                failure => unless(failure, &[NoNode, BadVersion])?,
            },
            // The clients compare these fields only.
            Operation::CheckStat { path, version, stat } => {
                self.check(path, *version)?;
                let node = self.find(path)?;
                next(node.children as i32, stat.num_children)?;
                next(2 * node.cversion - node.children as i32, stat.cversion)?;
                no_change()
            }
            other => unreachable!("no client here writes with {other:?}"),
        };
        Ok(vec![txn])
    }

    fn remove_all(&mut self, top: &str, limit: u32) -> Result<Vec<Txn>, ErrorCode> {
        if let Ok(parent) = self.find(above(top)) {
            self.may(&parent, perms::DELETE)?;
        }
        let mut paths = vec![top.to_owned()];
        let mut at = 0;
        while let Some(path) = paths.get(at).cloned() {
            let children = self.tree.find(&path).map(|id| self.tree.node(id).children());
            paths.extend(children.into_iter().flatten().map(|name| format!("{path}/{name}")));
            at += 1;
        }
        paths.extend(self.changed.keys().filter(|path| is_within(path, top)).cloned());
        paths.retain(|path| self.find(path).is_ok());
        paths.sort_unstable_by(|one, other| other.cmp(one));
        paths.dedup();
        if paths.is_empty() {
            return Ok(vec![no_change()]);
        }
        if paths.len() > limit as usize {
            return Err(ErrorCode::NotEmpty);
        }
        let remove = |path: &String| {
            self.may(&self.find(path)?, perms::DELETE)?;
            self.delete(path, -1)
        };
        paths.iter().map(remove).collect()
    }
}

/// The body of the reply to a successful write of the dialect; `None` for any other call.
/// `put_result` appends the reply for one of ZooKeeper's transactions.
pub(crate) fn clickhouse_reply(
    call: &Call,
    txn: &Txn,
    applied: &Applied,
    put_result: fn(&Txn, &Applied, &mut Vec<u8>),
) -> Option<Vec<u8>> {
    let request = Request::decode_in(Dialect::ClickHouse, call.op, &mut Reader::new(&call.body));
    let request = request.ok().filter(|it| it.is_clickhouse_write() && applied.err == 0)?;
    let mut out = Vec::new();
    let put_path = |operation: &Operation<'_>, txn: &Txn, out: &mut Vec<u8>| match txn {
        _ if operation.op() != OpCode::CreateIfNotExists => {}
        Txn::Create(create) => out.put_string(Some(&create.path)),
        _ => out.put_string(Some(operation.path())),
    };
    match (&request, txn) {
        (Request::ClickHouse(operation), _) => put_path(operation, txn, &mut out),
        (Request::Multi(multi), Txn::Multi(txns)) => {
            let mut results = txns.iter().zip(&applied.parts);
            for part in &multi.parts {
                let (txn, applied) = results.find(|(txn, _)| match txn {
                    Txn::Delete { path } => part.path() == Some(path),
                    _ => true,
                })?;
                let op = match part.op() {
                    OpCode::CreateTtl | OpCode::CreateContainer => OpCode::Create2,
                    op => op,
                };
                MultiHeader { op: op.code(), done: false, err: 0 }.encode(&mut out);
                match part {
                    SubRequest::ClickHouse(operation) => put_path(operation, txn, &mut out),
                    _ => put_result(txn, applied, &mut out),
                }
            }
            MultiHeader::END.encode(&mut out);
        }
        _ => return None,
    }
    Some(out)
}
