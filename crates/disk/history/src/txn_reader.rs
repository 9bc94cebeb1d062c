use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use proto::Zxid;

use crate::history::{READ_BYTES, Source};
use crate::{Error, History, LogCursor};

/// Reads committed transactions in order.
#[derive(Debug)]
pub struct TxnReader {
    history: Arc<History>,
    period: u64,
    position: Zxid,
    /// `None` while the reader is served from memory.
    cursor: Option<LogCursor>,
    encoded: Vec<u8>,
}

impl TxnReader {
    pub(crate) fn new(history: Arc<History>, period: u64, position: Zxid) -> Self {
        history.tail_readers.fetch_add(1, Relaxed);
        TxnReader { history, period, position, cursor: None, encoded: Vec::new() }
    }

    /// Passes `each` the next transactions, encoded as in the log. Returns their number, which is 0
    /// if there is none right now.
    pub fn read(&mut self, each: &mut dyn FnMut(Zxid, &[u8])) -> Result<usize, Error> {
        if let Some((runs, applied)) = self.history.tail(self.period, self.position) {
            self.cursor = None;
            let (mut count, after) = (0, self.position);
            let records = runs.iter().flat_map(|run| run.records());
            for (zxid, record) in records.filter(|(zxid, _)| after < *zxid && *zxid <= applied) {
                self.position = zxid;
                each(zxid, record);
                count += 1;
            }
            return Ok(count);
        }
        let batches = match self.history.source(self.period, self.position)? {
            // The cursor stays: a new one reads its log from the start.
            Source::Memory(batches) if batches.is_empty() => return Ok(0),
            Source::Memory(batches) => batches,
            Source::Logs(upto) => {
                return self.read_logs(upto, each).map_err(|error| self.history.with_oldest(error));
            }
        };
        self.cursor = None;
        let (mut count, after) = (0, self.position);
        let records = batches.iter().flat_map(|batch| &batch.records);
        for record in records.filter(|record| record.header.zxid > after) {
            self.encoded.clear();
            record.encode(&mut self.encoded);
            self.position = record.header.zxid;
            each(self.position, &self.encoded);
            count += 1;
        }
        Ok(count)
    }

    /// Waits until there is more to read or serving ends.
    pub fn wait(&mut self, timeout: Duration) {
        self.history.wait(self.period, self.position, timeout);
    }

    /// Everything up to here was read.
    pub fn position(&self) -> Zxid {
        self.position
    }

    /// What it holds for the names of the files.
    pub(crate) fn listing_bytes(&self) -> usize {
        self.cursor.as_ref().map_or(0, LogCursor::listing_bytes)
    }

    fn read_logs(&mut self, upto: Zxid, each: &mut dyn FnMut(Zxid, &[u8])) -> Result<usize, Error> {
        let open = || LogCursor::new(self.history.files().clone(), self.position);
        let cursor = self.cursor.get_or_insert_with(open);
        let (mut count, mut bytes) = (0, 0);
        while bytes < READ_BYTES {
            match cursor.next(upto) {
                Ok(Some((zxid, record))) => {
                    each(zxid, record);
                    (count, bytes) = (count + 1, bytes + record.len());
                }
                Ok(None) => break,
                Err(error) => return Err(error),
            }
        }
        self.position = cursor.position();
        Ok(count)
    }
}

impl Drop for TxnReader {
    fn drop(&mut self) {
        self.history.tail_readers.fetch_sub(1, Relaxed);
    }
}
