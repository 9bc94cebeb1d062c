//! The write path: the core, which runs the peer, and the threads that do its disk work.

mod core;
mod full_disk;
pub(crate) mod history_id;
mod log_thread;
mod messages;
mod outputs;
mod purge;
pub(crate) mod recovery;
mod restore;
mod sinks;
mod snapshot_thread;
mod tree_builder;

pub(crate) use self::core::{Core, CoreHandle};
pub(crate) use log_thread::{LogThread, WriteView};
pub(crate) use messages::LogMessage;
pub(crate) use outputs::Outputs;
pub(crate) use purge::{PurgeThread, purge_if_full};
pub(crate) use restore::Restore;
pub use restore::RestoreError;
pub(crate) use sinks::{ClientSink, QuorumSink};
pub(crate) use snapshot_thread::SnapshotThread;
