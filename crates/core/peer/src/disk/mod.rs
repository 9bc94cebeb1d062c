//! What the peer asks of the disk, and when: log batches, checkpoints and snapshots.

pub(crate) mod checkpoint;
pub(crate) mod log_batch;
mod repair_backoff;
pub(crate) mod snapshot_policy;
pub(crate) mod stored_history;
