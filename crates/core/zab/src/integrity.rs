//! Whether a member can trust its history, and what changes that.
//!
//! ```text
//!  New ──first promise──────────────────────────────► Intact ─digest outvoted, other ensemble──┐
//!   └──meets history──► Joining ──┐                     ▲                                      ▼
//!                 Uninitialized ──┴──has a leader's history (currentEpoch is written)─────  Damaged
//! ```
//!
//! Only an intact server, or a new one among new ones, counts in an election.

use proto::{ServerId, Zxid};
use thiserror::Error;

use crate::Epoch;
use crate::disk::Durable;
use crate::election::HistoryEnd;
use crate::history::Position;

/// What a member knows about the completeness of its own files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Integrity {
    /// The server has every promise that it gave and every transaction that it acknowledged.
    #[default]
    Intact,
    /// The server's files do not show what it has promised: it is new, wiped, copied, restored from
    /// a backup, or was standalone.
    New,
    /// The server was [new](Integrity::New) and met an ensemble, of which it may have been a
    /// member.
    Joining,
    /// The server is empty and `db.autocreate` is off: only an established leader may fill it.
    Uninitialized,
    /// The server's history is unreadable, incomplete or wrong.
    Damaged {
        /// How far the history reached, if that is known exactly.
        had: Option<HistoryEnd>,
    },
}

impl Integrity {
    /// Whether the server's vote counts without further conditions.
    pub fn may_vote(self) -> bool {
        matches!(self, Integrity::Intact | Integrity::New)
    }

    /// Whether the history on the server's disk may be continued instead of replaced.
    pub fn has_usable_history(self) -> bool {
        matches!(self, Integrity::Intact | Integrity::New | Integrity::Joining)
    }
}

/// A random number that tells the data of one ensemble from that of another.
///
/// A leader assigns it, a quorum stores it before the epoch is established, and only then it is
/// confirmed. So every later leader finds it, and an ensemble never confirms two.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EnsembleId {
    /// The random number, which is never 0.
    pub value: u64,
    /// Whether a leader was established with it.
    pub is_confirmed: bool,
}

impl EnsembleId {
    /// The value of a confirmed id. An unconfirmed id may still be replaced, so it gives `None`.
    pub fn confirmed(id: Option<Self>) -> Option<u64> {
        id.filter(|id| id.is_confirmed).map(|id| id.value)
    }

    /// Whether two servers certainly belong to different ensembles.
    pub fn conflict(one: Option<Self>, other: Option<Self>) -> bool {
        Self::confirmed(one).zip(Self::confirmed(other)).is_some_and(|(one, other)| one != other)
    }
}

/// Why a running member stops trusting its history.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum Cause {
    /// A new server met one with history.
    #[error("its data is empty, copied or restored, and server {0} has history")]
    MetHistory(ServerId),
    /// An ensemble that has never had a node met a voter with data from elsewhere.
    #[error("the ensemble has no node yet, and server {0} brings data")]
    Superseded(ServerId),
    /// A quorum has another ensemble id.
    #[error(
        "its data is of ensemble {own:016x}, but a quorum of servers is ensemble {others:016x}"
    )]
    OtherEnsemble {
        /// This server's ensemble id.
        own: u64,
        /// The quorum's ensemble id.
        others: u64,
    },
    /// This server has an id that the [`crate::Recovery`] with this epoch has replaced.
    #[error(
        "its data is from before `oxkeeper member recover`, as server {0} reports (if this server \
         does not rejoin, run that command here)"
    )]
    Recovered(ServerId, Epoch),
    /// A quorum has another digest at this zxid.
    #[error("digest mismatch at {0}: its tree differs from that of the other servers")]
    Diverged(Zxid),
    /// Its tree contradicts the digest of its own snapshot.
    #[error("digest mismatch: the nodes of its snapshot do not have the digest that it states")]
    FailedCheck,
    /// The leader's history lacks a transaction that is known here as committed.
    #[error("the leader's history lacks {0}, which was committed: acknowledged writes are lost")]
    LeaderLacks(Zxid),
}

/// A member abstains until it has synchronized with a leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RepairReason {
    /// The reason.
    pub cause: Cause,
    /// How far its history reaches.
    pub had: HistoryEnd,
}

/// [`Recovered::copy_of`] for a tree that may be a copy of any server's.
pub const UNKNOWN_SOURCE: ServerId = ServerId(i64::MAX);

/// What the disk of a member holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Recovered {
    /// Its epochs and history. Without [usable history](Integrity::has_usable_history) only the
    /// promise means something.
    pub position: Position,
    /// Whether the epochs and the history can be relied on.
    pub integrity: Integrity,
    /// The ensemble that the history belongs to.
    pub ensemble: Option<EnsembleId>,
    /// The leader whose snapshot its tree comes from, until other servers have confirmed that tree.
    pub copy_of: Option<ServerId>,
}

impl Recovered {
    /// Applies a completed disk command. Disk and protocol share this code, so that they cannot
    /// disagree.
    pub fn note(&mut self, durable: Durable) {
        match durable {
            Durable::AcceptedEpoch(epoch) => {
                self.position.accepted = self.position.accepted.max(epoch);
                if self.integrity == Integrity::New {
                    self.integrity = Integrity::Intact;
                }
            }
            Durable::CurrentEpoch(epoch) => {
                self.position.accepted = self.position.accepted.max(epoch);
                self.position.current = epoch;
                self.integrity = Integrity::Intact;
            }
            Durable::EnsembleId(id) => self.ensemble = Some(id),
            Durable::CopyConfirmed | Durable::Truncated { to: Zxid::ZERO } => self.copy_of = None,
            Durable::RepairBegun(reason) => self.begin_repair(reason),
            Durable::Log { .. }
            | Durable::Truncated { .. }
            | Durable::Snapshot { .. }
            | Durable::Trial => {}
        }
    }

    fn begin_repair(&mut self, RepairReason { cause, had }: RepairReason) {
        self.integrity = match cause {
            Cause::MetHistory(_) => Integrity::Joining,
            Cause::Superseded(_) => {
                self.position.current = Epoch::ZERO;
                self.ensemble = None;
                if had.zxid == Zxid::ZERO {
                    Integrity::Joining
                } else {
                    // The zxids of its sessions must not compete with the data.
                    Integrity::Damaged { had: Some(HistoryEnd::default()) }
                }
            }
            // For this ensemble the disk is as good as empty.
            Cause::OtherEnsemble { .. } => {
                self.position.accepted = Epoch::ZERO;
                self.position.current = Epoch::ZERO;
                self.ensemble = None;
                self.copy_of = None;
                Integrity::Damaged { had: Some(HistoryEnd::default()) }
            }
            // It keeps the old id, so that these files never pass for the recovered ensemble's.
            // Only a history from that epoch on may replace them: see `Recovery::awaited`.
            Cause::Recovered(_, epoch) => {
                self.copy_of = None;
                let had = HistoryEnd { peer_epoch: epoch.0.into(), zxid: Zxid::ZERO };
                Integrity::Damaged { had: Some(had) }
            }
            Cause::Diverged(_) | Cause::FailedCheck => Integrity::Damaged { had: Some(had) },
            // No other server may have those writes, so these files are more than a copy.
            Cause::LeaderLacks(_) => {
                self.copy_of = None;
                Integrity::Damaged { had: Some(had) }
            }
        };
    }
}
