//! What the peer asks of the disk, and when: log batches, checkpoints and snapshots.

pub(crate) mod checkpoint;
pub(crate) mod log_batch;
pub(crate) mod repair_backoff;
pub(crate) mod snapshot_policy;
