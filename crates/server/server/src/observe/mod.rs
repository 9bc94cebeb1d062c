//! What the server records for operators: metrics, statistics, the audit log and log texts.

pub(crate) mod audit;
pub(crate) mod backup_age;
pub(crate) mod disk;
pub(crate) mod dropped_lines;
pub(crate) mod event_file;
pub(crate) mod events;
pub(crate) mod java_format;
pub(crate) mod load;
pub(crate) mod log_level;
pub(crate) mod metrics;
pub(crate) mod notices;
pub(crate) mod path_stats;
pub(crate) mod slow_requests;
pub(crate) mod snapshot_status;
pub(crate) mod stats;
