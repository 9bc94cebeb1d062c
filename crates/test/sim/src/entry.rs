use proto::{TxnRecord, Zxid};
use zab::wire::Payload;

/// A transaction in a history, with a hash of everything up to and including it: two histories
/// that agree in one chain value agree in everything before.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) zxid: Zxid,
    /// Header, body and digest, as in the log.
    pub(crate) record: Payload,
    pub(crate) chain: u64,
}

impl Entry {
    /// Decodes the record.
    pub(crate) fn decode(&self) -> Result<TxnRecord, String> {
        let mut reader = proto::jute::Reader::new(&self.record);
        TxnRecord::decode(&mut reader).map_err(|error| format!("{}: {error}", self.zxid))
    }
}

/// The end of a history.
pub(crate) fn last_zxid(history: &[Entry]) -> Zxid {
    history.last().map_or(Zxid::ZERO, |entry| entry.zxid)
}

/// How many entries are at or before `zxid`.
pub(crate) fn count_upto(history: &[Entry], zxid: Zxid) -> usize {
    history.partition_point(|entry| entry.zxid <= zxid)
}

/// The part of a history up to `zxid`.
pub(crate) fn upto(history: &[Entry], zxid: Zxid) -> &[Entry] {
    &history[..count_upto(history, zxid)]
}

/// Whether the shorter of both is a prefix of the longer.
pub(crate) fn agree(a: &[Entry], b: &[Entry]) -> bool {
    match a.len().min(b.len()) {
        0 => true,
        shared => a[shared - 1].chain == b[shared - 1].chain,
    }
}

/// Whether `history` holds all of `wanted`.
pub(crate) fn holds(history: &[Entry], wanted: &[Entry]) -> bool {
    history.len() >= wanted.len() && agree(history, wanted)
}

pub(crate) fn append(history: &mut Vec<Entry>, zxid: Zxid, record: Payload) {
    let before = history.last().map_or(0xcbf2_9ce4_8422_2325, |entry| entry.chain);
    let bytes = zxid.0.to_be_bytes().into_iter().chain(record.iter().copied());
    let chain = bytes.fold(before, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3).rotate_left(5)
    });
    history.push(Entry { zxid, record, chain });
}
