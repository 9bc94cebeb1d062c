//! Replays the transaction logs after the snapshot, and detects holes.

use std::path::{Path, PathBuf};

use proto::jute::Reader;
use proto::{TxnHeader, TxnRecord, Zxid, planted};

use super::{Note, PROGRESS_EVERY, Progress, Recovery, RecoveryError};
use crate::Provenance;
use crate::log::{self, LogChain, LogRecord};

impl Recovery<'_> {
    pub(super) fn replay(&mut self, snapshot: Option<Zxid>) -> Result<Replayed, RecoveryError> {
        let after = snapshot.unwrap_or(Zxid::ZERO);
        let has_predecessor = snapshot.is_some();
        let mut replayed = Replayed { last: after, has_predecessor, ..Replayed::default() };
        let mut chain = LogChain::open(&**self.vfs, &self.dirs.log_dir(), after)?;
        chain.set_is_copy(matches!(self.provenance, Provenance::Copied | Provenance::Replaced));
        let strays = chain.strays().iter();
        self.notes.extend(strays.map(|log| Note::IgnoredStray { path: log.path.clone() }));
        let mut is_sorted = false;
        while let Some((path, record)) = chain.next()? {
            if is_sorted && record.zxid <= replayed.last {
                continue;
            }
            if record.zxid <= after {
                let header = TxnHeader::decode(&mut Reader::new(record.txn));
                self.sink.skipped_txn(header.expect("a record has a header"), record.txn.len());
                continue;
            }
            let skips_end = record.zxid.epoch() != replayed.last.epoch()
                && replayed.has_predecessor
                && self.recorded.has_txn_between(replayed.last, record.zxid);
            if skips_end || !replayed.continues(record.zxid, self.options.initial_counter) {
                let (before, found) = (replayed.last, record.zxid);
                let (path, offset) = (path.to_path_buf(), record.offset);
                let (vfs, dir) = (&**self.vfs, self.dirs.log_dir());
                // Windows does not replace a file that is open.
                drop(chain);
                if is_sorted || !log::sort(vfs, &dir, after, self.recorded.durable, self.options)? {
                    return Err(RecoveryError::Gap { path, offset, before, found });
                }
                chain = LogChain::open(vfs, &dir, after)?;
                self.notes.push(Note::SortedLogs { dir });
                is_sorted = true;
                continue;
            }
            let txn = decode(path, record)?;
            self.sink.txn(txn, record.txn.len());
            if self.sink.is_cancelled() {
                return Err(RecoveryError::Stopped);
            }
            replayed.advance(record.zxid);
            if replayed.txns.is_multiple_of(PROGRESS_EVERY) {
                self.sink.progress(Progress::Replay { path, txns: replayed.txns });
            }
        }
        if let count @ 1.. = chain.skipped_repeats() {
            self.notes.push(Note::SkippedRepeats { count });
        }
        (replayed.torn, replayed.unfinished) = (chain.torn_tails(), chain.unfinished().to_vec());
        Ok(replayed)
    }
}

#[derive(Default)]
pub(super) struct Replayed {
    pub(super) last: Zxid,
    /// Whether `last` is known to be the transaction before the next one.
    has_predecessor: bool,
    pub(super) txns: u64,
    /// What crashes have left at the ends of logs.
    pub(super) torn: Vec<log::TornTail>,
    pub(super) unfinished: Vec<PathBuf>,
}

impl Replayed {
    fn continues(&self, zxid: Zxid, initial_counter: u32) -> bool {
        planted!(OlderSnapshot => return true);
        !self.has_predecessor || zxid.follows(self.last, initial_counter)
    }

    fn advance(&mut self, zxid: Zxid) {
        self.last = self.last.max(zxid);
        self.has_predecessor = true;
        self.txns += 1;
    }
}

fn decode(path: &Path, record: LogRecord<'_>) -> Result<TxnRecord, RecoveryError> {
    let LogRecord { offset, zxid, txn } = record;
    TxnRecord::decode(&mut Reader::new(txn)).map_err(|source| RecoveryError::BadTxn {
        path: path.to_path_buf(),
        offset,
        zxid,
        source,
    })
}
