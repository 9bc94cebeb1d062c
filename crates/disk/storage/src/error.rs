use std::io;
use std::path::{Path, PathBuf};

use proto::Zxid;
use thiserror::Error;

/// Shorthand for results of this crate.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// The advice for a damaged log; acknowledged writes may follow the damage.
const LOG_ADVICE: &str = "keep the file: acknowledged writes may be lost with it; restore this \
     directory from another server or a backup, or save what is readable with \
     zkTxnLogToolkit.sh --recover";

/// A storage failure. Every message names the file.
#[derive(Debug, Error)]
pub enum Error {
    /// An I/O operation failed.
    #[error("cannot {action} {}: {source}", path.display())]
    Io {
        /// What was tried.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// Why.
        source: io::Error,
    },
    /// A write or sync at an offset failed. The file is not written again.
    #[error("cannot {action} {} at offset {offset}: {source}", path.display())]
    Write {
        /// What was tried.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// Where the bytes should have gone.
        offset: u64,
        /// Why.
        source: io::Error,
    },
    /// No space or no quota left; nothing that was acknowledged is affected.
    #[error("cannot {action} {}: {source}; free space on that file system", path.display())]
    DiskFull {
        /// What was tried.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The system error.
        source: io::Error,
    },
    /// The nodes in memory do not have the digest of their tree, so they were not written.
    #[error(
        "digest mismatch at {zxid}: a node has changed in memory. A member repairs itself once the \
         others can do without it; otherwise restart this server, and check its memory"
    )]
    WrongTree {
        /// What the snapshot was to hold.
        zxid: Zxid,
    },
    /// The writer failed earlier and accepts no more records.
    #[error("the transaction log accepts no more writes after this error: {cause}")]
    Poisoned {
        /// The first failure.
        cause: String,
    },
    /// The file ends before its header does: its creation was cut short.
    #[error("transaction log {} ends inside its header", path.display())]
    ShortHeader {
        /// The file.
        path: PathBuf,
    },
    /// The file does not start like a transaction log.
    #[error(
        "{} is not a transaction log: it starts with {found:#010x} instead of \"ZKLG\"; {LOG_ADVICE}",
        path.display()
    )]
    NotALog {
        /// The file.
        path: PathBuf,
        /// The first four bytes.
        found: u32,
    },
    /// A transaction log holds something that no crash explains.
    #[error(
        "transaction log {} is damaged at offset {offset}: {reason}; {LOG_ADVICE}",
        path.display()
    )]
    DamagedLog {
        /// The file.
        path: PathBuf,
        /// Where the first bad record starts.
        offset: u64,
        /// What is wrong with it.
        reason: String,
    },
    /// A snapshot cannot be read.
    #[error("snapshot {} is damaged at offset {offset}: {reason}", path.display())]
    DamagedSnapshot {
        /// The file.
        path: PathBuf,
        /// Where in the uncompressed stream.
        offset: u64,
        /// What is wrong.
        reason: String,
    },
    /// There is no log to truncate.
    #[error(
        "cannot truncate to {zxid}: there are no transaction logs in {}; were files deleted or \
         dataLogDir changed?",
        dir.display()
    )]
    NothingToTruncate {
        /// The log directory.
        dir: PathBuf,
        /// Where the history should end.
        zxid: Zxid,
    },
    /// After the truncation no snapshot would be left to start from.
    #[error("cannot truncate to {zxid}: {} has no valid snapshot at or before it", dir.display())]
    NoSnapshotBelow {
        /// The snapshot directory.
        dir: PathBuf,
        /// Where the history should end.
        zxid: Zxid,
    },
    /// There is no such snapshot, or it was purged meanwhile.
    #[error("{} has no complete snapshot at {zxid}", dir.display())]
    NoSnapshotAt {
        /// The snapshot directory.
        dir: PathBuf,
        /// What it should hold.
        zxid: Zxid,
    },
    /// Fewer snapshots than three would be kept.
    #[error("count should be greater than or equal to 3")]
    RetainCountTooSmall,
}

impl Error {
    /// Wraps an I/O error of `action` on `path`; a full disk becomes [`Error::DiskFull`].
    pub(crate) fn io(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Error {
        move |source| {
            if is_full(&source) {
                Error::DiskFull { action, path: path.into(), source }
            } else {
                Error::Io { action, path: path.into(), source }
            }
        }
    }

    /// Names the place of a failed write at `offset`, and recognizes a full disk.
    pub fn write(
        action: &'static str,
        path: &Path,
        offset: u64,
    ) -> impl FnOnce(io::Error) -> Error {
        move |source| {
            if is_full(&source) {
                Error::DiskFull { action, path: path.into(), source }
            } else {
                Error::Write { action, path: path.into(), offset, source }
            }
        }
    }

    /// Whether a file is damaged or unreadable by a fault of the disk, as opposed to inaccessible.
    pub fn is_damage(&self) -> bool {
        const EIO: i32 = 5;
        match self {
            Error::Io { action, source, .. } => {
                cfg!(unix) && *action == "read" && source.raw_os_error() == Some(EIO)
            }
            Error::ShortHeader { .. }
            | Error::NotALog { .. }
            | Error::DamagedLog { .. }
            | Error::DamagedSnapshot { .. } => true,
            _ => false,
        }
    }

    /// Whether more space would have helped.
    pub fn is_disk_full(&self) -> bool {
        matches!(self, Error::DiskFull { .. })
    }
}

/// Whether the disk, a quota or the process's file size limit (`ulimit -f`) is exhausted.
pub(crate) fn is_full(error: &io::Error) -> bool {
    use io::ErrorKind::{FileTooLarge, QuotaExceeded, StorageFull};
    matches!(error.kind(), StorageFull | QuotaExceeded | FileTooLarge)
}
