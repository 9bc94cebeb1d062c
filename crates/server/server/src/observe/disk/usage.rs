//! The snapshots and logs of a server at one moment, and the volumes that hold them.

use config::Size;
use storage::vfs::OsVfs;
use storage::{DataDirs, Keep, NamedFile};

use crate::system::{self, Volume};

#[derive(Debug, Default)]
pub(crate) struct DiskUsage {
    /// The snapshots, oldest first.
    pub(crate) snapshots: Vec<NamedFile>,
    /// The logs, oldest first. The one that is being written counts without its padding.
    pub(crate) logs: Vec<NamedFile>,
    /// The bytes of the snapshots and of the logs that a leader's snapshot has replaced.
    pub(crate) replaced_bytes: (u64, u64),
    /// What was logged since the last snapshot began.
    pub(crate) logged_bytes: u64,
    /// The volume of the snapshots; `None` if the system does not tell.
    pub(crate) snap_volume: Option<Volume>,
    pub(crate) log_volume: Option<Volume>,
}

/// `oxkeeper.diskLimit` in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Budget {
    Together(u64),
    /// A share of each of two volumes.
    Apart {
        snapshots: u64,
        logs: u64,
    },
}

impl Budget {
    pub(crate) fn bytes(self) -> u64 {
        match self {
            Budget::Together(bytes) => bytes,
            Budget::Apart { snapshots, logs } => snapshots + logs,
        }
    }

    pub(crate) fn fits(self, (snapshot_bytes, log_bytes): (u64, u64)) -> bool {
        match self {
            Budget::Together(bytes) => snapshot_bytes + log_bytes <= bytes,
            Budget::Apart { snapshots, logs } => snapshot_bytes <= snapshots && log_bytes <= logs,
        }
    }
}

impl DiskUsage {
    pub(super) fn read(dirs: &DataDirs) -> Result<Self, storage::Error> {
        let snap_dir = dirs.snap_dir();
        let log_dir = dirs.log_dir();
        let replaced = Keep::UntilPurged.folder();
        // The folders are usually missing.
        let replaced_bytes = (
            total_bytes(&storage::snapshots(&OsVfs, &snap_dir.join(replaced)).unwrap_or_default()),
            total_bytes(&storage::logs(&OsVfs, &log_dir.join(replaced)).unwrap_or_default()),
        );
        Ok(DiskUsage {
            replaced_bytes,
            snapshots: storage::snapshots(&OsVfs, &snap_dir)?,
            logs: storage::logs(&OsVfs, &log_dir)?,
            logged_bytes: 0,
            snap_volume: system::volume(&snap_dir),
            log_volume: system::volume(&log_dir),
        })
    }

    /// The limit in bytes; `None` for a share of a volume whose size is unknown.
    pub(crate) fn budget(&self, limit: Size) -> Option<Budget> {
        let percent = match limit {
            Size::Bytes(bytes) => return Some(Budget::Together(bytes)),
            Size::Percent(percent) => u64::from(percent),
        };
        let snap = self.snap_volume?;
        let log = self.log_volume?;
        let [snapshots, logs] = [snap, log].map(|volume| volume.total_bytes / 100 * percent);
        Some(if snap.id == log.id {
            Budget::Together(logs)
        } else {
            Budget::Apart { snapshots, logs }
        })
    }

    /// The bytes of the snapshots and of the logs that are left if the snapshot `first` is the oldest.
    pub(crate) fn bytes_from(&self, first: usize) -> (u64, u64) {
        let zxid = self.snapshots.get(first).filter(|_| first > 0).map(|file| file.zxid);
        let first_log = self.logs.partition_point(|log| Some(log.zxid) <= zxid).saturating_sub(1);
        (total_bytes(&self.snapshots[first..]), total_bytes(&self.logs[first_log..]))
    }

    /// When the oldest snapshot was written from which the logs lead on, ms since 1970.
    pub(crate) fn history_start_ms(&self) -> Option<i64> {
        let is_continued = |snapshot: &&NamedFile| {
            self.logs.first().is_some_and(|log| {
                let starts_epoch = log.zxid.counter() == 1;
                log.zxid <= snapshot.zxid.next() || starts_epoch
            })
        };
        let oldest = self.snapshots.iter().find(is_continued).or(self.snapshots.last());
        oldest.map(|snapshot| snapshot.modified_ms)
    }
}

fn total_bytes(files: &[NamedFile]) -> u64 {
    files.iter().map(|file| file.len).sum()
}
