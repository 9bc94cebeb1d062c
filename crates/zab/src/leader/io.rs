use proto::{ServerId, SessionId, Zxid};
use thiserror::Error;

use crate::disk::{DiskCommand, Durable};
use crate::wire::{ForwardedRequest, FromLeader, FromLearner, Payload};
use crate::{Epoch, PeerMisbehaved};
use membership::Configuration;

/// A learner's connection; the number is never used again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LearnerId(pub u64);

/// The inputs of a leader.
#[derive(Debug, Clone, PartialEq)]
pub enum Input {
    /// A learner connected.
    Connected(LearnerId),
    /// A learner's connection is gone.
    Disconnected(LearnerId),
    /// The packets of one read from a learner, in order.
    Packets(LearnerId, Vec<FromLearner>),
    /// Part of a snapshot or of old transactions left for a learner.
    TransferProgress(LearnerId),
    /// All of an [`Item::Entries`] has left for a learner.
    EntriesSent(LearnerId),
    /// A disk command has completed.
    Durable(Durable),
    /// A transaction that was made for [`super::Leader::next_zxid`].
    Propose {
        /// Its place.
        zxid: Zxid,
        /// Header, body and digest.
        record: Payload,
    },
    /// Report when everything proposed so far is committed and a quorum has confirmed since that
    /// it still follows.
    Sync {
        /// Comes back in [`Output::Synced`].
        token: u64,
    },
    /// The answer to [`Output::Revalidate`].
    Revalidated {
        /// Who asked.
        learner: LearnerId,
        /// The session.
        session: SessionId,
        /// Whether it lives.
        valid: bool,
    },
    /// A forwarded sync of this learner is done.
    SyncDone(LearnerId),
    /// See [`crate::member::Input::Oracle`].
    Oracle {
        /// Until when this server may decide alone.
        until_ms: i64,
    },
    /// A voter looks for a leader again.
    VoterLooking {
        /// Who.
        voter: ServerId,
        /// The epoch of the history that it votes for.
        peer_epoch: i64,
    },
    /// [`super::Leader::poll_timeout`] has passed.
    Timeout,
}

/// Something on its way to a learner. Items of one learner leave in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Item {
    /// A packet.
    Packet(FromLeader),
    /// Every entry of the log behind `after` up to the last of `ends`, each as PROPOSAL and COMMIT.
    Entries {
        /// The position before the first.
        after: Zxid,
        /// Entries that have to be among them, in order.
        ends: Vec<Zxid>,
    },
    /// A SNAP packet for `zxid`, then the snapshot itself with its signature.
    Snapshot {
        /// What it holds, exactly.
        zxid: Zxid,
    },
}

impl Item {
    /// What it takes while it waits, bytes: records are large, the rest is not.
    pub fn size_bytes(&self) -> usize {
        const PACKET_BYTES: usize = 64;
        match self {
            Item::Packet(FromLeader::Proposal(txn) | FromLeader::Inform(txn))
            | Item::Packet(FromLeader::InformAndActivate { txn, .. }) => {
                txn.record.len() + PACKET_BYTES
            }
            Item::Packet(_) | Item::Entries { .. } | Item::Snapshot { .. } => PACKET_BYTES,
        }
    }
}

/// The outputs of a leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Output {
    /// Send to a learner.
    ToLearner(LearnerId, Item),
    /// Close a learner's connection.
    Close(LearnerId, Closed),
    /// A disk command.
    Disk(DiskCommand),
    /// A quorum has the whole history: this server leads the epoch and may propose.
    Established {
        /// The epoch.
        epoch: Epoch,
    },
    /// Everything up to here is committed: apply it.
    Commit {
        /// The last one.
        upto: Zxid,
    },
    /// A configuration is being proposed. What follows rests on its being remembered.
    Proposed(Configuration),
    /// A configuration is committed.
    Activate(Configuration),
    /// See [`Input::Sync`].
    Synced {
        /// The number that came with it.
        token: u64,
    },
    /// A learner's client asks for something.
    Request(LearnerId, ForwardedRequest),
    /// A learner wants to take over a session. Answer with [`Input::Revalidated`].
    Revalidate {
        /// Who asks.
        learner: LearnerId,
        /// The session.
        session: SessionId,
        /// Its timeout, ms.
        timeout_ms: i32,
    },
    /// From now on this server decides without the other voter, or with it again: the oracle says so.
    Alone(bool),
    /// Sessions that a learner heard of, see [`crate::wire::decode_touched`].
    Touched(LearnerId, Payload),
    /// This server leads no more. Nothing follows.
    Ended(Ended),
}

/// Why a learner's connection is closed.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Closed {
    /// It did what the protocol does not allow.
    #[error(transparent)]
    Misbehaved(PeerMisbehaved),
    /// It did not acknowledge a proposal within syncLimit.
    #[error("it did not acknowledge {proposal} within syncLimit")]
    TooSlow {
        /// The proposal.
        proposal: Zxid,
    },
    /// It is silent, and the oracle lets this server go on without it.
    #[error("no packet from it within syncLimit")]
    Timeout,
    /// Its heartbeats stopped before the epoch was agreed on.
    #[error("no heartbeat within oxkeeper.heartbeatTimeoutMs")]
    HeartbeatTimeout,
    /// As many observers as may be are synchronized already; it comes again.
    #[error("too many observers are being synchronized")]
    TooManySyncs,
    /// The same server connected again.
    #[error("the same server connected again")]
    Replaced,
}

/// Why a server stops leading.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum Ended {
    /// No quorum connected, promised or synchronized within initLimit.
    #[error("too few servers have joined it in time; check initLimit and the quorum port")]
    NotEnoughFollowers,
    /// The disk here has not written the new epoch within initLimit.
    #[error("its disk is full or slow, and has not written the new epoch within initLimit")]
    EpochUnwritten,
    /// Too few follow: they left, or are silent.
    #[error("Not sufficient followers synced: too many have disconnected or timed out")]
    LostQuorum,
    /// The disk here has not written a proposal within syncLimit that others have.
    #[error("its disk is full or slow, and has not written {proposal} within syncLimit")]
    SlowDisk {
        /// The oldest one.
        proposal: Zxid,
    },
    /// A voter has more history: it should lead.
    #[error("server {0} has a later history")]
    FollowerIsAhead(ServerId),
    /// A voter has promised a higher epoch; the next epoch will be above it.
    #[error("server {0} has the higher acceptedEpoch {1}")]
    HigherPromise(ServerId, Epoch),
    /// A voter that was counted on looks for another leader.
    #[error("server {0} has started a new election")]
    DisloyalVoter(ServerId),
    /// This server does not rely on its history any more.
    #[error("its data has to be resynchronized from another server")]
    Distrusted,
    /// The counter of the epoch is used up.
    #[error("zxid lower 32 bits have rolled over, forcing re-election")]
    ZxidRollover,
    /// There is no epoch left.
    #[error("the highest possible epoch has been reached")]
    EpochOverflow,
    /// Another server leads in the new configuration: this one, or whoever the voters elect.
    #[error("the new server list needs another leader")]
    HandedOver(Option<ServerId>),
}
