use std::io::ErrorKind;
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;

use proto::Zxid;
use storage::NamedFile;
use storage::log::{LogReader, select_logs};

use crate::listing::{Listing, named_in};
use crate::{Error, LogFiles};

const NO_END: Zxid = Zxid(i64::MAX);

/// What a cursor holds once it has read a record of this size: a part of the file, and a copy.
pub(crate) fn buffer_bytes(record_bytes: usize) -> usize {
    (256 << 10) + 2 * record_bytes
}

/// Reads the logs of a directory from a position and detects gaps. A server may write, roll and
/// purge them meanwhile.
#[derive(Debug)]
pub struct LogCursor {
    files: LogFiles,
    position: Zxid,
    /// The zxid in the name of the log that is being read.
    log: Option<Zxid>,
    /// Logs of another history, which are passed over.
    strays: Vec<NamedFile>,
    listing: Option<Arc<Listing>>,
    /// All up to here was on disk when `listing` was made.
    listed_upto: Zxid,
    /// Nothing after this zxid will be asked for.
    end: Zxid,
    reader: Option<LogReader>,
    /// What `reader` has buffered is valid up to here.
    buffered_upto: Zxid,
    /// The last record up to `position` that was found.
    previous: Option<Zxid>,
    /// The zxid of `record`, while it waits to be returned.
    ahead: Option<Zxid>,
    record: Vec<u8>,
}

impl LogCursor {
    /// Begins after the transaction `after`. It opens no file yet.
    pub fn new(files: LogFiles, after: Zxid) -> Self {
        LogCursor {
            files,
            position: after,
            log: None,
            strays: Vec::new(),
            listing: None,
            listed_upto: Zxid::ZERO,
            end: NO_END,
            reader: None,
            buffered_upto: Zxid::ZERO,
            previous: None,
            ahead: None,
            record: Vec::new(),
        }
    }

    /// Whether the logs have no gap between two snapshots of a listing.
    pub(crate) fn connects(listing: &Arc<Listing>, older: Zxid, newer: Zxid) -> bool {
        let mut cursor = LogCursor {
            listing: Some(listing.clone()),
            // `newer` was listed, so no file that matters is newer than the listing.
            listed_upto: NO_END,
            end: newer,
            ..LogCursor::new(listing.files.clone(), older)
        };
        loop {
            match cursor.next(newer) {
                Ok(Some(_)) => {}
                end => return end.is_ok(),
            }
        }
    }

    /// The next record, or `None` once `upto` is reached. All up to there must be on disk.
    pub fn next(&mut self, upto: Zxid) -> Result<Option<(Zxid, &[u8])>, Error> {
        if self.position >= upto {
            return Ok(None);
        }
        if self.ahead.is_none() {
            self.ahead = self.read_ahead(upto)?;
        }
        // The start of an epoch is a position, although it is no transaction.
        let is_epoch_start = upto.counter() == 0;
        match self.ahead {
            Some(zxid) if zxid <= upto => {
                self.check_follows(zxid)?;
                self.check_not_replaced(zxid)?;
                (self.position, self.previous, self.ahead) = (zxid, Some(zxid), None);
                Ok(Some((zxid, &self.record)))
            }
            _ if is_epoch_start => {
                self.check_ends_epoch(upto)?;
                self.position = upto;
                Ok(None)
            }
            Some(zxid) => {
                self.check_follows(zxid)?;
                Err(Error::Unknown { position: upto })
            }
            None => Err(self.gap()),
        }
    }

    /// Everything up to here was read.
    pub fn position(&self) -> Zxid {
        self.position
    }

    /// What it holds besides [`buffer_bytes`].
    pub(crate) fn listing_bytes(&self) -> usize {
        self.listing.as_ref().map_or(0, |listing| listing.memory_bytes())
    }

    /// Reads the first record after the position into `record`.
    fn read_ahead(&mut self, upto: Zxid) -> Result<Option<Zxid>, Error> {
        if let Some(reader) = &mut self.reader
            && self.buffered_upto < upto
        {
            reader.refresh();
        }
        self.buffered_upto = upto;
        loop {
            match self.reader.as_mut().map(LogReader::next).transpose()?.flatten() {
                Some(record) if record.zxid <= self.position => self.previous = Some(record.zxid),
                Some(record) => {
                    self.record.clear();
                    self.record.extend_from_slice(record.txn);
                    return Ok(Some(record.zxid));
                }
                None => {
                    if !self.open_next_log()? {
                        return Ok(None);
                    }
                }
            }
        }
    }

    /// A listing that has the files up to `zxid`.
    fn listing_upto(&mut self, zxid: Zxid) -> Result<Arc<Listing>, Error> {
        if let Some(listing) = self.listing.as_ref().filter(|_| zxid <= self.listed_upto) {
            return Ok(listing.clone());
        }
        let listing = Arc::new(self.files.list()?);
        (self.listing, self.listed_upto) = (Some(listing.clone()), self.buffered_upto);
        Ok(listing)
    }

    /// Returns false if there is none.
    fn open_next_log(&mut self) -> Result<bool, Error> {
        let listed = match (&self.listing, self.log) {
            (Some(listing), Some(current)) => self.log_after(listing.logs()?, current),
            _ => None,
        };
        // If the listing has no further log, the server may have begun one since.
        let listing = self.listing_upto(listed.map_or(NO_END, |log| log.zxid))?;
        let logs = listing.logs()?;
        let next = match self.log {
            Some(current) => self.log_after(logs, current).cloned(),
            None => self.first_log(logs),
        };
        let Some(log) = next else { return Ok(false) };
        self.log = Some(log.zxid);
        self.reader = match LogReader::open(&*self.files.vfs, &log.path) {
            Ok(mut reader) => {
                let next = self.log_after(logs, log.zxid);
                reader.set_next_log(&*self.files.vfs, next);
                Some(reader)
            }
            // The next record shows whether anything is missing.
            Err(storage::Error::ShortHeader { .. }) => None,
            Err(storage::Error::Io { source, .. }) if source.kind() == ErrorKind::NotFound => None,
            Err(error) => return Err(error.into()),
        };
        Ok(true)
    }

    fn first_log(&mut self, logs: &[NamedFile]) -> Option<NamedFile> {
        // The selection reads all later logs that Java has written, so it gets only one beyond the end.
        let count = logs.len().min(named_in(logs, ..=self.end).len() + 1);
        let selection = select_logs(&*self.files.vfs, &logs[..count], self.position);
        self.strays = selection.strays;
        selection.logs.into_iter().next()
    }

    fn log_after<'a>(&self, logs: &'a [NamedFile], name: Zxid) -> Option<&'a NamedFile> {
        named_in(logs, (Excluded(name), Unbounded)).iter().find(|log| !self.strays.contains(log))
    }

    /// A snapshot that contradicts the record of its zxid begins another history.
    fn check_not_replaced(&self, zxid: Zxid) -> Result<(), Error> {
        if self.listing.as_ref().is_some_and(|it| it.contradicts_record(zxid, &self.record)) {
            return Err(Error::Purged { position: self.position, oldest: zxid });
        }
        Ok(())
    }

    fn check_follows(&mut self, next: Zxid) -> Result<(), Error> {
        if next == self.position.next() {
            return Ok(());
        }
        let initial_counter = self.files.initial_counter;
        let epoch_start = Zxid::new(next.epoch(), 0);
        if next.follows(Zxid(epoch_start.0 - 1), initial_counter) && epoch_start >= self.position {
            self.check_ends_epoch(next)
        } else {
            Err(self.gap())
        }
    }

    /// Logs do not record where an epoch ends, so the other files have to tell that nothing lies
    /// between the position and `next`.
    fn check_ends_epoch(&mut self, next: Zxid) -> Result<(), Error> {
        let position = self.position;
        let listing = self.listing_upto(next)?;
        if self.files.is_restored_between(position, next)?
            || listing.knows_txn_between(position, next)?
        {
            return Err(self.gap());
        }
        if self.previous == Some(position) || listing.has_snapshot_at(position, next) {
            return Ok(());
        }
        match self.previous {
            Some(previous) if !listing.knows_txn_between(previous, next)? => {
                if position.counter() == 0 { Ok(()) } else { Err(Error::Unknown { position }) }
            }
            None if listing.is_skipped_after_restore(position, next)? => {
                Err(Error::Unknown { position })
            }
            _ => Err(self.gap()),
        }
    }

    fn gap(&self) -> Error {
        self.files.purged(self.position)
    }
}
