//! The quorum port of a leader: learners connect to it, are synchronized and hear what is decided.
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
use zab::leader::LearnerId;
use zab::wire::FromLearner;

pub use port::{LearnerPort, LearnerPortError};
pub use settings::LearnerPortSettings;

/// What a learner port has to tell.
#[derive(Debug)]
pub enum LearnerEvent {
    /// A learner connected.
    Connected(LearnerId, SocketAddr),
    /// A learner said something: all that one read brought.
    Packets(LearnerId, Vec<FromLearner>),
    /// What waited for a learner leaves now.
    Leaving {
        /// Whom it is for.
        learner: LearnerId,
        /// How many items.
        items: usize,
        /// How many bytes, see [`zab::leader::Item::size_bytes`].
        bytes: usize,
        /// How long the oldest of them waited.
        waited: Duration,
    },
    /// Part of a snapshot or of old transactions left for a learner.
    Progress(LearnerId),
    /// All of an [`Entries`](zab::leader::Item::Entries) has left for a learner.
    EntriesSent(LearnerId),
    /// A learner's connection is gone, with the reason.
    Disconnected(LearnerId, String),
}

/// Where learners get from what they missed. Called on the threads that write to them.
pub trait HistorySource: Send + Sync {
    /// Hands every entry of [`Item::Entries`] to `each`: its zxid, and the record with header,
    /// body and digest.
    ///
    /// # Errors
    /// A sentence for the log; also when `each` fails.
    fn entries(
        &self,
        after: Zxid,
        ends: &[Zxid],
        each: &mut dyn FnMut(Zxid, &[u8]) -> io::Result<()>,
    ) -> Result<(), String>;

    /// Writes the snapshot of exactly this zxid, as it goes to learners: with its signature at the
    /// end.
    ///
    /// # Errors
    /// A sentence for the log; also when `out` fails.
    fn snapshot(&self, zxid: Zxid, out: &mut dyn Write) -> Result<(), String>;
}
