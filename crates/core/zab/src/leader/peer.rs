//! What a leader knows about each connected learner.

use proto::{ServerId, Zxid};

use crate::Epoch;
use crate::backlog::Backlog;
use crate::heartbeat::FailureDetector;
use crate::history::Fingerprint;
use crate::unacked::Unacked;
use crate::wire::Extension;

/// One learner, from the leader's side.
#[derive(Debug, Clone)]
pub(super) struct Peer {
    pub(super) stage: Stage,
    /// `None` until the learner has identified itself.
    pub(super) identity: Option<Identity>,
    /// When its last packet arrived.
    pub(super) last_heard_ms: i64,
    /// Set if the learner sends heartbeats, and wants them.
    pub(super) detector: Option<FailureDetector>,
    /// Whether the learner has looked for a leader since its last packet.
    pub(super) is_looking: bool,
    /// Whether the learner has a later history than this leader, but stands last.
    pub(super) is_passed_over: bool,
    /// Where the learner's history would be continued, if it can check that.
    pub(super) join_point: Option<Fingerprint>,
    /// Whether the learner has said that its history cannot be continued.
    pub(super) needs_snapshot: bool,
    /// How far the learner's history reached when it got NEWLEADER.
    pub(super) synced_to: Zxid,
    pub(super) unacked: Unacked,
    pub(super) backlog: Backlog,
    /// The PINGs that the learner has to answer, and those it has answered.
    pub(super) pings: u64,
    pub(super) pongs: u64,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Identity {
    pub(super) server: ServerId,
    pub(super) accepted: Epoch,
    /// Whether the learner came as a follower. A voter that comes as an observer is not counted.
    pub(super) follower: bool,
    /// Whether the learner accepts cumulative COMMITs, see
    /// [`crate::wire::CUMULATIVE_ACKS_VERSION`].
    pub(super) cumulative_acks: bool,
    /// Whether the learner observes because of the committed configuration, not because its history
    /// is lost. It may be a voter in the proposed configuration.
    pub(super) listed_observer: bool,
    /// The extension sent by an Oxkeeper server.
    pub(super) extension: Option<Extension>,
}

/// How far a learner has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    /// Connected; waiting for FOLLOWERINFO or OBSERVERINFO.
    New,
    /// Identified; the epoch is not chosen yet.
    Introduced,
    /// LEADERINFO was sent; waiting for ACKEPOCH.
    SentLeaderInfo,
    /// The learner has promised the epoch, but a quorum has not. `last` is where its history ends.
    Promised { last: Zxid, counts: bool },
    /// The learner has promised an epoch that is under way, and may have committed up to `until` early.
    Ahead { last: Zxid, until: Zxid },
    /// Everything up to NEWLEADER was sent. An early ack is remembered.
    Synchronizing { by_snapshot: bool, early_ack: Option<Zxid> },
    /// The learner has acknowledged NEWLEADER. The epoch is not established, or it has a backlog.
    Synchronized,
    /// UPTODATE was sent.
    Serving,
}

impl Peer {
    pub(super) fn new(now_ms: i64) -> Self {
        Peer {
            stage: Stage::New,
            identity: None,
            last_heard_ms: now_ms,
            detector: None,
            is_looking: false,
            is_passed_over: false,
            join_point: None,
            needs_snapshot: false,
            synced_to: Zxid::ZERO,
            unacked: Unacked::default(),
            backlog: Backlog::default(),
            pings: 0,
            pongs: 0,
        }
    }

    /// Whether the learner's heartbeats have stopped.
    pub(super) fn is_silent(&self) -> bool {
        self.detector.is_some_and(|detector| detector.is_silent())
    }

    /// Whether the learner gets what is proposed and committed from now on.
    pub(super) fn is_in_broadcast(&self) -> bool {
        self.stage == Stage::Serving || (self.is_joining() && !self.backlog.is_held())
    }

    /// Whether the learner was sent NEWLEADER, and no UPTODATE yet.
    pub(super) fn is_joining(&self) -> bool {
        matches!(self.stage, Stage::Synchronizing { .. } | Stage::Synchronized)
    }

    pub(super) fn is_follower(&self) -> bool {
        self.identity.is_some_and(|identity| identity.follower)
    }

    /// Whether the learner accepts cumulative COMMITs.
    pub(super) fn cumulative_acks(&self) -> bool {
        self.identity.is_some_and(|identity| identity.cumulative_acks)
    }

    /// Whether the learner serves and knows the messages of a leader transfer.
    pub(super) fn supports_transfer(&self) -> bool {
        let extension = self.identity.and_then(|identity| identity.extension);
        self.stage == Stage::Serving
            && extension.is_some_and(|extension| extension.supports_transfer)
    }

    /// The server, if it counts in a quorum.
    pub(super) fn counted_as(&self) -> Option<ServerId> {
        self.identity.filter(|identity| identity.follower).map(|identity| identity.server)
    }

    /// The server, if it counts while an epoch begins. Without observers that are to vote, a
    /// proposed configuration may have no quorum, and could never be committed.
    pub(super) fn supports_as(&self) -> Option<ServerId> {
        let counted =
            self.identity.filter(|identity| identity.follower || identity.listed_observer);
        counted.map(|identity| identity.server)
    }
}
