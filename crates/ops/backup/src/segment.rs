//! A log segment: consecutive transactions, each encoded as in a transaction log.
//!
//! ```text
//! "OXBL" version:i32 (length:u32 transaction)*
//! ```
//!
//! Its length and checksum are in the manifest.

use proto::TxnHeader;
use proto::jute::Reader;

pub(crate) const HEADER: &[u8; 8] = b"OXBL\0\0\0\x01";

pub(crate) fn append(segment: &mut Vec<u8>, txn: &[u8]) {
    segment.extend_from_slice(&(txn.len() as u32).to_be_bytes());
    segment.extend_from_slice(txn);
}

/// The first transaction of `records`, its header, and the records after it.
pub(crate) fn split_first(records: &[u8]) -> Option<(TxnHeader, &[u8], &[u8])> {
    let (length, rest) = records.split_first_chunk()?;
    let (txn, rest) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
    Some((TxnHeader::decode(&mut Reader::new(txn)).ok()?, txn, rest))
}
