//! Recognizes transactions that were logged twice.
//!
//! A Java follower of 3.5 to 3.8 whose synchronization fails (ZOOKEEPER-4394) asks its leader for
//! everything after its tree, and appends that to a log that already has some of it.

use std::path::{Path, PathBuf};

use proto::{TxnHeader, Zxid};

use super::format::zxid_in;
use super::reader::{LogReader, LogRecord};
use crate::vfs::Vfs;
use crate::{Error, Result};

/// Session, request, zxid, time and type. The rest is not compared: Java may drop the digest, and
/// rewrites a failed `multi` when it applies it.
pub(super) type Header = [u8; TxnHeader::LEN];

/// Sees each record of a history in the order of the files.
#[derive(Debug)]
pub(super) struct Repeats<'a> {
    vfs: &'a dyn Vfs,
    /// Records up to here are not used, so their copies need no comparison.
    unused_upto: Zxid,
    highest: Option<Zxid>,
    /// The end of Oxkeeper's last log. An interrupted sort leaves copies of its records, in any order.
    settled_upto: Option<Zxid>,
    /// The logs that were read to their end, each with the highest zxid until then.
    finished: Vec<(PathBuf, Zxid)>,
    /// The previous record, if it was a repeat.
    repeated: Option<Zxid>,
    /// Reads the first copies, with the record that it has read last.
    originals: Option<(LogReader, Option<Header>)>,
}

impl<'a> Repeats<'a> {
    pub(super) fn new(vfs: &'a dyn Vfs, unused_upto: Zxid) -> Self {
        let finished = Vec::new();
        Repeats {
            vfs,
            unused_upto,
            highest: None,
            settled_upto: None,
            finished,
            repeated: None,
            originals: None,
        }
    }

    pub(super) fn finish_log(&mut self, log: &LogReader) {
        if log.is_own() {
            self.settled_upto = self.highest;
        }
        self.finished.extend(self.highest.map(|highest| (log.path().to_path_buf(), highest)));
        // A server that restarts goes on from the highest zxid, wherever the last repeat ended.
        self.repeated = None;
    }

    /// Whether the record was seen before. Any other that is out of order is left to the caller.
    pub(super) fn is_repeat(&mut self, path: &Path, record: LogRecord<'_>) -> Result<bool> {
        if let Some(previous) = self.repeated.take()
            && previous.epoch() < record.zxid.epoch()
            && self.settled_upto < Some(record.zxid)
        {
            self.check_epoch_end(previous, path, record)?;
        }
        if self.highest < Some(record.zxid) {
            (self.highest, self.originals) = (Some(record.zxid), None);
            return Ok(false);
        }
        let is_repeat = record.zxid <= self.unused_upto
            || self.original_from(record.zxid, path)?.is_some_and(|it| record.txn.starts_with(&it));
        self.repeated = is_repeat.then_some(record.zxid);
        Ok(is_repeat)
    }

    /// What a leader did not send again before its own epoch was never committed.
    fn check_epoch_end(&mut self, end: Zxid, path: &Path, record: LogRecord<'_>) -> Result<()> {
        let next = self.original_from(end.max(self.unused_upto).next(), path)?;
        let Some(dropped) = next.map(|it| zxid_in(&it)).filter(|it| *it < record.zxid) else {
            return Ok(());
        };
        // A repeat in the middle of a later epoch does not tell where its own has ended.
        let first = self.original_from(Zxid::new(record.zxid.epoch(), 0), path)?;
        if first.is_some_and(|first| zxid_in(&first) < record.zxid) {
            return Ok(());
        }
        let reason = format!(
            "it repeats the transactions up to {end}, and goes on with {} without {dropped}",
            record.zxid
        );
        Err(Error::DamagedLog { path: path.to_path_buf(), offset: record.offset, reason })
    }

    /// The first record so far with at least this zxid.
    fn original_from(&mut self, zxid: Zxid, current: &Path) -> Result<Option<Header>> {
        if self.highest < Some(zxid) {
            return Ok(None);
        }
        let finished = self.finished.iter().find(|(_, highest)| *highest >= zxid);
        let path = finished.map_or(current, |(path, _)| path);
        let can_go_on = |(reader, last): &(LogReader, Option<Header>)| {
            reader.path() == path && last.is_none_or(|last| zxid_in(&last) <= zxid)
        };
        let (reader, last) = match self.originals.take().filter(can_go_on) {
            Some(originals) => self.originals.insert(originals),
            None => self.originals.insert((LogReader::open(self.vfs, path)?, None)),
        };
        while last.is_none_or(|last| zxid_in(&last) < zxid) {
            let Some(record) = reader.next()? else { return Ok(None) };
            *last = record.txn.first_chunk().copied();
        }
        Ok(*last)
    }
}
