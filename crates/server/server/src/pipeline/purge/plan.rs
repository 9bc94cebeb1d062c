//! Decides what is purged between two regular runs, and when a snapshot is taken to free logs.

use config::Purge;
use storage::RETAIN_MIN;

use crate::observe::disk::{Budget, DiskUsage};
use crate::system::Volume;

/// Space is short below this fraction of a volume.
const SHORT_DIVISOR: u64 = 5;
/// With this much free, and room for the server's files once more, it is not short on any volume.
const AMPLE_BYTES: u64 = 1 << 30;
/// A log can go once this many later ones have begun: one for each snapshot that is kept, and one
/// that reaches beyond the oldest.
const LOGS_KEPT: u64 = RETAIN_MIN as u64 + 1;
/// Other data on a short volume makes snapshots at most this many times as frequent.
const ROOM_MIN_DIVISOR: u64 = 16;
/// The purge thread looks again when this fraction of a volume or of the limit was logged.
const WAKE_DIVISOR: u64 = 128;

/// What the purge thread should do now.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Plan {
    /// How many of the oldest snapshots go, with their logs.
    pub(super) removed: usize,
    /// Whether autopurge, and not the limit, has decided how many snapshots go.
    pub(super) is_for_space: bool,
    /// Whether room is needed among the files that a leader's snapshot has replaced.
    pub(super) purges_replaced: bool,
    pub(super) wants_snapshot: bool,
    /// See [`crate::observe::disk::DiskStatus::wake_every`].
    pub(super) wake_bytes: u64,
}

impl Plan {
    /// `was_full` tells that a write has failed for lack of space.
    pub(super) fn new(config: &Purge, usage: &DiskUsage, was_full: bool) -> Self {
        let count = usage.snapshots.len();
        let snapshot_bytes = usage.snapshots.last().map_or(0, |file| file.len);
        let volume_bytes = usage.log_volume.map(|volume| volume.total_bytes);
        let budget = config.disk_limit.and_then(|limit| usage.budget(limit));
        let smallest = volume_bytes.into_iter().chain(budget.map(Budget::bytes)).min();
        let mut plan = Plan { wake_bytes: smallest.unwrap_or(0) / WAKE_DIVISOR, ..Plan::default() };
        let (snapshots, logs) = usage.bytes_from(0);
        let (replaced_snapshots, replaced_logs) = usage.replaced_bytes;
        let mut needs_room = false;
        if let Some(budget) = budget {
            needs_room = !budget.fits((snapshots + replaced_snapshots, logs + replaced_logs));
            let candidates: Vec<_> = (0..count.saturating_sub(RETAIN_MIN)).collect();
            plan.removed =
                candidates.partition_point(|first| !budget.fits(usage.bytes_from(*first)));
            plan.wants_snapshot = needs_snapshot(usage, budget, snapshot_bytes);
        }
        if config.interval.is_some() {
            let short_bytes = |volume: Volume| {
                (volume.total_bytes / SHORT_DIVISOR).min((snapshots + logs).max(AMPLE_BYTES))
            };
            let is_snap_short = usage.snap_volume.is_some_and(|volume| {
                volume.free_bytes < short_bytes(volume).max(2 * snapshot_bytes)
            });
            let short_log_volume =
                usage.log_volume.filter(|volume| volume.free_bytes < short_bytes(*volume));
            let unwanted = count.saturating_sub(config.snap_retain_count as usize);
            let is_short = was_full || is_snap_short || short_log_volume.is_some();
            needs_room |= is_short;
            if is_short && unwanted > plan.removed {
                plan.removed = unwanted;
                plan.is_for_space = true;
            }
            if let Some(volume) = short_log_volume {
                // The logs that are kept must fit into what is free when space gets short, or into
                // what other data leaves.
                let most = short_bytes(volume);
                let room = (volume.free_bytes + logs).clamp(most / ROOM_MIN_DIVISOR, most);
                plan.wants_snapshot |=
                    usage.logged_bytes > (room / (2 * LOGS_KEPT)).max(snapshot_bytes);
            }
        }
        plan.purges_replaced = needs_room && replaced_snapshots + replaced_logs > 0;
        // A snapshot must not take the last space from the log.
        plan.wants_snapshot &=
            usage.snap_volume.is_none_or(|volume| volume.free_bytes > 2 * snapshot_bytes);
        plan
    }
}

/// Whether the logs that no purge may remove would outgrow the budget without a new snapshot.
fn needs_snapshot(usage: &DiskUsage, budget: Budget, snapshot_bytes: u64) -> bool {
    let log_budget = match budget {
        Budget::Together(bytes) => bytes.saturating_sub(RETAIN_MIN as u64 * snapshot_bytes),
        Budget::Apart { logs, .. } => logs,
    };
    let (_, kept_bytes) = usage.bytes_from(usage.snapshots.len().saturating_sub(RETAIN_MIN));
    let step = log_budget / (2 * LOGS_KEPT);
    let log_max = match log_budget {
        0 => snapshot_bytes,
        _ if kept_bytes > log_budget => step.min(snapshot_bytes),
        _ => step,
    };
    // However tight the limit is, snapshots write at most four times as much as the log.
    kept_bytes + LOGS_KEPT * step >= log_budget
        && usage.logged_bytes > log_max.max(snapshot_bytes / 4)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use config::Size;
    use proto::Zxid;
    use storage::NamedFile;

    use super::*;

    const OFF: Purge = Purge { snap_retain_count: 5, interval: None, disk_limit: None };
    const AUTO: Purge = Purge { interval: Some(Duration::from_secs(3600)), ..OFF };

    fn limit(size: Size) -> Purge {
        Purge { disk_limit: Some(size), ..OFF }
    }

    /// Ten snapshots of 100 bytes, each followed by a log of 1000, on two volumes of 100,000.
    fn usage(snap_free: u64, log_free: u64) -> DiskUsage {
        let file = |zxid, len| NamedFile { zxid: Zxid(zxid), path: "".into(), len, modified_ms: 0 };
        let volume = |id, free_bytes| Some(Volume { id, total_bytes: 100_000, free_bytes });
        DiskUsage {
            snapshots: (0..10).map(|number| file(10 * number, 100)).collect(),
            logs: (0..10).map(|number| file(10 * number + 1, 1000)).collect(),
            replaced_bytes: (0, 0),
            logged_bytes: 1000,
            snap_volume: volume(1, snap_free),
            log_volume: volume(2, log_free),
        }
    }

    #[test]
    fn replaced_files_go_early_only_if_room_is_needed() {
        let removes = |config: &Purge, free| {
            let usage = DiskUsage { replaced_bytes: (100, 900), ..usage(free, free) };
            Plan::new(config, &usage, false).purges_replaced
        };
        assert!(!removes(&AUTO, 50_000) && removes(&AUTO, 100));
        assert!(!removes(&OFF, 100));
        assert!(!removes(&limit(Size::Bytes(12_000)), 50_000));
        assert!(removes(&limit(Size::Bytes(11_999)), 50_000));
    }

    fn removed(config: &Purge, usage: &DiskUsage, was_full: bool) -> usize {
        Plan::new(config, usage, was_full).removed
    }

    #[test]
    fn autopurge_runs_early_when_either_volume_is_short_or_a_write_has_failed() {
        assert_eq!(removed(&AUTO, &usage(50_000, 50_000), false), 0);
        assert_eq!(removed(&AUTO, &usage(19_000, 50_000), false), 5);
        assert_eq!(removed(&AUTO, &usage(50_000, 19_000), false), 5);
        assert_eq!(removed(&AUTO, &usage(50_000, 50_000), true), 5);
    }

    #[test]
    fn a_large_volume_that_others_fill_is_short_only_when_the_server_lacks_room() {
        let removed_with = |free_bytes, log_bytes| {
            let volume = Some(Volume { id: 1, total_bytes: 1000 << 30, free_bytes });
            let mut usage = DiskUsage { snap_volume: volume, log_volume: volume, ..usage(0, 0) };
            usage.logs[0].len = log_bytes;
            removed(&AUTO, &usage, false)
        };
        assert_eq!(removed_with(50 << 30, 1 << 30), 0);
        assert_eq!(removed_with(50 << 30, 60 << 30), 5);
        assert_eq!(removed_with(500 << 20, 1000), 5);
    }

    #[test]
    fn a_full_disk_alone_is_no_permission_to_purge() {
        for config in [OFF, limit(Size::Bytes(50_000))] {
            let plan = Plan::new(&config, &usage(1000, 0), true);
            assert_eq!((plan.removed, plan.wants_snapshot), (0, false));
        }
    }

    #[test]
    fn the_limit_removes_no_more_than_it_must_and_leaves_three_snapshots() {
        let usage = usage(50_000, 50_000);
        for (bytes, expected) in [(11_000, 0), (10_999, 1), (6500, 5), (6499, 6), (1, 7)] {
            assert_eq!(removed(&limit(Size::Bytes(bytes)), &usage, false), expected, "{bytes}");
        }
    }

    #[test]
    fn a_share_refers_to_each_volume() {
        let config = limit(Size::Percent(6));
        let mut usage = usage(50_000, 50_000);
        assert_eq!(removed(&config, &usage, false), 5);
        usage.snap_volume = usage.log_volume;
        assert_eq!(removed(&config, &usage, false), 6);
    }

    #[test]
    fn a_long_log_on_a_short_volume_brings_a_snapshot_if_that_fits() {
        let wants = |snap_free, log_free, logged_bytes| {
            let usage = DiskUsage { logged_bytes, ..usage(snap_free, log_free) };
            Plan::new(&AUTO, &usage, false).wants_snapshot
        };
        assert!(wants(50_000, 19_000, 3000));
        assert!(!wants(50_000, 19_000, 1000) && !wants(50_000, 50_000, 3000));
        assert!(!wants(150, 19_000, 3000));
        assert!(wants(50_000, 1000, 2000) && !wants(50_000, 19_000, 2000));
    }
}
