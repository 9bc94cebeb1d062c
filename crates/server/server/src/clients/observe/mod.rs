//! What an I/O thread records about requests: statistics, their timing and the audit log.

pub(super) mod audit;
pub(super) mod local_stats;
mod namespaces;
pub(super) mod timing;
