//! When a backup takes a new snapshot, and what `--keep` removes.

use std::time::Duration;

use crate::manifest::{Manifest, Range};

const AGE_MAX: Duration = Duration::from_secs(24 * 3600);
/// With four snapshots in the period, at most a quarter more than asked for is kept.
const SNAPSHOTS_PER_PERIOD: u32 = 4;
/// Bounds what a restore replays, unless the snapshot itself is large.
const LOG_BYTES_MAX: u64 = 1 << 30;
const LOG_FACTOR_MAX: u64 = 4;

pub(super) fn is_snapshot_due(range: &Range, keep: Option<Duration>) -> bool {
    let Some(newest) = range.snapshots.last().filter(|it| it.zxid < range.last) else {
        return false;
    };
    let age_max = keep.map_or(AGE_MAX, |keep| AGE_MAX.min(keep / SNAPSHOTS_PER_PERIOD));
    let since = range.segments.iter().rev().take_while(|segment| segment.after >= newest.zxid);
    let log_bytes: u64 = since.map(|segment| segment.file.bytes).sum();
    range.until_ms - newest.taken_ms >= age_max.as_millis() as i64
        || log_bytes >= LOG_BYTES_MAX.max(LOG_FACTOR_MAX * newest.file.bytes)
}

/// Drops what no restore to `cutoff_ms` or later needs. The newest state is always kept.
pub(super) fn prune(manifest: &mut Manifest, cutoff_ms: i64) {
    let older = &manifest.ranges[..manifest.ranges.len().saturating_sub(1)];
    let expired = older.iter().take_while(|range| range.until_ms < cutoff_ms).count();
    manifest.ranges.drain(..expired);
    for range in &mut manifest.ranges {
        let first = range.snapshots.iter().rposition(|it| it.time_ms <= cutoff_ms).unwrap_or(0);
        range.snapshots.drain(..first);
        let start = range.first().zxid;
        range.segments.retain(|segment| segment.last > start);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::manifest::tests::range;

    #[test]
    fn every_time_after_the_cutoff_stays_restorable() {
        let ranges = vec![range(&[0, 25], 40), range(&[50, 65, 80], 80)];
        let whole = Manifest { id: "0000000a".into(), ranges, ..Manifest::default() };
        for (cutoff_ms, starts, files) in
            [(24, vec![0, 50], 12), (25, vec![25, 50], 9), (70, vec![65], 4), (999, vec![80], 1)]
        {
            let mut manifest = whole.clone();
            prune(&mut manifest, cutoff_ms);
            let found: Vec<_> = manifest.ranges.iter().map(|range| range.first().zxid.0).collect();
            assert_eq!((found, manifest.files().count()), (starts, files));
            assert!(Manifest::decode(&manifest.encode()).is_ok());
        }
    }

    #[test]
    fn a_snapshot_is_due_by_age_or_size_but_not_without_changes() {
        let keep = |ms| Some(Duration::from_millis(ms));
        assert!(is_snapshot_due(&range(&[0], 30), keep(120)));
        assert!(!is_snapshot_due(&range(&[0], 30), keep(124)));
        assert!(!is_snapshot_due(&Range { until_ms: 999, ..range(&[0, 30], 30) }, keep(4)));
        let mut large = range(&[0], 30);
        large.segments[1].file.bytes = LOG_BYTES_MAX;
        assert!(is_snapshot_due(&large, None));
    }
}
