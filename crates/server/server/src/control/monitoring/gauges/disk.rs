//! The metrics of the data volumes.

use crate::clock::wall_ms;
use crate::control::ServerHandle;
use crate::observe::disk::Budget;
use crate::observe::metrics::{Number, Reading, Readings};
use crate::settings;

/// Adds the metrics of the volumes. What the system does not tell is left out.
pub(super) fn read(server: &ServerHandle, readings: &mut Readings) {
    let config = server.config();
    let Ok(usage) = server.disk().usage(&settings::data_dirs(config)) else {
        return;
    };
    let (snapshots, logs) = usage.bytes_from(0);
    let budget = server.reloadable().purge.disk_limit.and_then(|limit| usage.budget(limit));
    let age_ms = usage.history_start_ms().map_or(0, |start_ms| (wall_ms() - start_ms).max(0));
    let values = [
        ("data_dir_free_bytes", usage.snap_volume.map(|volume| volume.free_bytes)),
        ("data_dir_total_bytes", usage.snap_volume.map(|volume| volume.total_bytes)),
        ("log_dir_free_bytes", usage.log_volume.map(|volume| volume.free_bytes)),
        ("log_dir_total_bytes", usage.log_volume.map(|volume| volume.total_bytes)),
        ("disk_used_bytes", Some(snapshots + logs)),
        ("disk_limit_bytes", Some(budget.map_or(0, Budget::bytes))),
        ("history_age_seconds", Some(age_ms as u64 / 1000)),
    ];
    let gauge = |value: u64| Reading::Gauge(Number::Whole(value.min(i64::MAX as u64) as i64));
    readings.extend(values.into_iter().filter_map(|(name, value)| Some((name, gauge(value?)))));
}
