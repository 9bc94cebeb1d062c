//! Shows, sums up and compares snapshots.

mod compare;
mod format;
mod json;
mod summary;
mod znodes;

pub use compare::run as compare;
pub use format::run as format;
pub use summary::run as summary;
