//! The history of the server in this process as a source.

use std::cell::RefCell;
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use client::ErrorCode;
use history::{Account, History, Reservation};
use ops::Failure;
use proto::jute::Reader;
use proto::{TxnHeader, Zxid};
use storage::NamedFile;
use storage::snapshot::{SnapshotReader, valid_snapshots};
use storage::vfs::OsVfs;

use super::{Source, Span, Visitor};
use crate::error::{Error, Result, refuse};

/// Holds on a server without a memory limit, too.
const TREE_MAX_BYTES: usize = 64 << 20;
/// For reading files and transactions, and later for the writes in flight.
const BUFFER_BYTES: usize = 4 << 20;
/// For a log that lags behind the quorum.
const LOG_WAIT: Duration = Duration::from_millis(500);

pub(crate) struct OwnHistory<'a> {
    history: &'a Arc<History>,
    /// Those from which the log has no gap, oldest first.
    snapshots: Vec<NamedFile>,
    last: Zxid,
    /// The most that was held so far.
    held: RefCell<Reservation>,
    /// The ACLs of the snapshot that was opened last.
    acls: RefCell<Reservation>,
}

impl<'a> OwnHistory<'a> {
    pub fn new(history: &'a Arc<History>, snap_dir: &Path, account: &Account) -> Result<Self> {
        let held = account.reserve(BUFFER_BYTES).map_err(|error| history_failure(error.into()))?;
        let oldest = history.oldest().map_err(history_failure)?;
        let last = history.applied().map_err(history_failure)?;
        let mut snapshots = valid_snapshots(&OsVfs, snap_dir)?;
        snapshots.drain(..snapshots.iter().rposition(|file| file.zxid <= oldest).unwrap_or(0));
        snapshots.retain(|file| file.zxid <= last);
        let held = RefCell::new(held);
        let acls = RefCell::new(account.empty());
        Ok(OwnHistory { history, snapshots, last, held, acls })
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
        let mut acls = self.acls.borrow_mut();
        acls.shrink_to(0);
        self.history.files().open_snapshot(file, &mut acls).map(Some).map_err(history_failure)
    }

    fn scan(&self, after: Zxid, visit: &mut Visitor<'_>) -> Result<()> {
        let mut reader = self.history.txns(after).map_err(history_failure)?;
        let mut flow = Ok(ControlFlow::Continue(()));
        while reader.position() < self.last && matches!(flow, Ok(ControlFlow::Continue(()))) {
            let count = reader.read(&mut |zxid, txn| {
                if zxid <= self.last && matches!(flow, Ok(ControlFlow::Continue(()))) {
                    flow = TxnHeader::decode(&mut Reader::new(txn))
                        .or_else(|error| refuse!("transaction {zxid} cannot be read: {error}"))
                        .and_then(|header| visit(&header, txn));
                }
            });
            if count.map_err(history_failure)? == 0 {
                reader.wait(LOG_WAIT);
            }
        }
        flow.map(drop)
    }

    fn zxid_at(&self, time_ms: i64) -> Result<Option<Zxid>> {
        match self.history.zxid_before(time_ms.saturating_add(1)) {
            Err(history::Error::Purged { .. }) => Ok(None),
            zxid => Ok(Some(zxid.map_err(history_failure)?.min(self.last))),
        }
    }

    fn check_tree_size(&self, bytes: usize) -> Result<()> {
        if bytes > TREE_MAX_BYTES {
            refuse!(
                "the subtree takes more than {} MiB, which is too much for the server's own \
                 memory; use `oxkeeper undelete`",
                TREE_MAX_BYTES >> 20
            );
        }
        self.hold(bytes)
    }

    fn hold(&self, bytes: usize) -> Result<()> {
        let held = self.held.borrow_mut().cover(BUFFER_BYTES + bytes);
        held.map_err(|error| history_failure(error.into()))
    }
}

pub(crate) fn history_failure(error: history::Error) -> Error {
    let (code, advice) = match error {
        history::Error::NotServing => (Some(ErrorCode::ConnectionLoss), ""),
        history::Error::OutOfMemory(_) => {
            (Some(ErrorCode::ThrottledOp), ". `oxkeeper undelete` has no such limit")
        }
        _ => (None, ""),
    };
    Failure { code, ..Failure::new(format!("{error}{advice}")) }.into()
}
