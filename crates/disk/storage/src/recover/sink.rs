use std::path::Path;

use proto::{AclList, SessionId, TxnHeader, TxnRecord, Zxid};

use crate::snapshot::{SnapshotNode, SnapshotTail};

/// Takes the state that recovery reads.
///
/// An error text ends the use of the snapshot. It may come later than its cause, at the latest from
/// [`RecoverySink::end_snapshot`].
pub trait RecoverySink {
    /// A snapshot begins. Discard what an earlier one delivered: it was damaged.
    fn begin_snapshot(
        &mut self,
        zxid: Zxid,
        sessions: &[(SessionId, i32)],
        acls: &[(i64, AclList)],
    ) -> Result<(), String>;
    /// A node of it; parents before children, the root (`/`) first.
    fn node(&mut self, node: SnapshotNode<'_>) -> Result<(), String>;
    /// The snapshot is complete and its checksums are right.
    fn end_snapshot(&mut self, tail: &SnapshotTail) -> Result<(), String>;
    /// A transaction after the snapshot, and its length in the log. That applying it fails (no such
    /// node) is no error.
    fn txn(&mut self, record: TxnRecord, len_bytes: usize);

    /// Announces the next transactions, so that their nodes can be prefetched.
    fn upcoming(&mut self, _txns: &[(TxnRecord, usize)]) {}
    /// A log record that the snapshot holds and that recovery passes over. It is there to be
    /// replayed for others ([`crate::entries`]).
    fn skipped_txn(&mut self, _header: TxnHeader, _len_bytes: usize) {}
    /// Called now and then during long loads.
    fn progress(&mut self, _progress: Progress<'_>) {}
    /// Whether recovery is cancelled. Recovery ends with [`super::RecoveryError::Stopped`].
    fn is_cancelled(&mut self) -> bool {
        false
    }
}

/// How far recovery is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Progress<'a> {
    /// A snapshot is being read.
    Snapshot {
        /// The file.
        path: &'a Path,
        /// Nodes read so far.
        nodes: u64,
    },
    /// Logs are being replayed.
    Replay {
        /// The file.
        path: &'a Path,
        /// Transactions replayed so far.
        txns: u64,
    },
}
