//! The commands that a member gives its disk, and the disk's reports of what has become durable.

use proto::{ServerId, Zxid};

use crate::Epoch;
use crate::integrity::{EnsembleId, RepairReason};
use crate::wire::ProposedTxn;
use membership::View;

/// A command for the disk. Log commands are executed in order. Epochs may overtake them, except
/// as [`DiskCommand::BeginRepair`] and [`DiskCommand::PersistView`] say.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DiskCommand {
    /// Write the `acceptedEpoch` file: the promise not to follow an older leader.
    PersistAcceptedEpoch(Epoch),
    /// Write again what [`DiskCommand::PersistAcceptedEpoch`] writes, unchanged, to see how long that
    /// takes. Ordered with the epoch writes.
    Trial,
    /// Write the `currentEpoch` file: this server has the epoch's full history, so it is intact.
    PersistCurrentEpoch(Epoch),
    /// Persist the ensemble id of the history. Ordered with the epoch writes.
    PersistEnsembleId(Option<EnsembleId>),
    /// Persist that the history is untrusted. Ordered with the epoch writes, and after an earlier
    /// truncation: one that follows it sets the files aside.
    BeginRepair(RepairReason),
    /// Persist that the tree no longer counts as a copy. Ordered with the epoch writes.
    ConfirmCopy,
    /// Persist [`crate::integrity::Recovered::was_opposed`]. Ordered with the epoch writes.
    MarkOpposed,
    /// Persist [`crate::integrity::Recovered::disputed_at`]. Ordered with the epoch writes.
    PersistDispute(Option<Zxid>),
    /// Append to the log. Between the arrival of a snapshot and its installation: to the log
    /// that will belong to it, while the old history stays in effect.
    Append(ProposedTxn),
    /// Truncate the log after this zxid and remove every later snapshot. Zero empties the disk.
    Truncate {
        /// The last zxid to keep.
        to: Zxid,
    },
    /// Store this view before any later append or `currentEpoch`: acknowledging either may commit
    /// it. There is no completion event; a server that cannot store it waits or stops.
    PersistView(View),
    /// Atomically replace the history with the received snapshot and the entries appended to it.
    InstallSnapshot {
        /// The last zxid in the snapshot.
        zxid: Zxid,
        /// The last zxid of the log that follows the snapshot.
        upto: Zxid,
        /// Where the snapshot comes from.
        origin: SnapshotOrigin,
    },
}

/// Where a snapshot comes from, which decides what happens to the files that it replaces.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct SnapshotOrigin {
    /// Becomes [`crate::integrity::Recovered::copy_of`].
    pub leader: Option<ServerId>,
    /// Whether the old history is known to differ from the leader's, by a transaction.
    pub is_other_history: bool,
    /// Whether the old tree has differed from another, and no quorum has decided which is right.
    pub is_disputed: bool,
}

/// What survives a power loss from now on: file, size, name and directory are synced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Durable {
    /// [`DiskCommand::PersistAcceptedEpoch`].
    AcceptedEpoch(Epoch),
    /// [`DiskCommand::Trial`].
    Trial,
    /// [`DiskCommand::PersistCurrentEpoch`].
    CurrentEpoch(Epoch),
    /// [`DiskCommand::PersistEnsembleId`].
    EnsembleId(Option<EnsembleId>),
    /// [`DiskCommand::BeginRepair`].
    RepairBegun(RepairReason),
    /// [`DiskCommand::ConfirmCopy`].
    CopyConfirmed,
    /// [`DiskCommand::MarkOpposed`].
    Opposed,
    /// [`DiskCommand::PersistDispute`].
    Dispute(Option<Zxid>),
    /// The log up to here.
    Log {
        /// The last durable zxid.
        upto: Zxid,
    },
    /// [`DiskCommand::Truncate`].
    Truncated {
        /// The last zxid that was kept.
        to: Zxid,
    },
    /// [`DiskCommand::InstallSnapshot`].
    Snapshot {
        /// What is durable now.
        upto: Zxid,
    },
}
