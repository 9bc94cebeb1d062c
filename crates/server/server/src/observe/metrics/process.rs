//! The metrics of the process: CPU time, memory and file descriptors.

use super::Number;
use super::readings::Reading;
use crate::system::{self, descriptors_max, open_descriptors};

/// The process metrics, by the standard Prometheus names.
pub(super) fn read() -> Vec<(&'static str, Reading)> {
    let gauge = |value: f64| Reading::Gauge(Number::Real(value));
    let descriptors =
        [("process_open_fds", open_descriptors()), ("process_max_fds", descriptors_max())];
    let are_known = descriptors.into_iter().filter(|(_, count)| *count >= 0);
    let mut readings: Vec<_> = are_known.map(|(name, count)| (name, gauge(count as f64))).collect();
    if let Some(usage) = system::usage() {
        readings.extend([
            ("process_cpu_seconds_total", gauge(usage.cpu_s)),
            ("process_start_time_seconds", gauge(usage.started_s)),
            ("process_virtual_memory_bytes", gauge(usage.virtual_bytes)),
            ("process_resident_memory_bytes", gauge(usage.resident_bytes)),
        ]);
    }
    readings
}
