//! The quorum port of a leader or observer master, to which learners connect.
//!
//! Source: `LearnerHandler`, without the protocol, which is `zab`'s.

mod acceptor;
mod context;
mod learner;
mod port;
mod reader;
mod settings;
mod writer;

use std::io::{self, Write};
use std::net::SocketAddr;
use std::time::Duration;

use proto::Zxid;
use zab::history::Snapshot;
use zab::leader::LearnerId;
use zab::wire::FromLearner;

pub use port::{LearnerPort, LearnerPortError};
pub use settings::LearnerPortSettings;

/// An event of a [`LearnerPort`].
#[derive(Debug)]
pub enum LearnerEvent {
    /// A learner connected.
    Connected(LearnerId, SocketAddr),
    /// The packets of one read from a learner.
    Packets(LearnerId, Vec<FromLearner>),
    /// Items were dequeued for sending.
    Leaving {
        /// The receiver.
        learner: LearnerId,
        /// How many items.
        items: usize,
        /// How many bytes, see [`zab::leader::Item::size_bytes`].
        bytes: usize,
        /// How long the oldest of them waited.
        waited: Duration,
    },
    /// A snapshot, a log replay or a large packet from the learner has made progress.
    Progress(LearnerId),
    /// An [`Entries`](zab::leader::Item::Entries) item has been sent completely.
    EntriesSent(LearnerId),
    /// A learner's connection has closed, with the reason.
    Disconnected(LearnerId, String),
}

/// Supplies the history that learners lack. Called on their writer threads.
pub trait HistorySource: Send + Sync {
    /// Passes each logged entry of [`zab::leader::Item::Entries`] to `each`: its zxid, and the record
    /// with header, body and digest.
    ///
    /// # Errors
    /// The reason for the log, also when `each` fails.
    fn entries(
        &self,
        learner: LearnerId,
        after: Zxid,
        ends: &[Zxid],
        each: &mut dyn FnMut(Zxid, &[u8]) -> io::Result<()>,
    ) -> Result<(), String>;

    /// Writes the snapshot file of exactly this zxid, followed by its signature.
    ///
    /// # Errors
    /// The reason for the log, also when `out` fails.
    fn snapshot(&self, learner: LearnerId, zxid: Zxid, out: &mut dyn Write) -> Result<(), String>;

    /// Writes a snapshot from the tree in memory, followed by its signature.
    ///
    /// # Errors
    /// The reason for the log, also when `out` fails.
    fn tree(&self, snapshot: &Snapshot, out: &mut dyn Write) -> Result<(), String>;
}
