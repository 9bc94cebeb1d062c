//! What the protocol knows about a server's history: where it ends, what can be replayed from it,
//! and how two histories are told apart.

use proto::{SessionId, TxnHeader, Zxid};
use tree::SnapshotPlan;

use crate::Epoch;
use crate::election::HistoryEnd;

/// The durable state of a server when no disk write is in flight.
///
/// ```text
/// current <= accepted      committed <= last
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Position {
    /// The epoch that the server has promised (`acceptedEpoch`).
    pub accepted: Epoch,
    /// The epoch whose history the server has (`currentEpoch`).
    pub current: Epoch,
    /// The end of its history: the last entry of the log, or what the snapshot holds.
    pub last: Zxid,
    /// The last zxid that the server knows to be committed. A snapshot never holds more.
    pub committed: Zxid,
}

impl Position {
    /// The end of the history, by which an election compares candidates.
    pub fn history_end(&self) -> HistoryEnd {
        HistoryEnd { peer_epoch: self.current.0.into(), zxid: self.last }
    }
}

/// What a leader can replay for others. Positions are ends of entries, or of a snapshot.
///
/// Entries handed to the disk are included, durable or not: a quorum of other servers may already
/// have committed them.
pub trait History {
    /// The newest position at or below `zxid` from which every later entry can be replayed;
    /// `None` if that would be before the oldest one.
    fn floor(&self, zxid: Zxid) -> Option<Zxid>;

    /// The zxid of a snapshot sent now. Never beyond the committed zxid, so that no learner gets a
    /// snapshot that would have to be truncated.
    fn snapshot_zxid(&self) -> Zxid;

    /// Whether a learner is better off with these entries than with a snapshot.
    fn is_worth_replaying(&self, after: Zxid, upto: Zxid) -> bool;

    /// The size of the entries after `after` that a snapshot would spare; `None` if they cannot be
    /// read.
    fn bytes_before_snapshot(&self, after: Zxid) -> Option<u64>;

    /// Whether reads of the log hang, so that it must not be left to hold a learner's backlog.
    fn has_hung(&self) -> bool {
        false
    }

    /// What identifies this history at `zxid`.
    fn fingerprint(&self, zxid: Zxid) -> Fingerprint;

    /// The fingerprint at which a history that ends at `last` would be continued.
    fn join_point(&self, last: Zxid) -> Fingerprint {
        self.fingerprint(self.floor(last).unwrap_or(Fingerprint::NO_JOIN))
    }
}

/// One version of a server's tree and sessions, to be written or sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Snapshot {
    /// The tree's part.
    pub plan: SnapshotPlan,
    /// The sessions and their timeouts in ms.
    pub sessions: Vec<(SessionId, i32)>,
}

/// What tells two histories apart that have the same zxid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Fingerprint {
    /// The position.
    pub zxid: Zxid,
    /// The hash of the record at `zxid`, if it is known.
    pub record: Option<RecordHash>,
    /// The zxid and the digest of the newest snapshot, if that has an exact digest.
    pub snapshot: Option<(Zxid, i64)>,
}

impl Fingerprint {
    /// The position if the learner's history ends before the leader's log begins.
    pub const NO_JOIN: Zxid = Zxid(-1);
}

/// A hash of the session, request number and time of a transaction. Java keeps these when it
/// rewrites a record, but not the rest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RecordHash(pub u32);

impl RecordHash {
    /// The hash of the record with this header. Servers of different releases compare it, so the
    /// formula cannot change.
    pub fn of(header: &TxnHeader) -> Self {
        const GOLDEN_RATIO: u64 = 0x9e37_79b9_7f4a_7c15;
        let mut hash = 0_u64;
        for field in [header.client_id.0, header.cxid.into(), header.time_ms] {
            hash = (hash ^ field as u64).wrapping_mul(GOLDEN_RATIO).rotate_left(32);
        }
        RecordHash(hash as u32)
    }
}

/// Whether `next` may directly follow `last` in a log.
pub fn extends(last: Zxid, next: Zxid) -> bool {
    next.follows(last, 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_has_no_holes() {
        let at = Zxid::new;
        assert!(extends(at(1, 4), at(1, 5)));
        assert!(extends(at(1, 4), at(3, 1)));
        assert!(extends(at(3, 0), at(3, 1)));
        assert!(extends(Zxid::ZERO, at(1, 1)));
        assert!(!extends(at(1, 4), at(1, 6)));
        assert!(!extends(at(1, 4), at(1, 4)));
        assert!(!extends(at(1, 4), at(2, 2)));
        assert!(!extends(at(2, 4), at(1, 1)));
        assert!(!extends(at(1, u32::MAX), at(2, 0)));
    }
}
