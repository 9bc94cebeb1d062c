use std::sync::Arc;
use std::time::Duration;

use peer::changes::Change;
use proto::Zxid;
use proto::path::is_within;

use crate::history::{READ_BYTES, Source};
use crate::logged_changes::{Batch, LoggedChanges};
use crate::{Account, Error, History};

/// Reads the committed changes of a subtree in order.
#[derive(Debug)]
pub struct ChangeReader {
    history: Arc<History>,
    period: u64,
    position: Zxid,
    top: Arc<str>,
    /// Kept until the reader has caught up, because it is expensive to load.
    logs: Option<LoggedChanges>,
    has_caught_up: bool,
    prolongs_recording: bool,
    account: Account,
}

impl ChangeReader {
    pub(crate) fn new(
        history: Arc<History>,
        period: u64,
        position: Zxid,
        top: &str,
        prolongs_recording: bool,
    ) -> Self {
        ChangeReader {
            history,
            period,
            position,
            top: top.into(),
            logs: None,
            has_caught_up: false,
            prolongs_recording,
            account: Account::default(),
        }
    }

    /// Counts all that the reader holds in this account.
    #[must_use]
    pub fn counted_in(self, account: &Account) -> Self {
        ChangeReader { account: account.clone(), ..self }
    }

    /// Passes `each` the changes of the next transactions, up to `limit`; there may be none.
    /// Returns false if there is no transaction to read right now.
    pub fn read(
        &mut self,
        limit: Zxid,
        each: &mut dyn FnMut(&mut dyn Iterator<Item = &Change>),
    ) -> Result<bool, Error> {
        let after = self.position;
        let top = self.top.clone();
        let is_wanted = |change: &&Change| {
            is_within(&change.path, &top)
                && after < change.header.zxid
                && change.header.zxid <= limit
        };
        self.has_caught_up = false;
        if self.prolongs_recording {
            self.history.record();
        }
        match self.history.source(self.period, after)? {
            Source::Memory(batches) => {
                // They may be evicted while `each` waits for a slow consumer.
                let bytes = batches.iter().map(|batch| batch.bytes).sum();
                let _memory = self.account.reserve(bytes)?;
                each(&mut batches.iter().flat_map(|batch| &batch.changes).filter(is_wanted));
                if let Some(last) = batches.last().and_then(|batch| batch.records.last()) {
                    self.position = last.header.zxid.min(limit).max(after);
                }
                if bytes < READ_BYTES {
                    (self.has_caught_up, self.logs) = (true, None);
                }
            }
            Source::Logs(upto) if upto.min(limit) <= after => {}
            Source::Logs(upto) => {
                let batch = self.read_logs(upto.min(limit));
                let batch = batch.map_err(|error| self.history.with_oldest(error))?;
                each(&mut batch.changes.iter().filter(is_wanted));
            }
        }
        Ok(self.position > after)
    }

    /// Waits until there is more to read or serving ends.
    pub fn wait(&mut self, timeout: Duration) {
        self.history.wait(self.period, self.position, timeout);
    }

    /// Whether the last read has got all that there was. A reader that waits then reads in batches.
    pub fn has_caught_up(&self) -> bool {
        self.has_caught_up
    }

    /// Everything up to here was read.
    pub fn position(&self) -> Zxid {
        self.position
    }

    fn read_logs(&mut self, upto: Zxid) -> Result<Batch, Error> {
        let (position, account) = (self.position, &self.account);
        let mut logs = match self.logs.take().map(|logs| logs.skip_to(position, account)) {
            Some(Ok(logs)) => logs,
            Some(Err(error @ Error::OutOfMemory(_))) => return Err(error),
            _ => LoggedChanges::load(&self.history, &self.top, position, account)?,
        };
        let mut batch = Batch::new(account);
        while batch.bytes < READ_BYTES {
            let before = logs.position();
            match logs.next(upto, &mut batch) {
                Ok(true) => {}
                Ok(false) => break,
                Err(error @ Error::OutOfMemory(_)) => return Err(error),
                Err(error) if batch.bytes == 0 => return Err(error),
                // What precedes a gap is delivered; the next read starts anew and meets the gap.
                Err(_) => {
                    self.position = before;
                    return Ok(batch);
                }
            }
        }
        self.position = logs.position();
        self.logs = Some(logs);
        Ok(batch)
    }
}
