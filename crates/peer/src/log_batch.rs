use std::ops::Range;

use bytes::BytesMut;
use proto::{TxnRecord, Zxid};
use zab::wire::Payload;

/// A leader's records stand side by side in pieces of this size: one allocation for many.
const SHARED_BYTES: usize = 32 << 10;

/// Encoded transactions for the log: header, body and digest of each.
///
/// A server that is alone has them one behind the other, which saves an allocation each. A member
/// of an ensemble has them as they go to the others, too.
#[derive(Debug, Default)]
pub struct LogBatch {
    bytes: Vec<u8>,
    /// How much of `bytes` belongs to the batch; a draft may follow.
    kept: usize,
    records: Vec<(Zxid, Record)>,
    /// Room for drafts that are taken out.
    shared: BytesMut,
}

#[derive(Debug)]
enum Record {
    /// There in the batch's bytes.
    Encoded(Range<usize>),
    Shared(Payload),
}

impl LogBatch {
    /// Whether there is nothing to write.
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// How many records there are.
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// The first record's zxid.
    pub fn first(&self) -> Option<Zxid> {
        self.records.first().map(|(zxid, _)| *zxid)
    }

    /// The last record's zxid.
    pub fn last(&self) -> Option<Zxid> {
        self.records.last().map(|(zxid, _)| *zxid)
    }

    /// The records: zxid and bytes.
    pub fn records(&self) -> impl Iterator<Item = (Zxid, &[u8])> {
        self.records.iter().map(|(zxid, record)| match record {
            Record::Encoded(range) => (*zxid, &self.bytes[range.clone()]),
            Record::Shared(bytes) => (*zxid, &**bytes),
        })
    }

    /// Drafts a record in the place of the last draft; how many bytes it has.
    pub(crate) fn draft(&mut self, record: &TxnRecord) -> usize {
        self.bytes.truncate(self.kept);
        record.encode(&mut self.bytes);
        self.bytes.len() - self.kept
    }

    /// The draft becomes the next record.
    pub(crate) fn keep_draft(&mut self, zxid: Zxid) {
        let end = self.bytes.len();
        self.records.push((zxid, Record::Encoded(self.kept..end)));
        self.kept = end;
    }

    /// The draft, which is none any more.
    pub(crate) fn take_draft(&mut self) -> Payload {
        let draft = &self.bytes[self.kept..];
        if self.shared.capacity() < draft.len() {
            self.shared = BytesMut::with_capacity(draft.len().max(SHARED_BYTES));
        }
        self.shared.extend_from_slice(draft);
        self.bytes.truncate(self.kept);
        self.shared.split().freeze()
    }

    /// Adds a record that others have, too.
    pub(crate) fn share(&mut self, zxid: Zxid, record: Payload) {
        self.records.push((zxid, Record::Shared(record)));
    }

    /// Leaves an empty one that has room for as much again.
    pub(crate) fn take(&mut self) -> Self {
        let bytes = match self.kept {
            0 => std::mem::take(&mut self.bytes),
            kept => Vec::with_capacity(kept),
        };
        let records = Vec::with_capacity(self.records.len());
        let shared = std::mem::take(&mut self.shared);
        std::mem::replace(self, LogBatch { bytes, kept: 0, records, shared })
    }
}
