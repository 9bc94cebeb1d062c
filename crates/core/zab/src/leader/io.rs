//! The inputs and outputs of a leader, and the reasons for which it drops a learner or steps down.

use proto::{ServerId, SessionId, Zxid};
use thiserror::Error;

use crate::disk::{DiskCommand, Durable};
use crate::history::Snapshot;
use crate::wire::{ForwardedRequest, FromLeader, FromLearner, Payload, ProposedTxn};
use crate::{Epoch, PeerMisbehaved, TransferError};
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
    /// Part of a snapshot or of old transactions was sent to a learner, or part of a large packet has
    /// come from it.
    TransferProgress(LearnerId),
    /// All of an [`Item::Entries`] was sent to a learner.
    EntriesSent(LearnerId),
    /// A disk command has completed.
    Durable(Durable),
    /// A transaction that was made for [`super::Leader::next_zxid`].
    Propose {
        /// Its zxid.
        zxid: Zxid,
        /// Header, body and digest.
        record: Payload,
    },
    /// A sync. It is answered after the commit of `after`, and before that of any later proposal.
    Sync {
        /// The learner that has forwarded it; `None` is this server.
        asker: Option<LearnerId>,
        /// The last proposal that the sync has to see.
        after: Zxid,
    },
    /// The answer to [`Output::Revalidate`].
    Revalidated {
        /// The learner that asked.
        learner: LearnerId,
        /// The session.
        session: SessionId,
        /// Whether the session is valid.
        valid: bool,
        /// See [`crate::wire::FromLeader::Revalidate`].
        record: Option<Zxid>,
    },
    /// For an observer master: the leader has answered a sync of this observer.
    SyncDone(LearnerId),
    /// Report when a quorum has confirmed that this server still leads.
    ReadBarrier,
    /// The answer to [`Output::ReadBarrierWanted`].
    ReadBarrierDone(LearnerId),
    /// See [`crate::member::Input::Oracle`].
    Oracle {
        /// Until when this server may decide alone.
        until_ms: i64,
    },
    /// A voter looks for a leader again.
    VoterLooking {
        /// The voter.
        voter: ServerId,
        /// The epoch of the history that it votes for.
        peer_epoch: i64,
    },
    /// See [`crate::member::Input::Transfer`].
    Transfer {
        /// The successor.
        target: Option<ServerId>,
        /// Whether this server stops afterwards.
        is_leaving: bool,
    },
    /// Completes a transfer if [`super::Leader::may_hand_over`]. It has the sessions with a known
    /// owner; `None` is this server.
    HandOver(Vec<(SessionId, Option<LearnerId>)>),
    /// [`super::Leader::poll_timeout`] has passed.
    Timeout,
}

/// An item queued for a learner. The items of one learner are sent in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Item {
    /// A packet.
    Packet(FromLeader),
    /// Every entry of the log after `after` up to the last of `ends`, and then `recent`, each as
    /// PROPOSAL and COMMIT.
    Entries {
        /// The position before the first entry to send.
        after: Zxid,
        /// Entries that have to be among those from the log, in order. If there are none, no file is read.
        ends: Vec<Zxid>,
        /// The entries that are still in memory, and may not be on the disk yet.
        recent: Vec<ProposedTxn>,
    },
    /// A SNAP packet for `zxid`, then the content of the snapshot file with its signature.
    Snapshot {
        /// The last zxid in the snapshot, which holds nothing later.
        zxid: Zxid,
    },
    /// As [`Item::Snapshot`], but from the tree in memory.
    Tree(Box<Snapshot>),
}

impl Item {
    /// The entries after `after` up to `upto`.
    pub fn entries(after: Zxid, upto: Zxid) -> Item {
        Item::Entries { after, ends: vec![upto], recent: Vec::new() }
    }

    /// Its size in the queue, bytes: records are large, the rest is not.
    pub fn size_bytes(&self) -> usize {
        const PACKET_BYTES: usize = 64;
        match self {
            Item::Packet(FromLeader::Proposal(txn) | FromLeader::Inform(txn))
            | Item::Packet(FromLeader::InformAndActivate { txn, .. }) => {
                txn.record.len() + PACKET_BYTES
            }
            Item::Packet(_) | Item::Entries { .. } | Item::Snapshot { .. } | Item::Tree(_) => {
                PACKET_BYTES
            }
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
        /// The last committed zxid.
        upto: Zxid,
    },
    /// A configuration is being proposed. It must be persisted before later outputs take effect.
    Proposed(Configuration),
    /// A configuration is committed.
    Activate(Configuration),
    /// The oldest [`Input::Sync`] of this server's own clients is done.
    Synced,
    /// The answer to [`Input::ReadBarrier`]. All commits before the barrier precede it.
    ReadBarrierConfirmed,
    /// An observer asks its observer master for a read barrier.
    ReadBarrierWanted(LearnerId),
    /// A request forwarded by a learner.
    Request(LearnerId, ForwardedRequest),
    /// A learner wants to take over a session. Answer with [`Input::Revalidated`].
    Revalidate {
        /// The learner that asks.
        learner: LearnerId,
        /// The session.
        session: SessionId,
        /// Its timeout, ms.
        timeout_ms: i32,
    },
    /// Whether this server now commits without the other voter, as granted by the oracle.
    Alone(bool),
    /// Sessions that were active at a learner, see [`crate::wire::decode_touched`].
    Touched(LearnerId, Payload),
    /// A transfer was refused or cancelled.
    TransferFailed(TransferError),
    /// The leader has shut down. This is the last output.
    Ended(Ended),
}

/// Why a learner's connection is closed.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Closed {
    /// The learner violated the protocol.
    #[error(transparent)]
    Misbehaved(PeerMisbehaved),
    /// The learner did not acknowledge a proposal within syncLimit.
    #[error("it did not acknowledge {proposal} within syncLimit")]
    TooSlow {
        /// The proposal.
        proposal: Zxid,
    },
    /// The learner is to start again, without the files.
    #[error(
        "this server's disk does not deliver its history in time; the tree is sent from memory instead"
    )]
    FilesHang,
    /// The learner is silent.
    #[error("no packet from it within syncLimit")]
    Timeout,
    /// The learner's heartbeats stopped before the epoch was agreed on.
    #[error("no heartbeat within oxkeeper.heartbeatTimeoutMs")]
    HeartbeatTimeout,
    /// The limit of concurrent observer syncs is reached; the observer will retry.
    #[error("too many observers are being synchronized")]
    TooManySyncs,
    /// An observer master cannot have one request of an observer refused.
    #[error("it has sent a write of a session that has moved, which a Java leader would accept")]
    SessionMoved,
    /// The learner would let in those whom users and roles keep out.
    #[error(
        "access control is enabled, and it is Apache ZooKeeper, which would let \
         everybody in; upgrade it, or run oxkeeper access disable"
    )]
    NoAccessControl,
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
    /// The quorum is lost: followers disconnected or timed out.
    #[error("Not sufficient followers synced: too many have disconnected or timed out")]
    LostQuorum,
    /// A quorum is kept waiting by this leader, or does not hear it.
    #[error("a quorum of voters reports that it makes no progress")]
    Deserted,
    /// The disk here has not written a proposal within syncLimit, and the others can do without it.
    #[error("its disk is full or slow, and has not written {proposal} within syncLimit")]
    SlowDisk {
        /// The oldest proposal that is not written.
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
    /// Outdated votes have elected this server, or it was cut off.
    #[error("a quorum already follows server {0}")]
    OtherLeader(ServerId),
    /// This server no longer trusts its history.
    #[error("its data has to be resynchronized from another server")]
    NeedsRepair,
    /// The counter of the epoch is used up.
    #[error("zxid lower 32 bits have rolled over, forcing re-election")]
    ZxidRollover,
    /// There is no epoch left.
    #[error("the highest possible epoch has been reached")]
    EpochOverflow,
    /// Another server leads in the new configuration: the given one, or else the winner of an
    /// election.
    #[error("the new server list needs another leader")]
    HandedOver(Option<ServerId>),
    /// A leader transfer is complete.
    #[error("server {0} takes over")]
    Transferred(ServerId),
}
