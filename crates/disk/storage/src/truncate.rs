use std::path::{Path, PathBuf};
use std::sync::Arc;

use proto::{Zxid, planted};
use tracing::info;

use crate::history_files::remove_files;
use crate::log::{self, LogChain};
use crate::names::{self, NamedFile, zxid_of};
use crate::pending::{self, Change};
use crate::recover::write_first_snapshot;
use crate::snapshot::{SnapshotReader, valid_snapshots};
use crate::vfs::Vfs;
use crate::{DataDirs, Error, RecoveryOptions, Result, install};

/// Durably truncates a member's history to `to`, as its leader requested. Zero leaves the empty
/// tree of a new server. Returns where the history ends now, which is before `to` if that is the
/// start of an epoch. What is cut from the logs is kept beside them.
///
/// No other log or snapshot may be written meanwhile. [`Error::NoSnapshotBelow`] when the files
/// could not bring back the state at `to`: nothing was changed then, and only a snapshot from the
/// leader helps. After any other error it depends on what reached the disk where the history ends:
/// recover again.
pub fn truncate(
    vfs: &Arc<dyn Vfs>,
    dirs: &DataDirs,
    to: Zxid,
    options: &RecoveryOptions,
) -> Result<Zxid> {
    if to == Zxid::ZERO {
        return start_over(vfs, dirs, options).map(|()| to);
    }
    pending::finish(&**vfs, dirs)?;
    let Some(end) = reachable_end(&**vfs, dirs, to, options)? else {
        return Err(Error::NoSnapshotBelow { dir: dirs.snap_dir(), zxid: to });
    };
    if !names::logs(&**vfs, &dirs.log_dir())?.is_empty() {
        report_kept(to, log::keep_beyond(&**vfs, &dirs.log_dir(), &dirs.snap_dir(), to)?);
    }
    pending::commit(&**vfs, dirs, &Change::Truncate(to))?;
    Ok(end)
}

/// Removes everything after `to`.
pub(crate) fn truncate_after(vfs: &dyn Vfs, dirs: &DataDirs, to: Zxid) -> Result<()> {
    let (snap_dir, log_dir) = (dirs.snap_dir(), dirs.log_dir());
    remove_snapshots_after(vfs, &snap_dir, to)?;
    if names::logs(vfs, &log_dir)?.is_empty() {
        return Ok(());
    }
    log::truncate(vfs, &log_dir, &snap_dir, to).map(|_| ())
}

/// Also removes those that only Java would read (`.tmp`).
fn remove_snapshots_after(vfs: &dyn Vfs, dir: &Path, to: Zxid) -> Result<()> {
    planted!(SnapshotOfUncommitted => return Ok(()));
    remove_files(vfs, dir, |name| zxid_of(name, "snapshot").is_some_and(|zxid| zxid > to))?;
    Ok(())
}

/// Replaces whatever is there by `snapshot.0`.
fn start_over(vfs: &Arc<dyn Vfs>, dirs: &DataDirs, options: &RecoveryOptions) -> Result<()> {
    let (staging, _) = install::prepare_staging(&**vfs, dirs)?;
    // What a snapshot holds was committed. A caller that replaces such a history sets it aside.
    let newest = valid_snapshots(&**vfs, &dirs.snap_dir())?.pop().map_or(Zxid::ZERO, |it| it.zxid);
    let logs = log::select_logs(&**vfs, &names::logs(&**vfs, &dirs.log_dir())?, newest).logs;
    let cuts: Vec<_> = logs.into_iter().map(|it| (it.path, log::HEADER_LEN as u64)).collect();
    report_kept(Zxid::ZERO, log::keep(&**vfs, &dirs.log_dir(), &cuts)?.into_iter().flatten());
    let snapshot = write_first_snapshot(vfs, &staging, options)?;
    install::install(&**vfs, dirs, &snapshot, None)
}

fn report_kept(to: Zxid, copies: impl IntoIterator<Item = PathBuf>) {
    for copy in copies {
        info!("Truncating the log to {to}; what is cut off is kept in {}", copy.display());
    }
}

/// The last zxid up to `to`, if a snapshot can be read from which the logs lead there without a hole.
fn reachable_end(
    vfs: &dyn Vfs,
    dirs: &DataDirs,
    to: Zxid,
    options: &RecoveryOptions,
) -> Result<Option<Zxid>> {
    let snapshots = valid_snapshots(vfs, &dirs.snap_dir())?;
    for snapshot in snapshots.into_iter().rev().filter(|snapshot| snapshot.zxid <= to) {
        if reads(vfs, &snapshot) {
            return end_of_logs(vfs, &dirs.log_dir(), snapshot.zxid, to, options);
        }
    }
    Ok(None)
}

fn reads(vfs: &dyn Vfs, snapshot: &NamedFile) -> bool {
    SnapshotReader::open(vfs, &snapshot.path).and_then(SnapshotReader::finish).is_ok()
}

fn end_of_logs(
    vfs: &dyn Vfs,
    dir: &Path,
    from: Zxid,
    to: Zxid,
    options: &RecoveryOptions,
) -> Result<Option<Zxid>> {
    let mut last = from;
    let mut chain = LogChain::open(vfs, dir, from)?;
    // Such records would count again once the logs of the later epoch are gone.
    if chain.has_abandoned_records() {
        return Ok(None);
    }
    while let Some((_, record)) = chain.next()? {
        if record.zxid > to {
            break;
        }
        if record.zxid > from {
            if !record.zxid.follows(last, options.initial_counter) {
                return Ok(None);
            }
            last = record.zxid;
        }
    }
    // The start of an epoch is no record.
    Ok((last == to || to.counter() == 0).then_some(last))
}
