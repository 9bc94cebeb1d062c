use std::sync::Arc;
use std::time::Duration;

use jute::{Limits, Reader};
use peer::changes::{Change, is_within, resolve};
use proto::{TxnRecord, Zxid};

use crate::history::{READ_BYTES, Source};
use crate::node_access::NodeAccess;
use crate::{Error, History, LogCursor, LogFiles};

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
}

/// Resolves logged transactions against the state that a snapshot and the logs after it give.
#[derive(Debug)]
struct LoggedChanges {
    cursor: LogCursor,
    nodes: NodeAccess,
    limits: Limits,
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
        }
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
                each(&mut batches.iter().flat_map(|batch| &batch.changes).filter(is_wanted));
                if let Some(last) = batches.last().and_then(|batch| batch.records.last()) {
                    self.position = last.header.zxid.min(limit).max(after);
                }
                if batches.iter().map(|batch| batch.bytes).sum::<usize>() < READ_BYTES {
                    (self.has_caught_up, self.logs) = (true, None);
                }
            }
            Source::Logs(upto) if upto.min(limit) <= after => {}
            Source::Logs(upto) => {
                let changes = self.read_logs(upto.min(limit));
                let changes = changes.map_err(|error| self.history.with_oldest(error))?;
                each(&mut changes.iter().filter(is_wanted));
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

    fn read_logs(&mut self, upto: Zxid) -> Result<Vec<Change>, Error> {
        let position = self.position;
        let kept = self.logs.take().and_then(|logs| logs.skip_to(position).ok());
        let mut logs = match kept {
            Some(logs) => logs,
            None => {
                let _alone = self.history.lock_loading();
                LoggedChanges::load(self.history.files(), &self.top, position)?
            }
        };
        let (mut changes, mut bytes) = (Vec::new(), 0);
        while bytes < READ_BYTES {
            let before = logs.cursor.position();
            match logs.next(upto, &mut changes) {
                Ok(Some(len)) => bytes += len,
                Ok(None) => break,
                Err(error) if bytes == 0 => return Err(error),
                // What precedes a gap is delivered; the next read starts anew and meets the gap.
                Err(_) => {
                    self.position = before;
                    return Ok(changes);
                }
            }
        }
        self.position = logs.cursor.position();
        self.logs = Some(logs);
        Ok(changes)
    }
}

impl LoggedChanges {
    /// Uses the newest snapshot that is readable and not later than `position`.
    fn load(files: &LogFiles, top: &Arc<str>, position: Zxid) -> Result<Self, Error> {
        let mut failure = None;
        for file in files.snapshots()?.iter().rev() {
            if file.zxid > position && !files.is_snapshot_at(file, position, file.zxid) {
                continue;
            }
            let mut nodes = NodeAccess::new(top.clone());
            let read = files.read_snapshot(file, &mut |node, acl| {
                nodes.load(&node.path, acl, node.stat.ephemeral_owner);
            });
            match read {
                Ok(summary) if summary.exact_from > position.max(file.zxid) => {
                    failure = Some(Error::Purged { position, oldest: summary.exact_from });
                }
                Ok(_) => {
                    let cursor = LogCursor::new(files.clone(), file.zxid.min(position));
                    let logs = LoggedChanges { cursor, nodes, limits: files.limits };
                    return logs.skip_to(position).map_err(|error| match error {
                        Error::Purged { oldest, .. } => Error::Purged { position, oldest },
                        error => error,
                    });
                }
                // A purge has removed it.
                Err(_) if files.vfs.metadata(&file.path).is_err() => {}
                Err(error) => failure = Some(error),
            }
        }
        Err(failure.unwrap_or_else(|| files.purged(position)))
    }

    fn skip_to(mut self, position: Zxid) -> Result<Self, Error> {
        let mut skipped = Vec::new();
        while self.next(position, &mut skipped)?.is_some() {
            skipped.clear();
        }
        Ok(self)
    }

    /// Appends the changes of the next transaction, and returns its size.
    fn next(&mut self, upto: Zxid, changes: &mut Vec<Change>) -> Result<Option<usize>, Error> {
        let Some((zxid, bytes)) = self.cursor.next(upto)? else { return Ok(None) };
        let record = TxnRecord::decode(&mut Reader::with_limits(bytes, self.limits))
            .map_err(|error| Error::Unreadable(format!("transaction {zxid}: {error}")))?;
        let first = changes.len();
        resolve(&record, &self.nodes, changes);
        changes[first..].iter().for_each(|change| self.nodes.apply(change));
        Ok(Some(bytes.len()))
    }
}
