//! When a backup takes a new snapshot, and what `--keep` removes. All ages are those of the
//! backup's own [`Clock`].

use std::collections::HashSet;
use std::time::Duration;

use ops::{counted, time_text};

use super::clock::{self, Clock};
use crate::admin::ServerClock;
use crate::manifest::{File, Manifest, Range, Snapshot};

const AGE_MAX: Duration = Duration::from_secs(24 * 3600);
/// With four snapshots in the period, at most a quarter more than asked for is kept.
const SNAPSHOTS_PER_PERIOD: u32 = 4;
/// Bounds what a restore replays, unless the snapshot itself is large.
const LOG_BYTES_MAX: u64 = 1 << 30;
const LOG_FACTOR_MAX: u64 = 4;

pub(super) struct Retention {
    keep: Option<Duration>,
    pub clock: Clock,
    /// Whether `keep` is shorter than before, and gives up more than half of the backup's period.
    pub drops_most: bool,
}

impl Retention {
    pub fn start(
        manifest: &mut Manifest,
        keep: Option<Duration>,
        server: Option<&ServerClock>,
    ) -> Self {
        let host_ms = clock::host_ms();
        let mut is_shorter =
            keep.is_some_and(|keep| manifest.keep_ms.is_none_or(|before_ms| ms(keep) < before_ms));
        if manifest.elapsed.is_none() {
            clock::reconstruct(
                manifest,
                server.map_or(host_ms, |server| server.time_ms.min(host_ms)),
            );
            // An earlier release has not recorded its --keep.
            is_shorter &= !may_have_kept(manifest, keep);
        }
        let clock = Clock::resume(manifest, server, host_ms, snapshot_interval(keep));
        let drops_most = match (keep, manifest.ranges.first().zip(manifest.ranges.last())) {
            (Some(keep), Some((oldest, newest))) if oldest.first().zxid < newest.last => {
                is_shorter && clock.now_ms() - oldest.first().elapsed_ms > 2 * ms(keep)
            }
            _ => false,
        };
        Retention { keep, clock, drops_most }
    }

    pub fn is_snapshot_due(&self, range: &Range) -> bool {
        is_snapshot_due(range, self.keep, self.clock.now_ms())
    }

    pub fn is_expired(&self, snapshot: &Snapshot) -> bool {
        self.keep.is_some_and(|keep| self.clock.now_ms() - snapshot.elapsed_ms > ms(keep))
    }

    /// Records the time and the period, and drops what has expired.
    pub fn apply(&self, manifest: &mut Manifest) -> Removal {
        let elapsed = self.clock.reading();
        let now_ms = manifest.elapsed.insert(elapsed).ms;
        let Some(keep_ms) = self.keep.map(ms) else {
            // One run without --keep must not make the next scheduled one ask; many runs do.
            let all = manifest.snapshots().count();
            let keep_ms = manifest.keep_ms;
            let spares_most =
                |keep_ms: &i64| 2 * prune(&mut manifest.clone(), now_ms - keep_ms).snapshots <= all;
            manifest.keep_ms = keep_ms.filter(spares_most);
            return Removal::default();
        };
        manifest.keep_ms = Some(keep_ms);
        prune(manifest, now_ms - keep_ms)
    }
}

/// What retention drops from a manifest.
#[derive(Debug, Default)]
pub(super) struct Removal {
    pub files: Vec<File>,
    pub snapshots: usize,
}

impl Removal {
    pub fn bytes(&self) -> u64 {
        self.files.iter().map(|file| file.bytes).sum()
    }

    /// `rest` is the manifest without these files.
    pub fn text(&self, rest: &Manifest) -> String {
        let oldest = rest.ranges.first().map(Range::first).map(|first| {
            format!("; the oldest point left is {} ({})", first.zxid, time_text(first.time_ms))
        });
        format!(
            "{} of {}, {} of {}, {} bytes{}",
            self.snapshots,
            counted(self.snapshots + rest.snapshots().count(), "snapshot"),
            self.files.len(),
            counted(self.files.len() + rest.files().count(), "file"),
            self.bytes(),
            oldest.unwrap_or_default()
        )
    }
}

fn ms(duration: Duration) -> i64 {
    duration.as_millis() as i64
}

fn snapshot_interval(keep: Option<Duration>) -> Duration {
    keep.map_or(AGE_MAX, |keep| AGE_MAX.min(keep / SNAPSHOTS_PER_PERIOD))
}

/// Whether the last write has left the backup as one with this period would have.
fn may_have_kept(manifest: &Manifest, keep: Option<Duration>) -> bool {
    let then_ms = manifest.elapsed.as_ref().map_or(0, |elapsed| elapsed.ms);
    let is_due = manifest.ranges.last().is_some_and(|range| is_snapshot_due(range, keep, then_ms));
    !is_due
        && keep.is_none_or(|keep| prune(&mut manifest.clone(), then_ms - ms(keep)).snapshots == 0)
}

fn is_snapshot_due(range: &Range, keep: Option<Duration>, now_ms: i64) -> bool {
    let Some(newest) = range.snapshots.last().filter(|snapshot| snapshot.zxid < range.last) else {
        return false;
    };
    let since = range.segments.iter().rev().take_while(|segment| segment.after >= newest.zxid);
    let log_bytes: u64 = since.map(|segment| segment.file.bytes).sum();
    now_ms - newest.elapsed_ms >= ms(snapshot_interval(keep))
        || log_bytes >= LOG_BYTES_MAX.max(LOG_FACTOR_MAX * newest.file.bytes)
}

/// Drops all before the last snapshot that was there at `cutoff_ms`.
fn prune(manifest: &mut Manifest, cutoff_ms: i64) -> Removal {
    let older =
        manifest.snapshots().take_while(|snapshot| snapshot.elapsed_ms <= cutoff_ms).count();
    let Some(expired @ 1..) = older.checked_sub(1) else { return Removal::default() };
    let mut files: Vec<File> = manifest.files().cloned().collect();
    manifest.drop_snapshots(expired);
    let kept: HashSet<_> = manifest.files().map(|file| &file.name).collect();
    files.retain(|file| !kept.contains(&file.name));
    Removal { files, snapshots: expired }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::manifest::Elapsed;
    use crate::manifest::tests::range;

    const HOUR_MS: i64 = 3_600_000;

    #[test]
    fn every_time_after_the_cutoff_stays_restorable() {
        let ranges = vec![range(&[0, 25], 40), range(&[50, 65, 80], 80)];
        let whole = Manifest { id: "0000000a".into(), ranges, ..Manifest::default() };
        for (cutoff_ms, starts, files) in
            [(24, vec![0, 50], 12), (25, vec![25, 50], 9), (70, vec![65], 4), (999, vec![80], 1)]
        {
            let mut manifest = whole.clone();
            let removal = prune(&mut manifest, cutoff_ms);
            let found: Vec<_> = manifest.ranges.iter().map(|range| range.first().zxid.0).collect();
            assert_eq!((found, manifest.files().count()), (starts, files));
            assert_eq!(removal.files.len(), 12 - files);
            assert!(Manifest::decode(&manifest.encode()).is_ok());
        }
    }

    #[test]
    fn a_snapshot_is_due_by_age_or_size_but_not_without_changes() {
        let keep = |ms| Some(Duration::from_millis(ms));
        assert!(is_snapshot_due(&range(&[0], 30), keep(120), 30));
        assert!(!is_snapshot_due(&range(&[0], 30), keep(124), 30));
        assert!(!is_snapshot_due(&range(&[0, 30], 30), keep(4), 999));
        let mut large = range(&[0], 30);
        large.segments[1].file.bytes = LOG_BYTES_MAX;
        assert!(is_snapshot_due(&large, None, 30));
    }

    /// With a snapshot every two hours, and the last write in the ninth hour.
    fn nine_hours() -> Manifest {
        let mut range = range(&[0, 20, 40, 60, 80], 90);
        for snapshot in &mut range.snapshots {
            snapshot.taken_ms *= HOUR_MS / 10;
        }
        range.until_ms = 9 * HOUR_MS;
        Manifest { ranges: vec![range], ..Manifest::default() }
    }

    #[test]
    fn only_a_much_shorter_period_needs_consent() {
        let asks = |mut manifest: Manifest, hours: u64| {
            let keep = Some(Duration::from_secs(hours * 3600));
            Retention::start(&mut manifest, keep, None).drops_most
        };
        let recorded = |keep_hours: Option<i64>, pause_hours: i64| {
            let mut manifest = nine_hours();
            clock::reconstruct(&mut manifest, i64::MAX);
            let elapsed = Some(Elapsed { ms: (9 + pause_hours) * HOUR_MS, ..Elapsed::default() });
            Manifest { keep_ms: keep_hours.map(|hours| hours * HOUR_MS), elapsed, ..manifest }
        };
        assert!(asks(recorded(Some(8), 0), 1) && asks(recorded(None, 0), 1));
        assert!(!asks(recorded(Some(8), 0), 6) && !asks(recorded(None, 0), 6));
        assert!(!asks(recorded(Some(8), 1000), 8));
        assert!(asks(nine_hours(), 1) && !asks(nine_hours(), 8));
        // A quiet ensemble, backed up by an earlier release with the same period.
        let mut quiet = nine_hours();
        quiet.ranges[0] = Range { until_ms: 9 * HOUR_MS, ..range(&[0, 20], 20) };
        quiet.ranges[0].snapshots[1].taken_ms = quiet.ranges[0].until_ms;
        assert!(!asks(quiet, 1));
    }
}
