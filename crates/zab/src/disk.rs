use proto::Zxid;

use crate::Epoch;
use crate::integrity::{Distrust, EnsembleId};
use crate::wire::ProposedTxn;
use membership::View;

/// A command for the disk. Log commands are executed in order; epochs may overtake them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DiskCommand {
    /// Write the `acceptedEpoch` file: the promise not to follow an older leader.
    PersistAcceptedEpoch(Epoch),
    /// Write the `currentEpoch` file: the history of this epoch is complete here, and so the
    /// server is sound.
    PersistCurrentEpoch(Epoch),
    /// Remember which ensemble the history belongs to. In order with the epochs.
    PersistEnsembleId(EnsembleId),
    /// Remember that the history is not to be relied on. In order with the epochs.
    Distrust(Distrust),
    /// Append to the log. Between the arrival of a snapshot and its installation: to the log
    /// that will belong to it, while the old history stays in effect.
    Append(ProposedTxn),
    /// Cut the log behind this zxid, and remove every snapshot that holds more. Zero empties
    /// the disk.
    Truncate {
        /// The last one to keep.
        to: Zxid,
    },
    /// Make the files that a start reads say this, before anything that is appended later. There is no
    /// answer: what follows in the log is durable only behind it.
    PersistView(View),
    /// Make the snapshot that arrived and what was appended to it the truth, in one step.
    InstallSnapshot {
        /// What the snapshot holds.
        zxid: Zxid,
        /// What it holds together with the log behind it.
        upto: Zxid,
    },
}

/// What survives a power loss from now on: file, size, name and directory are synced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Durable {
    /// [`DiskCommand::PersistAcceptedEpoch`].
    AcceptedEpoch(Epoch),
    /// [`DiskCommand::PersistCurrentEpoch`].
    CurrentEpoch(Epoch),
    /// [`DiskCommand::PersistEnsembleId`].
    EnsembleId(EnsembleId),
    /// [`DiskCommand::Distrust`].
    Distrusted(Distrust),
    /// The log up to here.
    Log {
        /// The last durable zxid.
        upto: Zxid,
    },
    /// [`DiskCommand::Truncate`].
    Truncated {
        /// The last one kept.
        to: Zxid,
    },
    /// [`DiskCommand::InstallSnapshot`].
    Snapshot {
        /// What is durable now.
        upto: Zxid,
    },
}
