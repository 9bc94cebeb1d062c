//! The messages into the core and into the log thread.

use std::sync::mpsc::Sender;
use std::thread::JoinHandle;

use membership::View;
use peer::{Input, LogBatch, Peer, StorageCommand};
use proto::Zxid;
use storage::Incoming;

pub(super) enum CoreMessage {
    Input(Input),
    /// Inputs that arrived together.
    Inputs(Vec<Input>),
    /// A read-only query of the peer.
    Inspect(Box<dyn FnOnce(&Peer) + Send>),
}

impl CoreMessage {
    pub(super) fn inputs(&self) -> &[Input] {
        match self {
            CoreMessage::Input(input) => std::slice::from_ref(input),
            CoreMessage::Inputs(inputs) => inputs,
            CoreMessage::Inspect(_) => &[],
        }
    }
}

/// A message to the log thread.
pub(crate) enum LogMessage {
    /// Write these records.
    Append(LogBatch),
    /// Start a new log file with the next record, and reply when all earlier records are durable.
    Roll(Sender<()>),
    /// A queue marker: the sender is dropped when the log thread reaches it.
    Mark(Sender<()>),
    /// Execute a storage command after all earlier appends, once the given snapshot thread has
    /// exited.
    Execute(StorageCommand, Option<JoinHandle<()>>),
    /// The leader's snapshot: what is appended from now on belongs to it.
    Incoming(Box<Incoming>),
    /// Record how far the log is durable and committed.
    Checkpoint { committed: Zxid },
    /// Write the dynamic configuration, before any later append.
    PersistView(Box<View>),
    /// Send [`peer::Input::Drained`] when all earlier messages are done.
    Drain,
    /// Write what is queued and exit.
    Stop { committed: Zxid },
}
