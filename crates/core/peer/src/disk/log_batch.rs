//! The records that go to the log in one write.

use std::ops::Range;

use bytes::BytesMut;
use proto::{TxnRecord, Zxid};
use zab::wire::Payload;

/// A leader's records share buffers of this size, which saves allocations.
const SHARED_BYTES: usize = 32 << 10;

/// Encoded transactions for the log: header, body and digest of each.
///
/// A standalone server stores them contiguously, which saves an allocation each. An ensemble member
/// shares them with the packets that it sends.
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
    /// A range of the batch's bytes.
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

    /// Encodes a record as the draft, replacing the previous one. Returns its size in bytes.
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

    /// Removes and returns the draft.
    pub(crate) fn take_draft(&mut self) -> Payload {
        let draft = &self.bytes[self.kept..];
        if self.shared.capacity() < draft.len() {
            self.shared = BytesMut::with_capacity(draft.len().max(SHARED_BYTES));
        }
        self.shared.extend_from_slice(draft);
        self.bytes.truncate(self.kept);
        self.shared.split().freeze()
    }

    /// Adds a record whose buffer is shared.
    pub(crate) fn share(&mut self, zxid: Zxid, record: Payload) {
        self.records.push((zxid, Record::Shared(record)));
    }

    /// Takes the batch and leaves an empty one with capacity for as much again.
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
