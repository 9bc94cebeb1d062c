//! The stream of applied transactions that a peer emits on request.

use proto::{Data, Txn, TxnRecord, Writer, Zxid};
use tree::DataTree;

use super::{Change, Restriction, resolve};

/// A batch ends at about this size, so that a reader who holds one holds little.
const BATCH_BYTES: usize = 256 << 10;

/// Consecutive transactions that were committed and applied.
#[derive(Debug, Default)]
pub struct AppliedTxns {
    /// The transactions.
    pub records: Vec<TxnRecord>,
    /// Their changes.
    pub changes: Vec<Change>,
    /// An estimate of the memory that both hold.
    pub bytes: usize,
}

/// How far a peer's history reaches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct CommitState {
    /// Whether the server serves with a quorum. Otherwise `applied` may not be committed.
    pub is_serving: bool,
    /// The last transaction in the tree.
    pub applied: Zxid,
    /// The last transaction in the log files. It may lag behind `applied`.
    pub durable: Zxid,
}

/// Collects what is applied.
#[derive(Debug, Default)]
pub(crate) struct Recorder {
    is_on: bool,
    batches: Vec<AppliedTxns>,
}

impl Recorder {
    pub(crate) fn set_on(&mut self, is_on: bool) {
        self.is_on = is_on;
    }

    /// Takes what was recorded since the last call, in order.
    pub(crate) fn take(&mut self) -> impl Iterator<Item = AppliedTxns> {
        self.batches.drain(..)
    }

    /// Records a transaction. `tree` must be the state before it.
    pub(crate) fn record(&mut self, record: &TxnRecord, tree: &DataTree) {
        if !self.is_on {
            return;
        }
        if self.batches.last().is_none_or(|batch| batch.bytes > BATCH_BYTES) {
            // A batch of one transaction must not reserve room for several.
            let records = Vec::with_capacity(1);
            let changes = Vec::with_capacity(1);
            self.batches.push(AppliedTxns { records, changes, bytes: 0 });
        }
        let batch = self.batches.last_mut().expect("a batch was begun above");
        let first = batch.changes.len();
        resolve(record, tree, &mut batch.changes);
        let change_bytes = |change: &Change| {
            size_of::<Change>()
                + size_of::<Restriction>() * change.restrictions.capacity()
                + change.data().map_or(0, Data::len)
                + change.encoded_bytes().unwrap_or(0)
        };
        batch.bytes += batch.changes[first..].iter().map(change_bytes).sum::<usize>();
        batch.bytes += size_of::<TxnRecord>() + heap_bytes(&record.txn);
        batch.bytes += record.writer.as_ref().map_or(0, Writer::encoded_len);
        batch.records.push(record.clone());
    }
}

/// What a transaction holds besides the data of its changes.
fn heap_bytes(txn: &Txn) -> usize {
    /// The counters of a shared string, and the allocator's rounding.
    const OVERHEAD: usize = 32;
    let acl_bytes = |acl: &proto::AclList| {
        if acl.is_open() {
            0
        } else {
            acl.entries().iter().map(|entry| 3 * OVERHEAD + entry.id.text().len()).sum()
        }
    };
    match txn {
        Txn::Create(create) => OVERHEAD + create.path.len() + acl_bytes(&create.acl),
        Txn::SetAcl { path, acl, .. } => OVERHEAD + path.len() + acl_bytes(acl),
        Txn::Delete { path }
        | Txn::DeleteContainer { path }
        | Txn::SetData { path, .. }
        | Txn::Reconfig { path, .. }
        | Txn::Check { path, .. } => OVERHEAD + path.len(),
        Txn::CloseSession { paths } => {
            paths.iter().flatten().map(|path| OVERHEAD + path.len()).sum()
        }
        Txn::Multi(parts) => parts.iter().map(|part| size_of::<Txn>() + heap_bytes(part)).sum(),
        Txn::CreateSession { .. } | Txn::Error { .. } => 0,
    }
}
