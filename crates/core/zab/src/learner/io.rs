//! The inputs and outputs of a learner, and the reasons for which it leaves its leader.

use proto::{ServerId, SessionId, Zxid};
use thiserror::Error;

use crate::disk::{DiskCommand, Durable};
use crate::wire::{ForwardedRequest, FromLeader, FromLearner, Payload};
use crate::{Epoch, PeerMisbehaved, TransferError};
use membership::Configuration;

/// The role of a learner.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A follower acknowledges what it logs.
    Follower,
    /// An observer only receives committed transactions.
    Observer,
}

/// The inputs of a learner.
#[derive(Debug, Clone, PartialEq)]
pub enum Input {
    /// There is a connection to the leader.
    Connected,
    /// There is no connection to the leader, or none any more.
    Disconnected,
    /// Whether nothing answers at the election port of the leader, or it looks for a leader again.
    LeaderIsDown(bool),
    /// A packet from the leader.
    Packet(FromLeader),
    /// Part of a snapshot or of a large packet arrived, or reading is blocked on the local disk: the
    /// leader has not timed out.
    TransferProgress,
    /// The whole snapshot came and its signature was right; the old history is still in effect.
    SnapshotReceived {
        /// The digest of the nodes that arrived.
        digest: i64,
    },
    /// A disk command has completed.
    Durable(Durable),
    /// The answer to [`Output::Pinged`].
    Pong {
        /// The zxid of the PING.
        zxid: Zxid,
        /// The touched sessions, see [`crate::wire::encode_touched`].
        touched: Payload,
    },
    /// A client's request for the leader.
    Forward(ForwardedRequest),
    /// A session wants to move here.
    Revalidate {
        /// The session.
        session: SessionId,
        /// Its timeout, ms.
        timeout_ms: i32,
    },
    /// Ask for a read barrier, if [`super::Learner::has_read_barriers`].
    ReadBarrier,
    /// Ask the leader to hand over to this server, or to any.
    Transfer(Option<ServerId>),
    /// No request of this server is in flight, see [`super::Learner::is_transferring`].
    TransferReady,
    /// [`super::Learner::poll_timeout`] has passed.
    Timeout,
}

/// The outputs of a learner.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Output {
    /// Send to the leader.
    ToLeader(FromLearner),
    /// A disk command.
    Disk(DiskCommand),
    /// A snapshot follows on the stream: keep it aside until [`DiskCommand::InstallSnapshot`].
    ReceiveSnapshot {
        /// The last zxid in the snapshot.
        zxid: Zxid,
    },
    /// The leader is established and everything up to here is committed: apply it.
    Commit {
        /// The last committed zxid.
        upto: Zxid,
    },
    /// A configuration was proposed. It must be persisted before later outputs take effect.
    Proposed(Configuration),
    /// A configuration is committed.
    Activate {
        /// The configuration.
        configuration: Configuration,
        /// The designated leader, if any.
        designated_leader: Option<ServerId>,
    },
    /// A committed configuration is ignored because dynamic reconfiguration is disabled here.
    Ignored {
        /// Its transaction.
        zxid: Zxid,
    },
    /// The leader is established.
    Established {
        /// Its epoch.
        epoch: Epoch,
    },
    /// Everything committed before UPTODATE is applied: serve clients.
    Serve,
    /// The leader wants to know which sessions are alive. Answer with [`Input::Pong`].
    Pinged {
        /// The leader's last proposal.
        zxid: Zxid,
    },
    /// The answer to [`Input::Revalidate`].
    Revalidated {
        /// The session.
        session: SessionId,
        /// Whether the session is valid and now owned by this server.
        valid: bool,
        /// See [`crate::wire::FromLeader::Revalidate`].
        record: Option<Zxid>,
    },
    /// The oldest forwarded sync is done.
    Synced,
    /// The answer to [`Input::ReadBarrier`]. All commits before the barrier precede it.
    ReadBarrierConfirmed,
    /// Before a transfer ends: these sessions are connected to other servers.
    Elsewhere(Vec<SessionId>),
    /// A transfer was refused or cancelled.
    TransferFailed(TransferError),
    /// The learner has shut down; close the connection. This is the last output.
    Ended(Ended),
}

/// Why a learner stops following.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Ended {
    /// There is no connection to the leader.
    #[error("the connection to the leader is closed")]
    Disconnected,
    /// No connection to the leader was ever established.
    #[error(
        "the leader was not reached; check that it runs, and that its quorum port is open from here"
    )]
    Unreachable,
    /// The leader was silent for too long.
    #[error("the leader was silent for too long; check the network, syncLimit and initLimit")]
    Timeout,
    /// Heartbeats have stopped in either direction, and a successor is possible.
    #[error(
        "no heartbeat from the leader within oxkeeper.heartbeatTimeoutMs, or none to it; check its \
         host and the network, or raise that setting for slow links"
    )]
    HeartbeatTimeout,
    /// A quorum is kept waiting by the leader.
    #[error(
        "a quorum of voters waits for the leader, which makes no progress; check its disk, its \
         quorum port and the MTU of its links"
    )]
    LeaderStalled,
    /// Going on would discard this transaction, which is known as committed.
    #[error("the leader's history lacks the committed transaction {0}")]
    LeaderLacks(Zxid),
    /// A snapshot does not have the digest that the leader has stated for it.
    #[error(
        "digest mismatch in the leader's snapshot {0}, which is not installed; if this repeats, \
         check the network and restart the leader"
    )]
    WrongSnapshot(Zxid),
    /// This server no longer trusts its history.
    #[error("the data of this server has to be resynchronized from a leader")]
    NeedsRepair,
    /// The disk of an observer has not written a transaction within syncLimit. All that follow
    /// would have to wait in memory.
    #[error("its disk is full or slow, and has not written {zxid} within syncLimit")]
    SlowDisk {
        /// The oldest transaction that is not written.
        zxid: Zxid,
    },
    /// The leader violated the protocol.
    #[error("{0}")]
    Misbehaved(PeerMisbehaved),
    /// The history is repaired and trusted again.
    #[error("its data is repaired, and it reconnects in its configured role")]
    Repaired,
    /// A new configuration changed this server's role or its leader.
    #[error("the new server list gives it another role or another leader")]
    Reconfigured,
    /// The leader would let in those whom users and roles keep out.
    #[error(
        "access control is enabled, and the leader is Apache ZooKeeper, which \
         lets everybody in; stop or upgrade it"
    )]
    NoAccessControl,
    /// The leader has named its successor.
    #[error("server {0} takes over")]
    Transferred(ServerId),
}
