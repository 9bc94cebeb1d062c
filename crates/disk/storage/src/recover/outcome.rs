use std::path::PathBuf;

use proto::Zxid;

/// What recovery did that belongs into the server's log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Note {
    /// A snapshot was read.
    LoadedSnapshot {
        /// The file.
        path: PathBuf,
        /// Its nodes.
        nodes: u64,
    },
    /// A snapshot that is not complete or cannot be read was passed over.
    SkippedSnapshot {
        /// The file.
        path: PathBuf,
        /// Why.
        reason: String,
    },
    /// The end of the last log was truncated: records that were being written when the machine
    /// stopped and were never acknowledged.
    CutTornTail {
        /// The log.
        path: PathBuf,
        /// Its new length in bytes.
        offset: u64,
        /// Its old length in bytes.
        len_before: u64,
        /// The copy of what was cut off, unless that was only zeros.
        kept: Option<PathBuf>,
    },
    /// A log without a header, whose creation was cut short, was removed.
    RemovedUnfinishedLog {
        /// The log.
        path: PathBuf,
    },
    /// A file that was being written under a staging name was removed.
    RemovedStaged {
        /// The file.
        path: PathBuf,
    },
    /// Java had logged transactions twice; each was replayed once.
    SkippedRepeats {
        /// The second copies.
        count: u64,
    },
    /// Java had logged transactions out of order; its logs were merged into one that is in order.
    SortedLogs {
        /// The log directory.
        dir: PathBuf,
    },
    /// A file is named like a log or a snapshot with a suffix that no server writes.
    IgnoredCopy {
        /// The file.
        path: PathBuf,
    },
    /// An earlier log has zxids after the snapshot, but belongs to another history.
    IgnoredStray {
        /// The log.
        path: PathBuf,
    },
    /// The `initialize` file was found and removed.
    Initialized,
    /// Logs were used without a snapshot, on request.
    TrustedEmpty,
    /// The server had stopped while it replaced its history with one from its leader; the new one
    /// is complete now.
    FinishedInstall,
    /// There is no history, but a damaged one was set aside here ([`crate::set_aside`]): this is
    /// not an empty server, whatever `db.autocreate` says.
    SetAside {
        /// Where the damaged history is.
        folder: PathBuf,
    },
}

/// The state that the files stand for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recovered {
    /// The last transaction; 0 for an empty tree, -1 when data may be missing and this member's
    /// vote must not count.
    pub last_zxid: Zxid,
    /// The zxid of the snapshot that was used.
    pub snapshot_zxid: Option<Zxid>,
    /// How many transactions were replayed after it.
    pub txns_replayed: u64,
    /// For the server's log, in order.
    pub notes: Vec<Note>,
}
