//! Tells a history from another one that has the same zxids.
//!
//! A log's record counts only if the snapshot at its zxid agrees with the logs. Otherwise the tree
//! came from elsewhere, and the logs up to there are left from the history that it replaced.

use std::collections::BTreeSet;
use std::fmt;

use proto::jute::{Put, Reader};
use proto::{TxnDigest, TxnHeader, TxnRecord, Zxid};
use storage::NamedFile;
use storage::log::{LogChain, LogReader};
use storage::snapshot::Compression;
use storage::vfs::OpenMode;

use crate::LogFiles;
use crate::listing::Listing;

/// The digest of a snapshot that is not compressed is within this distance of its end.
const SNAPSHOT_TAIL_BYTES: usize = 64;

/// What a history has at a zxid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Record {
    /// This transaction.
    Known(TxnHeader),
    /// A log has a transaction, but the tree does not come from it.
    Replaced,
    /// No log has one.
    Missing,
}

/// A transaction and its time, written `1772357467455@0x1a`. Another history has another time there.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Stamp {
    /// The transaction.
    pub zxid: Zxid,
    /// In ms since 1970.
    pub time_ms: i64,
}

impl Stamp {
    /// That of a transaction.
    pub fn of(header: TxnHeader) -> Self {
        Stamp { zxid: header.zxid, time_ms: header.time_ms }
    }

    /// Reads what [`fmt::Display`] writes.
    pub fn parse(text: &str) -> Option<Self> {
        let (time, zxid) = text.split_once('@')?;
        Some(Stamp { zxid: Zxid::parse(zxid)?, time_ms: time.parse().ok()? })
    }

    /// Whether a history with this transaction cannot go on to `later`.
    pub fn rules_out(self, later: Stamp) -> bool {
        if self.zxid == later.zxid {
            return self.time_ms != later.time_ms;
        }
        // Only the times of one epoch come from the same clock.
        self.zxid < later.zxid
            && self.zxid.epoch() == later.zxid.epoch()
            && self.time_ms > later.time_ms
    }
}

impl fmt::Display for Stamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.time_ms, self.zxid)
    }
}

impl LogFiles {
    pub(crate) fn record(&self, zxid: Zxid) -> Record {
        let Some(txn) = self.logged(zxid) else { return Record::Missing };
        let is_replaced = |listing: Listing| {
            listing.contradicts_record(zxid, &txn) || listing.was_replayed_on_foreign_tree(&txn)
        };
        if self.list().is_ok_and(is_replaced) {
            return Record::Replaced;
        }
        TxnHeader::decode(&mut Reader::new(&txn)).map_or(Record::Missing, Record::Known)
    }

    /// The digests that servers in any locale may have for the tree of the snapshot at `zxid`.
    pub fn snapshot_digests(&self, zxid: Zxid) -> Option<BTreeSet<i64>> {
        let file = self.list().ok()?.snapshot_at(zxid)?.clone();
        let summary = self.summary(&file).ok()?;
        let stated = summary.digest?;
        let gains = if summary.is_ascii { Vec::new() } else { self.locale_gains(&file)? };
        // Either the snapshot or the other digest may be Java's.
        let others =
            gains.into_iter().flat_map(|it| [stated.wrapping_sub(it), stated.wrapping_add(it)]);
        Some(others.chain([stated]).collect())
    }

    fn locale_gains(&self, snapshot: &NamedFile) -> Option<Vec<i64>> {
        let mut sums: Vec<i64> = Vec::new();
        let read = self.read_snapshot(snapshot, None, &mut |node, _| {
            if !node.path.is_ascii() {
                let digest = tree::node_digest(&node.path, node.data, &node.stat);
                let gains = tree::node_digest_gains(&node.path, digest, node.data.len());
                sums.resize(gains.len(), 0);
                for (sum, gain) in sums.iter_mut().zip(gains) {
                    *sum = sum.wrapping_add(gain);
                }
            }
            Ok(())
        });
        read.is_ok().then_some(sums)
    }

    /// The last write in the snapshot at `zxid`.
    pub fn last_write_at(&self, zxid: Zxid) -> Option<Stamp> {
        self.last_write(self.list().ok()?.snapshot_at(zxid)?)
    }

    /// The last write in the newest snapshot up to `zxid`.
    pub(crate) fn last_write_upto(&self, zxid: Zxid) -> Option<Stamp> {
        self.list().ok()?.last_write_upto(zxid)
    }

    fn last_write(&self, snapshot: &NamedFile) -> Option<Stamp> {
        self.summary(snapshot).ok()?.last_write
    }

    /// The latest transaction up to `zxid` whose time is known.
    pub(crate) fn stamp_upto(&self, zxid: Zxid) -> Option<Stamp> {
        let listing = self.list().ok()?;
        // Logs that end before the snapshot may be left from another history.
        if let Ok(Some(last)) = self.last_before(i64::MAX, zxid)
            && listing.snapshot_upto(zxid).is_none_or(|file| file.zxid <= last)
            && let Record::Known(header) = self.record(last)
        {
            return Some(Stamp::of(header));
        }
        listing.last_write_upto(zxid)
    }

    /// The digest at the end of the snapshot at `zxid`. It reads only a few bytes, and so finds none
    /// in a compressed file.
    pub fn stated_digest(&self, zxid: Zxid) -> Option<i64> {
        self.digest_in_tail(self.list().ok()?.snapshot_at(zxid)?)
    }

    fn digest_in_tail(&self, snapshot: &NamedFile) -> Option<i64> {
        // A compressed stream may hold the start of the digest literally, and not its end.
        if storage::compression_of(&snapshot.path.to_string_lossy()) != Compression::None {
            return None;
        }
        let mut start = Vec::new();
        start.put_i64(snapshot.zxid.0);
        start.put_i32(TxnDigest::VERSION);
        let mut tail = [0; SNAPSHOT_TAIL_BYTES];
        let offset = snapshot.len.checked_sub(tail.len() as u64)?;
        self.vfs.open(&snapshot.path, OpenMode::Read).ok()?.read_at(&mut tail, offset).ok()?;
        let rest = (0..tail.len()).find_map(|at| tail[at..].strip_prefix(&start[..]))?;
        rest.first_chunk().copied().map(i64::from_be_bytes)
    }

    fn logged(&self, zxid: Zxid) -> Option<Vec<u8>> {
        let before = Zxid::new(zxid.epoch(), zxid.counter().checked_sub(1)?);
        let mut logs = LogChain::open(&*self.vfs, &self.dirs.log_dir(), before).ok()?;
        loop {
            let (_, record) = logs.next().ok()??;
            if record.zxid >= zxid {
                return (record.zxid == zxid).then(|| record.txn.to_vec());
            }
        }
    }
}

impl Listing {
    /// Whether the snapshot at `zxid` is of another history than `txn`, which is logged there.
    pub(crate) fn contradicts_record(&self, zxid: Zxid, txn: &[u8]) -> bool {
        let Some(snapshot) = self.snapshot_at(zxid) else { return false };
        let record = TxnRecord::decode(&mut Reader::new(txn)).ok();
        let logged = record.and_then(|it| it.digest).filter(|it| it.version == TxnDigest::VERSION);
        let logged = logged.map(|it| it.tree_digest);
        // This saves reading the whole snapshot in the usual case.
        if logged.is_some() && self.files.digest_in_tail(snapshot) == logged {
            return false;
        }
        let Ok(summary) = self.files.summary(snapshot) else { return false };
        match summary.digest.zip(logged) {
            Some((stated, logged)) if stated == logged => false,
            Some(_) if summary.is_ascii => true,
            _ => {
                summary.last_write.is_some_and(|write| self.is_foreign_write(snapshot, write))
                    || self.was_replayed_on_foreign_tree(txn)
            }
        }
    }

    /// Whether `txn` was in the logs already when the snapshot before it came from elsewhere.
    fn was_replayed_on_foreign_tree(&self, txn: &[u8]) -> bool {
        let record = TxnRecord::decode(&mut Reader::new(txn));
        // A digest shows this without reading the snapshot.
        let Ok(TxnRecord { header, digest: None, .. }) = record else { return false };
        let Some(base) = self.snapshot_upto(Zxid(header.zxid.0 - 1)) else { return false };
        // A server that has loaded a snapshot writes to a new log.
        let has_new_log =
            || self.logs_in(base.zxid.next()..=header.zxid).is_ok_and(|logs| !logs.is_empty());
        if header.time_ms >= base.modified_ms && has_new_log() {
            return false;
        }
        self.files.last_write(base).is_some_and(|write| self.is_foreign_write(base, write))
            && self.files.logged(base.zxid).is_some()
    }

    /// Whether the logs have another transaction in the place of a snapshot's last write.
    fn is_foreign_write(&self, snapshot: &NamedFile, write: Stamp) -> bool {
        // This saves a search of all logs in the usual case.
        if self.stamp_in_named_log(write.zxid) == Some(write) {
            return false;
        }
        // An earlier snapshot may have brought that write, and so have begun this history.
        let earlier = self.last_write_upto(Zxid(snapshot.zxid.0 - 1));
        if earlier.is_some_and(|earlier| earlier == write || earlier.zxid > write.zxid) {
            return false;
        }
        let logged = self.files.logged(write.zxid);
        logged.and_then(|txn| stamp_of(&txn)).is_some_and(|logged| logged != write)
    }

    /// The first transaction from `zxid` on in the log that should have it, to judge by its name.
    fn stamp_in_named_log(&self, zxid: Zxid) -> Option<Stamp> {
        let log = self.logs_in(..=zxid).ok()?.last()?;
        let mut reader = LogReader::open(&*self.files.vfs, &log.path).ok()?;
        loop {
            let record = reader.next().ok()??;
            if record.zxid >= zxid {
                return stamp_of(record.txn);
            }
        }
    }

    fn last_write_upto(&self, zxid: Zxid) -> Option<Stamp> {
        self.files.last_write(self.snapshot_upto(zxid)?)
    }
}

fn stamp_of(txn: &[u8]) -> Option<Stamp> {
    TxnHeader::decode(&mut Reader::new(txn)).ok().map(Stamp::of)
}
