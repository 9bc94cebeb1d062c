//! Counts the log lines that a blocked output did not take. A process has one logger, so the
//! counts are global.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

static LINES: AtomicU64 = AtomicU64::new(0);
static AUDIT_RECORDS: AtomicU64 = AtomicU64::new(0);

/// Counts a line that one output has lost.
pub fn count_dropped_line(is_audit: bool) {
    LINES.fetch_add(1, Relaxed);
    AUDIT_RECORDS.fetch_add(u64::from(is_audit), Relaxed);
}

/// The metrics by name; the lines include the audit records.
pub(crate) fn counts() -> [(&'static str, u64); 2] {
    [
        ("log_lines_dropped", LINES.load(Relaxed)),
        ("audit_records_dropped", AUDIT_RECORDS.load(Relaxed)),
    ]
}
