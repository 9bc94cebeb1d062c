//! The routes that show how a server is doing: probes, load and log level.

pub(super) mod health;
pub(super) mod load;
pub(super) mod log_level;
pub(super) mod ports;
pub(super) mod top_paths;
