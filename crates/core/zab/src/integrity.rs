//! Whether a member can trust its history, and what changes that.
//!
//! ```text
//!  New ──first promise─────────────────────────────► Intact ──digest outvoted, recovery──┐
//!   └──meets history──► Unsure ───┐                    ▲                                 ▼
//!                 Uninitialized ──┴──has a leader's history (currentEpoch is written)── Damaged, Replaced
//! ```
//!
//! The vote of a server that is neither intact nor new counts only when every voter is present. It
//! may also stand against a quorum with a Java voter, which needs no help to elect a leader.
//!
//! Such a server then votes for the best history among them. If it votes only in a proposed server
//! list, it waits for the voters of both lists. A new server counts only among other new ones.
//!
//! Invariant: an accepted epoch survives every repair.

use proto::{ServerId, Zxid};
use thiserror::Error;

use crate::disk::Durable;
use crate::election::HistoryEnd;
use crate::history::Position;
use crate::{Epoch, Recovery};

/// What a member knows about the completeness of its own files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Integrity {
    /// The server has every promise that it gave and every transaction that it acknowledged.
    #[default]
    Intact,
    /// The server has promised nothing since its files were made: it is empty, restored from a
    /// backup, or was standalone.
    New,
    /// The server may have forgotten an acknowledgement: it has had no leader where another has history,
    /// or its log ends before what it has recorded.
    Unsure,
    /// The server is empty and `db.autocreate` is off: only an established leader may fill it.
    Uninitialized,
    /// The server's files or its tree fail their check.
    Damaged {
        /// How far the history can be read, if that is known.
        had: Option<HistoryEnd>,
    },
    /// An operator has chosen another server's history.
    Replaced {
        /// The epoch of that [`Recovery`]. Only a history from that epoch on may replace this one.
        recovery: Epoch,
    },
}

impl Integrity {
    /// The state of a server without usable history, from the form that files and votes have for it.
    pub fn of_lost(lost: Option<HistoryEnd>) -> Self {
        let without_records = lost.filter(|lost| lost.zxid == Zxid::ZERO);
        let epoch = without_records.and_then(|lost| lost.peer_epoch.try_into().ok()).map(Epoch);
        match epoch {
            Some(recovery) if Recovery::may_separate(0, recovery) => {
                Integrity::Replaced { recovery }
            }
            _ => Integrity::Damaged { had: lost },
        }
    }

    /// The reverse of [`Integrity::of_lost`].
    pub fn lost(self) -> Option<HistoryEnd> {
        match self {
            Integrity::Damaged { had } => had,
            Integrity::Replaced { recovery } => {
                Some(HistoryEnd { peer_epoch: recovery.0.into(), zxid: Zxid::ZERO })
            }
            _ => None,
        }
    }

    /// The epoch of the recovery whose history the server waits for.
    pub fn awaited(self) -> Option<Epoch> {
        match self {
            Integrity::Replaced { recovery } => Some(recovery),
            _ => None,
        }
    }

    /// Whether a server with this ensemble id was restored, and has had no leader since. Only a restore
    /// gives an id to a server that has promised nothing.
    pub(crate) fn is_restored(self, ensemble: Option<EnsembleId>) -> bool {
        self == Integrity::New && EnsembleId::confirmed(ensemble).is_some()
    }

    /// Whether the server's vote counts without further conditions.
    pub fn may_vote(self) -> bool {
        matches!(self, Integrity::Intact | Integrity::New)
    }

    /// Whether the history on the server's disk may be continued instead of replaced.
    pub fn has_usable_history(self) -> bool {
        matches!(self, Integrity::Intact | Integrity::New | Integrity::Unsure)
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
    /// The value of an id for any random number: never 0, and never that of a [`Recovery`].
    pub fn value_from(random: u64) -> u64 {
        let id = EnsembleId { value: random.max(1), is_confirmed: true };
        // The upper half has a part of the recovery's mark.
        if Recovery::of(Some(id)).is_some() { id.value ^ (1 << 32) } else { id.value }
    }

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
    /// A server that is empty, or has only run standalone, met one with history.
    #[error("it has had no leader yet, and server {0} has history")]
    MetHistory(ServerId),
    /// A server that has only ever had sessions, in an ensemble of its own, met one with data.
    #[error("it has never had a node, and server {0} has data of another ensemble")]
    NeverUsed(ServerId),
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
    /// Whether restored data has met a voter with other data.
    pub was_opposed: bool,
    /// Set while the tree has differed from another and no quorum has decided: a quorum that has the same
    /// tree at this zxid or later confirms it.
    pub disputed_at: Option<Zxid>,
}

impl Recovered {
    /// Whether the data was restored, and has had no leader since.
    pub fn is_restored(&self) -> bool {
        self.integrity.is_restored(self.ensemble) && self.position.last.counter() == 0
    }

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
            Durable::EnsembleId(id) => self.ensemble = id,
            Durable::CopyConfirmed | Durable::Truncated { to: Zxid::ZERO } => self.copy_of = None,
            Durable::Opposed => self.was_opposed = true,
            Durable::Dispute(zxid) => self.disputed_at = zxid,
            Durable::Snapshot { .. } => self.disputed_at = None,
            Durable::RepairBegun(reason) => self.begin_repair(reason),
            Durable::Log { .. } | Durable::Truncated { .. } | Durable::Trial => {}
        }
    }

    fn begin_repair(&mut self, RepairReason { cause, had }: RepairReason) {
        self.integrity = match cause {
            Cause::MetHistory(_) => Integrity::Unsure,
            // Its sessions must not compete with the data. The epoch that it has accepted stays, so no
            // earlier leader can commit with its help.
            Cause::NeverUsed(_) => {
                self.position.current = Epoch::ZERO;
                self.ensemble = None;
                self.copy_of = None;
                Integrity::Damaged { had: Some(HistoryEnd::default()) }
            }
            // It keeps the old id, so that these files never pass for the recovered ensemble's.
            Cause::Recovered(_, recovery) => {
                self.copy_of = None;
                Integrity::Replaced { recovery }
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
