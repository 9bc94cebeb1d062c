use std::path::{Path, PathBuf};

use proto::{TxnError, Zxid};
use thiserror::Error;

use crate::Error;
use crate::state::STATE_FILE;

/// Why a server must not start on these files.
#[derive(Debug, Error)]
pub enum RecoveryError {
    /// A file cannot be used.
    #[error(transparent)]
    Storage(#[from] Error),
    /// There are logs but no snapshot. The text is Java's.
    #[error(
        "No snapshot found, but there are log entries. Something is broken! (in {}; set \
         zookeeper.snapshot.trust.empty=true only for an upgrade from 3.4)",
        dir.display()
    )]
    LogsWithoutSnapshot {
        /// The snapshot directory.
        dir: PathBuf,
    },
    /// There are snapshots, but none can be read.
    #[error("Not able to find valid snapshots in {}: {reason}", dir.display())]
    NoSnapshotLoads {
        /// The snapshot directory.
        dir: PathBuf,
        /// What was wrong with the newest.
        reason: String,
    },
    /// An older snapshot can be read, but the logs after it end before the newer one.
    #[error(
        "snapshot {} cannot be used ({reason}), and the logs behind the older snapshot at \
         {loaded} end at {reached}, before {needed}: acknowledged writes would be lost; restore \
         this directory from another server or a backup",
        path.display()
    )]
    LogsDoNotReach {
        /// The newer snapshot.
        path: PathBuf,
        /// Why it cannot be used.
        reason: String,
        /// The zxid of the older snapshot.
        loaded: Zxid,
        /// The last transaction of the logs.
        reached: Zxid,
        /// The zxid of the newer snapshot.
        needed: Zxid,
    },
    /// Transactions are missing between two records, or between the snapshot and the logs.
    #[error(
        "the history has a hole: {found} at offset {offset} of {} follows {before}; {}; restore \
         this directory from another server or a backup",
        path.display(),
        if found <= before {
            "it is out of order, or another transaction has the same zxid"
        } else {
            "a log was deleted or shortened"
        }
    )]
    Gap {
        /// The log with the later transaction.
        path: PathBuf,
        /// Where in it.
        offset: u64,
        /// The transaction before.
        before: Zxid,
        /// The transaction found.
        found: Zxid,
    },
    /// The history ends before a transaction that the state file knows as durable.
    #[error(
        "the history ends at {reached}, but it reached {recorded} when this server last ran \
         ({STATE_FILE}): {}; acknowledged writes would be lost. Bring back the missing files or \
         restore a backup; `oxkeeper accept-data-loss` goes on with what is left",
        missing_end(dir, *has_logs)
    )]
    EndIsMissing {
        /// The log directory.
        dir: PathBuf,
        /// Whether there is any log.
        has_logs: bool,
        /// Where the history ends.
        reached: Zxid,
        /// Where it ended at least.
        recorded: Zxid,
    },
    /// A record whose checksum is right is not a transaction.
    #[error("transaction {zxid} at offset {offset} of {} cannot be read: {source}", path.display())]
    BadTxn {
        /// The log.
        path: PathBuf,
        /// Where in it.
        offset: u64,
        /// Its zxid.
        zxid: Zxid,
        /// Why.
        source: TxnError,
    },
    /// The sink has cancelled recovery.
    #[error("reading the history was stopped before its end")]
    Stopped,
}

impl RecoveryError {
    /// What is wrong, without the advice for a server that cannot be repaired from others.
    pub fn cause(&self) -> String {
        let text = self.to_string();
        let advice = ["; keep the file", "; restore this directory", "; acknowledged writes would"];
        let end = advice.iter().filter_map(|begin| text.rfind(begin)).min();
        text[..end.unwrap_or(text.len())].to_owned()
    }

    /// Whether the files are at fault, so that a copy of the history from elsewhere would help.
    pub fn is_damage(&self) -> bool {
        match self {
            RecoveryError::Storage(error) => error.is_damage(),
            RecoveryError::Stopped => false,
            _ => true,
        }
    }
}

fn missing_end(log_dir: &Path, has_logs: bool) -> String {
    let dir = log_dir.display();
    if has_logs {
        format!("the newest transaction log in {dir} was deleted, cut short or overwritten")
    } else {
        format!("there is no transaction log in {dir}; is the volume of dataLogDir mounted?")
    }
}
