//! Removes old snapshots and logs: at autopurge's interval (`DatadirCleanupManager`), when space is
//! short, and above `oxkeeper.diskLimit`.

mod plan;

use std::sync::Arc;
use std::time::{Duration, Instant};

use config::{Config, Purge};
use peer::Input;
use persistence::Files;
use proto::Zxid;
use storage::vfs::{OsVfs, Vfs};
use storage::{DataDirs, NamedFile, RETAIN_MIN};
use tracing::{error, info, warn};

use self::plan::Plan;
use super::core::CoreHandle;
use crate::observe::disk::{DiskStatus, DiskUsage};
use crate::observe::events::log_event;
use crate::shared::Shared;

/// How often the disks are checked while nothing is logged; others may fill them.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How often a purge that has freed nothing is repeated, and an exceeded limit is logged.
const REPEAT_INTERVAL: Duration = Duration::from_secs(60);
/// How often a snapshot is tried while they fail. Each attempt begins a new log.
const SNAPSHOT_RETRY: Duration = Duration::from_secs(10);
/// How long the limit may be exceeded without a warning. A burst of writes exceeds it until the
/// next snapshots are written.
const WARN_DELAY: Duration = Duration::from_secs(1);
/// With less free space a server may fail to start.
const START_MIN_BYTES: u64 = 1 << 20;

pub(crate) struct PurgeThread {
    shared: Arc<Shared>,
    core: CoreHandle,
    files: Files,
    /// The snapshot before which the last purge could not remove everything, and when that was.
    failed: Option<(Zxid, Instant)>,
    /// When to log that the limit is exceeded; `None` while it is met.
    warn_at: Option<Instant>,
    /// When this thread last asked for a snapshot.
    asked_at: Option<Instant>,
}

impl PurgeThread {
    pub(crate) fn new(shared: Arc<Shared>, core: CoreHandle, files: Files) -> Self {
        PurgeThread { shared, core, files, failed: None, warn_at: None, asked_at: None }
    }

    /// Runs until the server stops; the first purge is immediate.
    pub(crate) fn run(mut self) {
        let mut last: Option<Instant> = None;
        while !self.shared.status.is_stopping() {
            let Purge { interval, snap_retain_count, disk_limit } = self.shared.live.get().purge;
            if interval.is_some_and(|interval| last.is_none_or(|at| at.elapsed() >= interval)) {
                info!("Purge task started.");
                self.purge(snap_retain_count as usize, || None);
                info!("Purge task completed.");
                last = Some(Instant::now());
            }
            // A directory that cannot be listed fails the next write, with its reason.
            if (interval.is_some() || disk_limit.is_some())
                && let Ok(usage) = self.usage()
            {
                self.check(&usage);
            }
            let left =
                interval.zip(last).map(|(interval, at)| interval.saturating_sub(at.elapsed()));
            self.shared.disk.wait(left.map_or(CHECK_INTERVAL, |left| left.min(CHECK_INTERVAL)));
        }
    }

    fn usage(&self) -> Result<DiskUsage, storage::Error> {
        self.shared.disk.usage(&self.files.dirs)
    }

    fn check(&mut self, usage: &DiskUsage) {
        let shared = self.shared.clone();
        let was_full = shared.disk.take_full();
        let plan = Plan::new(&shared.live.get().purge, usage, was_full);
        shared.disk.wake_every(plan.wake_bytes);
        if plan.purges_replaced {
            purge_replaced(&self.files.dirs, &shared.disk);
        }
        if plan.wants_snapshot {
            self.ask_for_snapshot();
        }
        // A reader that has stalled must not block writes.
        let oldest_read = || shared.disk.readers.oldest().filter(|_| !was_full);
        let unread = oldest_read().map_or(usize::MAX, |zxid| {
            usage.snapshots.partition_point(|file| file.zxid <= zxid).saturating_sub(1)
        });
        let removed = plan.removed.min(unread);
        let first_kept = usage.snapshots.get(removed).map(|file| file.zxid).filter(|_| removed > 0);
        let has_failed = |zxid| {
            self.failed.is_some_and(|(failed, at)| failed == zxid && at.elapsed() < REPEAT_INTERVAL)
        };
        match first_kept {
            Some(zxid) if has_failed(zxid) => {
                self.warn_if_over(usage, "Older files could not be purged; run `oxkeeper doctor`");
            }
            Some(zxid) => {
                if plan.is_for_space {
                    info!("Disk space is short: purging ahead of autopurge.purgeInterval");
                } else {
                    info!("Purging to stay within oxkeeper.diskLimit");
                }
                let is_left =
                    |usage: DiskUsage| usage.snapshots.iter().any(|file| file.zxid < zxid);
                let has_run = self.purge(usage.snapshots.len() - removed, oldest_read);
                let has_failed = has_run && self.usage().is_ok_and(is_left);
                self.failed = has_failed.then(|| (zxid, Instant::now()));
                // More may be needed, or a warning.
                shared.disk.wake();
            }
            None if plan.removed > 0 => self.warn_if_over(
                usage,
                "A synchronizing server, a backup or a change feed is reading the oldest files; \
                 they are purged when it has finished",
            ),
            None => self.warn_if_over(
                usage,
                "Recovery needs the newest three snapshots and their logs, which go only after \
                 further writes. If this lasts, raise the limit or delete znodes",
            ),
        }
    }

    fn ask_for_snapshot(&mut self) {
        let snapshots = &self.shared.snapshots;
        let is_recent = self.asked_at.is_some_and(|at| at.elapsed() < SNAPSHOT_RETRY);
        if snapshots.is_running() || (is_recent && snapshots.has_failed()) {
            return;
        }
        self.asked_at = Some(Instant::now());
        self.core.post(Input::SnapshotWanted);
    }

    fn warn_if_over(&mut self, usage: &DiskUsage, reason: &str) {
        let Some(budget) =
            self.shared.live.get().purge.disk_limit.and_then(|limit| usage.budget(limit))
        else {
            return;
        };
        let (snapshots, logs) = usage.bytes_from(0);
        let now = Instant::now();
        if budget.fits((snapshots, logs)) {
            self.warn_at = None;
        } else if *self.warn_at.get_or_insert(now + WARN_DELAY) <= now {
            self.warn_at = Some(now + REPEAT_INTERVAL);
            log_event!(
                self.shared.events,
                Limit,
                Warning,
                "Cannot meet oxkeeper.diskLimit of {} KiB: the snapshots in {} take {} KiB, and the \
                 logs in {} take {} KiB. {reason}",
                budget.bytes() >> 10,
                self.files.dirs.snap_dir().display(),
                snapshots >> 10,
                self.files.dirs.log_dir().display(),
                logs >> 10,
            );
        }
    }

    fn purge(&self, retain: usize, oldest_read: impl Fn() -> Option<Zxid>) -> bool {
        let has_run = purge(&self.files.dirs, &self.shared.disk, retain, oldest_read);
        // A leader must not plan a sync from purged logs.
        if let Some(first) = self.files.first_logged() {
            self.core.post(Input::Purged { first });
        }
        has_run
    }
}

/// Purges before recovery, as far as the configuration allows, if a volume has no room for a start.
/// Otherwise that waits until recovery has shown that the newer files are intact.
pub(crate) fn purge_if_full(config: &Config, dirs: &DataDirs, was_full: bool) {
    let disk = DiskStatus::default();
    let Ok(usage) = disk.usage(dirs) else { return };
    let mut volumes = [usage.snap_volume, usage.log_volume].into_iter().flatten();
    let is_full = was_full || volumes.any(|volume| volume.free_bytes < START_MIN_BYTES);
    let Plan { removed, purges_replaced, .. } = Plan::new(&config.purge, &usage, is_full);
    if is_full && purges_replaced {
        purge_replaced(dirs, &disk);
    }
    if is_full && removed > 0 {
        info!("Disk space is short: purging before the start");
        purge(dirs, &disk, usage.snapshots.len() - removed, || None);
    }
}

/// Makes room among the files that a leader's snapshot has replaced.
fn purge_replaced(dirs: &DataDirs, disk: &DiskStatus) {
    let _alone = disk.lock_removal();
    // It is tried again every second, so a failure is left for the next purge to report.
    let removed = storage::purge_replaced(&OsVfs, dirs, RETAIN_MIN, 0).unwrap_or_default();
    for file in removed.iter().filter(|file| file.failure.is_none()) {
        info!("Removing file: {}", file.path.display());
    }
}

/// Keeps `retain` snapshots. Returns false if it gave way to a reader or to a new history.
fn purge(
    dirs: &DataDirs,
    disk: &DiskStatus,
    retain: usize,
    oldest_read: impl Fn() -> Option<Zxid>,
) -> bool {
    let run = || {
        let retain = retain.max(RETAIN_MIN);
        let Some(kept) = storage::oldest_kept(&OsVfs, dirs, retain)? else {
            return Ok(Some(Vec::new()));
        };
        // Reading that snapshot has taken a while.
        let _alone = disk.lock_removal();
        if !is_unchanged(&kept) || oldest_read().is_some_and(|zxid| zxid < kept.zxid) {
            return Ok(None);
        }
        let mut removed = storage::remove_before(&OsVfs, dirs, kept.zxid)?;
        // If the leader's snapshot was wrong, the tree that it replaced may be the last right one. That
        // tree goes only when room is needed.
        removed.extend(storage::purge_replaced(&OsVfs, dirs, retain, 1)?);
        Ok::<_, storage::Error>(Some(removed))
    };
    match run() {
        Ok(None) => return false,
        Ok(Some(removed)) => {
            for file in removed {
                match &file.failure {
                    None => info!("Removing file: {}", file.path.display()),
                    Some(why) => warn!("Failed to remove {}: {why}", file.path.display()),
                }
            }
        }
        Err(error) => error!("Error occurred while purging: {error}"),
    }
    true
}

fn is_unchanged(file: &NamedFile) -> bool {
    OsVfs.metadata(&file.path).is_ok_and(|now| now.modified_ms == file.modified_ms)
}
