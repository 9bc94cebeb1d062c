//! The dialect's reads, alone and in a multiRead.

use proto::clickhouse::Operation;
use proto::{ErrorCode, MultiHeader, SubRequest, perms};

use crate::read::{MULTI_COPIED_BUFFERS, Read, WatchAccess};

/// Looking at a node costs about as much as copying this many bytes.
const VISIT_BYTES: usize = 16;
/// What each part may copy in any case: enough for a getData, whose larger data is shared.
const PART_BYTES: usize = 384;

impl Read<'_> {
    /// Appends the result of an operation.
    pub(crate) fn clickhouse(
        &mut self,
        operation: &Operation<'_>,
        watches: &mut impl WatchAccess,
        out: &mut Vec<u8>,
    ) -> Result<(), ErrorCode> {
        let path = self.select_tree(Some(operation.path()))?;
        match operation {
            Operation::List(list) => self.list(list, watches, out),
            Operation::Read { op, watch, .. } => self.node(*op, path, *watch, watches, out),
            Operation::CheckNotExists { version, .. } => match self.readable(path, perms::READ) {
                Err(ErrorCode::NoNode) => Ok(()),
                node => super::check_other_version(node?.stat().version, *version),
            },
            Operation::CheckStat { version, stat, .. } => {
                super::check_stat(&self.readable(path, perms::READ)?.stat(), *version, stat)
            }
            _ => Err(ErrorCode::MarshallingError),
        }
    }

    /// A multiRead as Keeper answers it: a failed part keeps its type and has no body. ClickHouse
    /// cannot use Java's form of an error here, nor Java's client this one.
    pub(crate) fn clickhouse_multi(
        &mut self,
        parts: &[SubRequest<'_>],
        watches: &mut impl WatchAccess,
        out: &mut Vec<u8>,
    ) -> Result<(), ErrorCode> {
        if !crate::auth::admits_multi(parts.len(), self.client.ids) {
            return Err(ErrorCode::MarshallingError);
        }
        let cost_max = self.buffers(MULTI_COPIED_BUFFERS) + parts.len() * PART_BYTES;
        let mut cost = 0;
        let mut largest = 0;
        for part in parts {
            let start = out.len();
            let splices = self.sharing.splices.len();
            let op = part.op();
            MultiHeader { op: op.code(), done: false, err: 0 }.encode(out);
            let result = match part {
                SubRequest::ClickHouse(operation) if part.is_read() => {
                    self.clickhouse(operation, watches, out)
                }
                SubRequest::GetData { path, watch } | SubRequest::GetChildren { path, watch } => {
                    let path = self.select_tree(path.as_deref())?;
                    self.node(op, path, *watch, watches, out)
                }
                _ => Err(ErrorCode::MarshallingError),
            };
            let part_cost = out.len() - start + std::mem::take(&mut self.visited) * VISIT_BYTES;
            cost += part_cost;
            largest = largest.max(part_cost);
            // One part may be as large as it could be alone.
            if result == Err(ErrorCode::MarshallingError) || cost - largest > cost_max {
                return Err(ErrorCode::MarshallingError);
            }
            if let Err(code) = result {
                out.truncate(start);
                self.sharing.truncate(splices);
                MultiHeader { op: op.code(), done: false, err: code.code() }.encode(out);
            }
            self.check_reply_size(out)?;
        }
        MultiHeader::END.encode(out);
        Ok(())
    }
}
