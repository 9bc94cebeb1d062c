//! What an I/O thread records about requests: statistics, load, their timing and the audit log.

pub(super) mod accounting;
pub(super) mod audit;
pub(super) mod load_report;
pub(super) mod local_stats;
mod namespaces;
mod path_users;
pub(super) mod timing;
