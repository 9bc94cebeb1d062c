//! Metrics that are derived from the content of transactions.

use peer::LogBatch;
use proto::jute::{Error, Reader};
use proto::{OpCode, TxnHeader, path};

use super::{Advanced, Basic, Counter, KeyedSummary, Metrics, Runs, namespace};

/// The totals of one batch.
#[derive(Default)]
struct Sums {
    /// Nodes whose state was kept ahead of the tree (`ChangeRecord`s).
    changes: i64,
    closed_sessions: usize,
    /// Bytes written below `namespace`, one sample per write. Consecutive writes mostly share it.
    writes: Runs,
    namespace: Vec<u8>,
}

impl Metrics {
    /// Counts the transactions of a batch that is being logged. Every member sees all of them here.
    pub(crate) fn logging(&self, batch: &LogBatch, prep_ms: Option<i64>) {
        let mut sums = Sums::default();
        for (_, record) in batch.records() {
            // Undecodable records are not counted; replay reports them.
            let _ = self.record(&mut Reader::new(record), &mut sums);
        }
        self.publish(&mut sums);
        self.count(Counter::OutstandingChangesQueued, sums.changes);
        self.count(Counter::OutstandingChangesRemoved, sums.changes);
        let Some(prep_ms) = prep_ms else { return };
        // Proposing is part of the same step here.
        self.basic(Basic::ProposalProcessTime).add_times(0, batch.len());
        self.advanced(Advanced::CloseSessionPrepTime).add_times(prep_ms, sums.closed_sessions);
        self.basic(Basic::PrepProcessTime).add_times(prep_ms, batch.len());
    }

    /// A member writes `/zookeeper/config` without a transaction when it begins to serve.
    pub(crate) fn config_written(&self, data_bytes: usize) {
        let bytes = (path::CONFIG.len() + data_bytes) as i64;
        self.keyed(KeyedSummary::WritePerNamespace, "zookeeper", bytes);
    }

    fn record(&self, record: &mut Reader<'_>, sums: &mut Sums) -> Result<(), Error> {
        let header = TxnHeader::decode(record)?;
        self.txn(header.op, record, sums)
    }

    fn txn(&self, op: i32, body: &mut Reader<'_>, sums: &mut Sums) -> Result<(), Error> {
        match OpCode::from_code(op) {
            Some(
                OpCode::Create | OpCode::Create2 | OpCode::CreateContainer | OpCode::CreateTtl,
            ) => {
                sums.changes += 2;
                self.write(body, true, sums)?;
            }
            Some(OpCode::Delete | OpCode::DeleteContainer) => {
                sums.changes += 2;
                self.write(body, false, sums)?;
            }
            Some(OpCode::SetData | OpCode::Reconfig) => {
                sums.changes += 1;
                self.write(body, true, sums)?;
            }
            Some(OpCode::SetAcl) => sums.changes += 1,
            Some(OpCode::CloseSession) => {
                sums.closed_sessions += 1;
                let ephemerals = body.count().ok().flatten().unwrap_or(0);
                sums.changes += 2 * ephemerals as i64;
            }
            Some(OpCode::Multi) => {
                for _ in 0..body.count()?.unwrap_or(0) {
                    let op = body.i32()?;
                    let part = body.buffer()?.unwrap_or_default();
                    self.txn(op, &mut Reader::new(part), sums)?;
                }
            }
            Some(other) => debug_assert!(!other.is_tree_write(), "{other:?} is not counted"),
            None => {}
        }
        Ok(())
    }

    fn write(&self, body: &mut Reader<'_>, has_data: bool, sums: &mut Sums) -> Result<(), Error> {
        let path = body.buffer()?.unwrap_or_default();
        let data = if has_data { body.buffer()? } else { None };
        let Some(namespace) = namespace(path) else { return Ok(()) };
        if sums.namespace != namespace {
            self.publish(sums);
            sums.namespace = namespace.to_owned();
        }
        sums.writes.add((path.len() + data.map_or(0, <[u8]>::len)) as i64, 1);
        Ok(())
    }

    fn publish(&self, sums: &mut Sums) {
        if !sums.writes.is_empty() {
            let namespace = String::from_utf8_lossy(&sums.namespace);
            self.keyed_runs(KeyedSummary::WritePerNamespace, &namespace, &sums.writes);
            sums.writes.clear();
        }
    }
}
