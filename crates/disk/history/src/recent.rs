//! The latest transactions, in memory.

use std::collections::VecDeque;
use std::sync::Arc;

use peer::changes::{AppliedTxns, ChangeKind};
use proto::{TxnHeader, Zxid};

use crate::Error;

/// The memory of a batch that its contents do not account for.
const BATCH_OVERHEAD_BYTES: usize = 128;

/// Every transaction after `start`, up to a limit of memory.
#[derive(Debug, Default)]
pub(crate) struct Recent {
    start: Zxid,
    /// Each batch with its last zxid.
    batches: VecDeque<(Zxid, Arc<AppliedTxns>)>,
    bytes: usize,
    /// No ACL was set after this zxid.
    pub(crate) acls_stable_after: Zxid,
}

impl Recent {
    pub(crate) fn push(&mut self, batch: AppliedTxns) {
        let Some(last) = batch.records.last().map(|record| record.header.zxid) else { return };
        if batch.changes.iter().any(|change| matches!(change.kind, ChangeKind::SetAcl { .. })) {
            self.acls_stable_after = last;
        }
        self.bytes += batch.bytes + BATCH_OVERHEAD_BYTES;
        self.batches.push_back((last, Arc::new(batch)));
    }

    /// Moves the oldest batches to `evicted` until the rest fits.
    pub(crate) fn shrink(&mut self, max_bytes: usize, evicted: &mut Vec<Arc<AppliedTxns>>) {
        while self.bytes > max_bytes
            && let Some((last, batch)) = self.batches.pop_front()
        {
            self.start = last;
            self.bytes -= batch.bytes + BATCH_OVERHEAD_BYTES;
            evicted.push(batch);
        }
    }

    /// Starts anew unless the last transaction here is `applied`: the tree was replaced, or changed
    /// without recording.
    pub(crate) fn align(&mut self, applied: Zxid, evicted: &mut Vec<Arc<AppliedTxns>>) {
        if self.batches.back().map_or(self.start, |(last, _)| *last) != applied {
            self.shrink(0, evicted);
            (self.start, self.acls_stable_after) = (applied, applied);
        }
    }

    pub(crate) fn covers(&self, position: Zxid) -> bool {
        self.start <= position
    }

    /// About `max_bytes` of the batches that reach beyond a covered position.
    pub(crate) fn after(
        &self,
        position: Zxid,
        max_bytes: usize,
    ) -> Result<Vec<Arc<AppliedTxns>>, Error> {
        if !self.knows(position) {
            return Err(Error::Unknown { position });
        }
        let first = self.batches.partition_point(|(last, _)| *last <= position);
        let mut bytes = 0;
        let fitting = self.batches.range(first..).take_while(|(_, batch)| {
            bytes += batch.bytes;
            bytes - batch.bytes < max_bytes
        });
        Ok(fitting.map(|(_, batch)| batch.clone()).collect())
    }

    pub(crate) fn header(&self, zxid: Zxid) -> Option<TxnHeader> {
        let (_, batch) =
            self.batches.get(self.batches.partition_point(|(last, _)| *last < zxid))?;
        let at = batch.records.binary_search_by_key(&zxid, |record| record.header.zxid).ok()?;
        Some(batch.records[at].header)
    }

    /// The start of an epoch is a position, although it is no transaction.
    fn knows(&self, position: Zxid) -> bool {
        position == self.start || position.counter() == 0 || self.header(position).is_some()
    }
}
