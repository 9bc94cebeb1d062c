//! Tells a history from another one that has the same zxids.
//!
//! A log's record counts only if the snapshot at its zxid has the same digest. If they differ, the
//! tree came from elsewhere, and the logs up to there are left from the history that it replaced.

use jute::{Put, Reader};
use proto::{TxnDigest, TxnHeader, TxnRecord, Zxid};
use storage::NamedFile;
use storage::log::LogChain;
use storage::snapshot::Compression;
use storage::vfs::OpenMode;

use crate::LogFiles;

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

impl LogFiles {
    pub(crate) fn record(&self, zxid: Zxid) -> Record {
        let Some(txn) = self.logged(zxid) else { return Record::Missing };
        if self.snapshot_at(zxid).is_some_and(|file| self.contradicts_record(&file, &txn)) {
            return Record::Replaced;
        }
        TxnHeader::decode(&mut Reader::new(&txn)).map_or(Record::Missing, Record::Known)
    }

    /// The digest of the snapshot at `zxid`, if there is one that any server would compute alike.
    pub fn snapshot_digest(&self, zxid: Zxid) -> Option<i64> {
        self.summary(&self.snapshot_at(zxid)?).ok()?.digest
    }

    /// Whether a snapshot has another digest than `txn`, the logged transaction of its zxid.
    pub(crate) fn contradicts_record(&self, snapshot: &NamedFile, txn: &[u8]) -> bool {
        let record = TxnRecord::decode(&mut Reader::with_limits(txn, self.limits)).ok();
        let logged = record.and_then(|it| it.digest).filter(|it| it.version == TxnDigest::VERSION);
        let Some(logged) = logged else { return false };
        // This saves reading the whole snapshot in the usual case.
        if self.digest_in_tail(snapshot) == Some(logged.tree_digest) {
            return false;
        }
        let stated = self.summary(snapshot).ok().and_then(|summary| summary.digest);
        stated.is_some_and(|digest| digest != logged.tree_digest)
    }

    /// Whether the snapshot at `zxid` rules out that this transaction had this time.
    pub(crate) fn contradicts_time(&self, zxid: Zxid, time_ms: i64) -> bool {
        let summary = self.snapshot_at(zxid).and_then(|file| self.summary(&file).ok());
        let Some((written, written_ms)) = summary.and_then(|it| it.last_write) else {
            return false;
        };
        if written == zxid {
            return written_ms != time_ms;
        }
        // Only the times of one epoch come from the same clock.
        written.epoch() == zxid.epoch() && written_ms > time_ms
    }

    /// The digest at the end of the snapshot at `zxid`. It reads only a few bytes, and so finds none
    /// in a compressed file.
    pub fn stated_digest(&self, zxid: Zxid) -> Option<i64> {
        self.digest_in_tail(&self.snapshot_at(zxid)?)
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

    fn snapshot_at(&self, zxid: Zxid) -> Option<NamedFile> {
        self.snapshots().ok()?.into_iter().find(|file| file.zxid == zxid)
    }

    fn logged(&self, zxid: Zxid) -> Option<Vec<u8>> {
        let before = Zxid::new(zxid.epoch(), zxid.counter().checked_sub(1)?);
        let mut logs =
            LogChain::open(&*self.vfs, &self.dirs.log_dir(), before, self.limits).ok()?;
        loop {
            let (_, record) = logs.next().ok()??;
            if record.zxid >= zxid {
                return (record.zxid == zxid).then(|| record.txn.to_vec());
            }
        }
    }
}
