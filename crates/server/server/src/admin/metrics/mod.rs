//! The page for Prometheus, and the metrics that are read on demand.

mod disk;
pub(super) mod gauges;
mod memory;
pub(super) mod page;
mod role;
