//! The ways in which another server can violate the protocol. Each is an error, never a panic.

use proto::{ServerId, Zxid};
use thiserror::Error;

use crate::Epoch;
use crate::wire::{self, PacketKind};

/// A protocol violation by a peer. Its connection is closed.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum PeerMisbehaved {
    /// Bytes that cannot be decoded.
    #[error(transparent)]
    Malformed(#[from] wire::Error),
    /// A packet that is not allowed in the current phase.
    #[error("a {kind} packet {during}")]
    UnexpectedPacket {
        /// The packet type received.
        kind: PacketKind,
        /// The phase, as text.
        during: &'static str,
    },
    /// A proposal that leaves a hole, or comes twice.
    #[error("proposal {got} does not follow {last}")]
    ProposalOutOfOrder {
        /// The zxid of the previous proposal.
        last: Zxid,
        /// The zxid received.
        got: Zxid,
    },
    /// A commit of something else than the oldest proposal that is not committed.
    #[error("commit of {got}, the next to commit is {expected:?}")]
    CommitOutOfOrder {
        /// What could be committed, if anything.
        expected: Option<Zxid>,
        /// The zxid received.
        got: Zxid,
    },
    /// A LOGGED packet for something that was not proposed.
    #[error("LOGGED up to {got}, but the last proposal is {last}")]
    LoggedUnknownZxid {
        /// The zxid of the last proposal.
        last: Zxid,
        /// The zxid in the packet.
        got: Zxid,
    },
    /// A TRUNC that would leave a hole in the log.
    #[error("TRUNC to {got}, but the log here ends at {last}")]
    TruncBeyondLog {
        /// The end of the learner's history.
        last: Zxid,
        /// The zxid in the packet.
        got: Zxid,
    },
    /// An ack for something that was not proposed.
    #[error("ack of {got}, the last proposal is {proposed}")]
    AckOfUnknownZxid {
        /// The last proposal.
        proposed: Zxid,
        /// The zxid received.
        got: Zxid,
    },
    /// NEWLEADER of another epoch than the one agreed on.
    #[error("NEWLEADER of epoch {got} in epoch {expected}")]
    WrongEpoch {
        /// The epoch agreed on.
        expected: Epoch,
        /// The epoch received.
        got: Epoch,
    },
    /// A leader wants an epoch below the one promised.
    #[error(
        "the leader proposes epoch {proposed}, but acceptedEpoch here is {accepted}; if that \
         lasts, the data here is from another ensemble, or the others have lost theirs"
    )]
    EpochTooLow {
        /// The epoch that the leader proposes.
        proposed: Epoch,
        /// The epoch that this server has promised.
        accepted: Epoch,
    },
    /// Leader and learner have data of different ensembles.
    #[error(
        "its data is of ensemble {theirs:016x}, the data here of ensemble {ours:016x}; check \
         dataDir and the server list on both"
    )]
    OtherEnsemble {
        /// The peer's ensemble id.
        theirs: u64,
        /// This server's ensemble id.
        ours: u64,
    },
    /// A learner that speaks a protocol from before 3.4.
    #[error("protocol version {0:#x}, 0x10000 is needed: upgrade that server to 3.4 or later")]
    ProtocolTooOld(i32),
    /// A learner with a newer configuration than the leader's.
    #[error("its configuration has version {theirs:x}, newer than the leader's {ours:x}")]
    NewerConfig {
        /// The version of the learner's configuration.
        theirs: i64,
        /// The version of the leader's configuration.
        ours: i64,
    },
    /// A server list whose quorums this server cannot know, so it must not acknowledge it.
    #[error(
        "cannot parse the leader's server list ({0}); upgrade this server, or correct the list and \
         start this server with an empty dataDir"
    )]
    UnreadableConfig(String),
    /// A learner with the leader's own id.
    #[error("it has the same server id {0} as this server: give every server its own myid")]
    SameId(ServerId),
    /// A learner that wants to follow a follower.
    #[error("it wants to follow, and only observers may connect to observerMasterPort")]
    NoObserver,
    /// A learner with the id of one that is there and alive.
    #[error("another server with myid {0} is already connected; give one of them another myid")]
    DuplicateId(ServerId),
}
