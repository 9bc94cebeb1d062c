//! The history of the server in this process as a source.

use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use client::ErrorCode;
use commands::Failure;
use history::History;
use jute::Reader;
use proto::{TxnHeader, Zxid};
use storage::NamedFile;
use storage::snapshot::{SnapshotReader, valid_snapshots};
use storage::vfs::OsVfs;

use super::{LIMITS, Source, Span, Visitor};
use crate::error::{Error, Result, refuse};

/// The rebuilt subtree is outside the server's memory limit.
const MEMORY_MAX_BYTES: usize = 64 << 20;
/// For a log that lags behind the quorum.
const LOG_WAIT: Duration = Duration::from_millis(500);

pub(crate) struct OwnHistory<'a> {
    history: &'a Arc<History>,
    /// Those from which the log has no gap, oldest first.
    snapshots: Vec<NamedFile>,
    last: Zxid,
}

impl<'a> OwnHistory<'a> {
    pub fn new(history: &'a Arc<History>, snap_dir: &Path) -> Result<Self> {
        let oldest = history.oldest().map_err(failure)?;
        let last = history.applied().map_err(failure)?;
        let mut snapshots = valid_snapshots(&OsVfs, snap_dir)?;
        snapshots.drain(..snapshots.iter().rposition(|file| file.zxid <= oldest).unwrap_or(0));
        snapshots.retain(|file| file.zxid <= last);
        Ok(OwnHistory { history, snapshots, last })
    }
}

impl Source for OwnHistory<'_> {
    fn name(&self) -> String {
        "this server".to_owned()
    }

    fn spans(&self) -> Vec<Span> {
        let snapshots = self.snapshots.iter().map(|file| file.zxid).collect();
        let span = Span { snapshots, last: self.last, times_ms: None };
        Vec::from_iter((!self.snapshots.is_empty()).then_some(span))
    }

    fn snapshot(&self, zxid: Zxid) -> Result<Option<SnapshotReader>> {
        let Some(file) = self.snapshots.iter().find(|file| file.zxid == zxid) else {
            refuse!("this server has no snapshot at {zxid}")
        };
        Ok(Some(SnapshotReader::open(&OsVfs, &file.path, LIMITS)?))
    }

    fn scan(&self, after: Zxid, visit: &mut Visitor<'_>) -> Result<()> {
        let mut reader = self.history.txns(after).map_err(failure)?;
        let mut flow = Ok(ControlFlow::Continue(()));
        while reader.position() < self.last && matches!(flow, Ok(ControlFlow::Continue(()))) {
            let count = reader.read(&mut |zxid, txn| {
                if zxid <= self.last && matches!(flow, Ok(ControlFlow::Continue(()))) {
                    flow = TxnHeader::decode(&mut Reader::new(txn))
                        .or_else(|error| refuse!("transaction {zxid} cannot be read: {error}"))
                        .and_then(|header| visit(&header, txn));
                }
            });
            if count.map_err(failure)? == 0 {
                reader.wait(LOG_WAIT);
            }
        }
        flow.map(drop)
    }

    fn zxid_at(&self, time_ms: i64) -> Result<Option<Zxid>> {
        match self.history.zxid_before(time_ms.saturating_add(1)) {
            Err(history::Error::Purged { .. }) => Ok(None),
            zxid => Ok(Some(zxid.map_err(failure)?.min(self.last))),
        }
    }

    fn memory_max_bytes(&self) -> usize {
        MEMORY_MAX_BYTES
    }
}

fn failure(error: history::Error) -> Error {
    let code = matches!(error, history::Error::NotServing).then_some(ErrorCode::ConnectionLoss);
    Failure { code, ..Failure::new(error.to_string()) }.into()
}
