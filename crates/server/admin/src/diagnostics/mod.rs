//! The routes that show how a server is doing: probes, metrics, load and log level.

pub(super) mod access_status;
pub(super) mod examination;
pub(super) mod health;
pub(super) mod load;
pub(super) mod log_level;
pub(super) mod metrics;
pub(super) mod ports;
pub(super) mod top_paths;
