//! A tree as a set of values, and the transactions that add them.

use std::fmt;

use membership::Configuration;
use proto::jute::Reader;
use proto::{Data, OpCode, SessionId, Txn, TxnDigest, TxnHeader, TxnRecord, Zxid};
use zab::history::RecordHash;
use zab::wire::ProposedTxn;

use crate::network::Id;

/// One bit for each value that was ever written, anywhere.
pub type Values = i64;

/// The first value is the one that corruption hits.
pub const FIRST: Values = 1;

/// In memory, or in a snapshot.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Tree {
    pub zxid: Zxid,
    pub values: Values,
    /// A running sum, so it equals `values` unless they were changed behind its back.
    pub digest: i64,
    /// Whether the last comparison with a stated digest has failed.
    pub differs: bool,
}

impl Tree {
    /// The tree that reading this snapshot gives.
    pub fn load(self) -> Tree {
        Tree { digest: self.values, differs: self.digest != self.values, ..self }
    }

    pub fn apply(&mut self, entry: &Entry) {
        assert!(self.zxid < entry.zxid(), "transactions apply in zxid order");
        self.zxid = entry.zxid();
        self.values |= entry.value;
        self.digest |= entry.value;
        self.differs = self.digest != entry.digest;
    }

    pub fn corrupt(&mut self, corruption: Corruption) {
        self.values &= !FIRST;
        if corruption == Corruption::ValueAndDigest {
            self.digest &= !FIRST;
        }
    }
}

impl fmt::Debug for Tree {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mark = if self.differs { "!" } else { "" };
        write!(f, "{}={:b}/{:b}{mark}", self.zxid, self.values, self.digest)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Corruption {
    /// As by a flipped bit.
    Value,
    /// As by a transaction that was missed or misapplied.
    ValueAndDigest,
}

/// A log record in the real format. Its time is the value that it adds.
#[derive(Clone, PartialEq, Eq)]
pub struct Entry {
    pub txn: ProposedTxn,
    pub hash: RecordHash,
    pub value: Values,
    /// That of its writer's tree.
    pub digest: i64,
}

impl Entry {
    /// Adds `value` to `tree`, and may change the server list as well.
    pub fn new(
        writer: Id,
        zxid: Zxid,
        value: Values,
        tree: &Tree,
        list: Option<&Configuration>,
    ) -> Entry {
        let (op, txn) = match list {
            Some(list) => {
                let data = Data::new(list.text().as_str().as_bytes());
                (OpCode::Reconfig, Txn::Reconfig { path: "/".into(), data, version: -1 })
            }
            None => (
                OpCode::SetData,
                Txn::SetData { path: "/".into(), data: Data::new(b""), version: 1 },
            ),
        };
        let header = TxnHeader {
            client_id: SessionId(writer),
            cxid: 1,
            zxid,
            time_ms: value,
            op: op.code(),
        };
        let digest = TxnDigest { version: TxnDigest::VERSION, tree_digest: tree.digest | value };
        let mut record = Vec::new();
        TxnRecord { header, txn, digest: Some(digest), writer: None }.encode(&mut record);
        Entry::read(ProposedTxn { zxid, record: record.into() })
    }

    pub fn read(txn: ProposedTxn) -> Entry {
        let record = TxnRecord::decode(&mut Reader::new(&txn.record)).unwrap();
        Entry {
            txn,
            hash: RecordHash::of(&record.header),
            value: record.header.time_ms,
            digest: record.digest.unwrap().tree_digest,
        }
    }

    pub fn zxid(&self) -> Zxid {
        self.txn.zxid
    }
}

impl fmt::Debug for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}+{:b}/{:b}", self.zxid(), self.value, self.digest)
    }
}
