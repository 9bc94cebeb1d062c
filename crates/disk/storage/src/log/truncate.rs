use std::path::{Path, PathBuf};

use proto::{Zxid, planted};

use super::chain::LogChain;
use super::format::HEADER_LEN;
use super::kept::keep;
use crate::names::{self, NamedFile};
use crate::snapshot;
use crate::vfs::{OpenMode, Vfs, VfsFile};
use crate::{Error, Result};

/// What [`truncate`] did.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Truncated {
    /// The log that was truncated and its new length in bytes.
    pub cut: Option<(PathBuf, u64)>,
    /// Logs and snapshots that were removed.
    pub removed: Vec<PathBuf>,
}

/// Ends the history in `log_dir` and `snap_dir` with `zxid`, durably.
///
/// No writer may have a log open. Snapshots newer than the cut go first, then logs from the
/// newest, then the log that holds the cut: a crash in between leaves a longer history without
/// a hole, never one with a hole.
pub fn truncate(vfs: &dyn Vfs, log_dir: &Path, snap_dir: &Path, zxid: Zxid) -> Result<Truncated> {
    let Beyond { cut_at, logs } = Beyond::find(vfs, log_dir, snap_dir, zxid)?;
    let mut done = Truncated::default();
    let mut newer = names::snapshots(vfs, snap_dir)?;
    newer.retain(|snapshot| snapshot.zxid > zxid);
    planted!(SnapshotOfUncommitted => newer.clear());
    remove_all(vfs, snap_dir, newer.into_iter().rev(), &mut done)?;
    remove_all(vfs, log_dir, logs.into_iter().rev(), &mut done)?;
    if let Some((path, len)) = cut_at {
        cut(vfs, &path, len)?;
        done.cut = Some((path, len));
    }
    Ok(done)
}

/// Keeps a copy of what [`truncate`] will take from the logs; returns the copies.
pub(crate) fn keep_beyond(
    vfs: &dyn Vfs,
    log_dir: &Path,
    snap_dir: &Path,
    zxid: Zxid,
) -> Result<Vec<PathBuf>> {
    let Beyond { cut_at, logs } = Beyond::find(vfs, log_dir, snap_dir, zxid)?;
    let whole = logs.into_iter().map(|log| (log.path, HEADER_LEN as u64));
    let cuts: Vec<_> = cut_at.into_iter().chain(whole).collect();
    Ok(keep(vfs, log_dir, &cuts)?.into_iter().flatten().collect())
}

/// What the logs have beyond a zxid.
struct Beyond {
    /// The log that is shortened, and its new length.
    cut_at: Option<(PathBuf, u64)>,
    /// The logs that are removed, oldest first.
    logs: Vec<NamedFile>,
}

impl Beyond {
    fn find(vfs: &dyn Vfs, log_dir: &Path, snap_dir: &Path, zxid: Zxid) -> Result<Self> {
        let mut logs = names::logs(vfs, log_dir)?;
        if logs.is_empty() {
            return Err(Error::NothingToTruncate { dir: log_dir.to_path_buf(), zxid });
        }
        let snapshots = snapshot::valid_snapshots(vfs, snap_dir)?;
        let Some(snapshot) = snapshots.iter().rfind(|snapshot| snapshot.zxid <= zxid) else {
            return Err(Error::NoSnapshotBelow { dir: snap_dir.to_path_buf(), zxid });
        };
        let cut_at = find_cut(vfs, log_dir, snapshot.zxid, zxid)?;
        // A log named after a zxid beyond the cut, or one after the cut, adds nothing before it.
        let last_kept = logs.iter().find(|log| cut_at.as_ref().is_some_and(|it| it.0 == log.path));
        let kept_upto = last_kept.map_or(zxid, |log| log.zxid.min(zxid));
        logs.retain(|log| log.zxid > kept_upto);
        let cut_at = cut_at.filter(|(path, _)| logs.iter().all(|log| log.path != *path));
        Ok(Beyond { cut_at, logs })
    }
}

/// The log with the first record beyond `zxid`, and where that record starts. Java's logs may
/// overlap, so the search begins where recovery will: at the snapshot.
fn find_cut(
    vfs: &dyn Vfs,
    dir: &Path,
    snapshot: Zxid,
    zxid: Zxid,
) -> Result<Option<(PathBuf, u64)>> {
    let mut chain = LogChain::open(vfs, dir, snapshot)?;
    while let Some((path, record)) = chain.next()? {
        if record.zxid > zxid {
            return Ok(Some((path.to_path_buf(), record.offset)));
        }
    }
    Ok(None)
}

fn remove_all(
    vfs: &dyn Vfs,
    dir: &Path,
    files: impl Iterator<Item = NamedFile>,
    done: &mut Truncated,
) -> Result<()> {
    for file in files {
        vfs.remove(&file.path).map_err(Error::io("remove", &file.path))?;
        // One by one: a crash must not bring back a later log without the one before it.
        vfs.sync_dir(dir).map_err(Error::io("sync", dir))?;
        done.removed.push(file.path);
    }
    Ok(())
}

/// Makes durable what a file holds.
pub(crate) fn sync(vfs: &dyn Vfs, path: &Path) -> Result<()> {
    sync_open(&mut *open(vfs, path)?, path)
}

/// Shortens a file, durably.
pub(crate) fn cut(vfs: &dyn Vfs, path: &Path, len: u64) -> Result<()> {
    let mut file = open(vfs, path)?;
    file.set_len(len).map_err(Error::io("shorten", path))?;
    sync_open(&mut *file, path)
}

fn open(vfs: &dyn Vfs, path: &Path) -> Result<Box<dyn VfsFile>> {
    vfs.open(path, OpenMode::Write).map_err(Error::io("open", path))
}

fn sync_open(file: &mut dyn VfsFile, path: &Path) -> Result<()> {
    planted!(CutNotSynced => return Ok(()));
    file.sync_data().map_err(Error::io("sync", path))
}
