//! The messages into the core and into the log thread.

use std::sync::mpsc::Sender;
use std::thread::JoinHandle;

use membership::View;
use peer::{DiskDuty, Input, LogBatch, Peer};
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

/// What the log thread is asked to do.
pub(crate) enum LogMessage {
    /// Write these records.
    Append(LogBatch),
    /// Begin a new file with the next record, and say so when everything before it is on the disk.
    Roll(Sender<()>),
    /// Hang up when it is its turn.
    Mark(Sender<()>),
    /// Do what the protocol of an ensemble asks for, behind everything appended before. The
    /// snapshot that is being written has to end first.
    Duty(DiskDuty, Option<JoinHandle<()>>),
    /// The leader's snapshot: what is appended from now on belongs to it.
    Incoming(Box<Incoming>),
    /// Record how far the log is durable, and that so much is committed.
    Checkpoint { committed: Zxid },
    /// Write down who belongs to the ensemble. What is appended later counts on it.
    KeepView(Box<View>),
    /// Say when everything is done.
    Drain,
    /// Finish what is there and end.
    Stop { committed: Zxid },
}
