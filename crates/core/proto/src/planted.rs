//! Defects that the simulator has to find, one at a time: proof that its faults and checks are
//! strong enough. Without the feature `planted`, which no release has, none can be put in.

use std::sync::atomic::{AtomicU32, Ordering};

/// Test only: runs `$bug` while one of the named [`Defect`]s is planted.
///
/// Without the feature `planted` the condition is the constant `false`, so no code is generated.
/// Skip these lines when reading the protocol.
#[macro_export]
macro_rules! planted {
    ($($defect:ident)|+ => $bug:expr) => {
        if $crate::Defect::ENABLED && ($($crate::Defect::$defect.is_in())||+) {
            $bug
        }
    };
}

/// The one that is in, by its number; 0 for none.
static PLANTED: AtomicU32 = AtomicU32::new(0);

/// A defect that real servers had, by its number in the list of known bugs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Defect {
    /// A learner acknowledges NEWLEADER before its history is durable.
    NewLeaderAckedEarly = 1,
    /// A learner writes the current epoch before the history of that epoch.
    EpochBeforeHistory = 2,
    /// A learner acknowledges proposals before they are durable.
    ProposalAckedEarly = 3,
    /// What a role wrote goes on while the next one begins.
    WriterNotFenced = 4,
    /// A leader replays only what it has in memory, and nobody looks for the hole.
    NoContiguityCheck = 5,
    /// A server votes with what it has received and not with what is on its disk.
    PositionFromMemory = 6,
    /// A snapshot holds what is not committed, and a cut of the log leaves it as it is.
    SnapshotOfUncommitted = 7,
    /// A cut of the log is not synced.
    CutNotSynced = 8,
    /// An epoch is not durable: neither the rename of its file nor its copy is synced.
    RenameNotSynced = 9,
    /// A snapshot replaces the history before the log behind it is there.
    SnapshotInPlace = 10,
    /// NEWLEADER is acknowledged although the snapshot has not become the truth.
    NewLeaderBeforeSnapshot = 11,
    /// What a leader sent leaves older files where they are, and if its snapshot is damaged an older
    /// one is taken, although the logs do not lead from there to the newer one.
    OlderSnapshot = 12,
    /// A leader commits with one ack less than a quorum.
    OneAckLess = 16,
    /// Votes are compared without their epoch.
    VoteWithoutEpoch = 22,
    /// A leader answers a sync without asking anybody.
    SyncUnconfirmed = 40,
    /// A leader confirms a read barrier without asking anybody.
    ReadBarrierUnconfirmed = 41,
    /// A server that keeps its clients forwards a committed request again.
    ForwardedTwice = 42,
    /// A change that arrives by synchronization fires no watch.
    EventMissed = 43,
    /// A server keeps a connection whose session has moved.
    MoveIgnored = 44,
    /// A follower commits early, and answers, before the leader's log is durable.
    EarlyCommitUnlogged = 45,
    /// A leader synchronizes a learner without regard to what that one has committed early.
    EarlyCommitTruncated = 46,
    /// A read barrier misses what a follower has committed early.
    EarlyCommitUnread = 47,
}

impl Defect {
    /// Whether this build can have defects.
    pub const ENABLED: bool = cfg!(feature = "planted");

    /// All of them.
    pub const ALL: [Defect; 22] = [
        Defect::NewLeaderAckedEarly,
        Defect::EpochBeforeHistory,
        Defect::ProposalAckedEarly,
        Defect::WriterNotFenced,
        Defect::NoContiguityCheck,
        Defect::PositionFromMemory,
        Defect::SnapshotOfUncommitted,
        Defect::CutNotSynced,
        Defect::RenameNotSynced,
        Defect::SnapshotInPlace,
        Defect::NewLeaderBeforeSnapshot,
        Defect::OlderSnapshot,
        Defect::OneAckLess,
        Defect::VoteWithoutEpoch,
        Defect::SyncUnconfirmed,
        Defect::ReadBarrierUnconfirmed,
        Defect::ForwardedTwice,
        Defect::EventMissed,
        Defect::MoveIgnored,
        Defect::EarlyCommitUnlogged,
        Defect::EarlyCommitTruncated,
        Defect::EarlyCommitUnread,
    ];

    /// Puts it in, instead of the one before.
    pub fn plant(self) {
        PLANTED.store(self as u32, Ordering::Relaxed);
    }

    /// Takes out whichever is in.
    pub fn remove() {
        PLANTED.store(0, Ordering::Relaxed);
    }

    /// Whether it is in.
    pub fn is_in(self) -> bool {
        Self::ENABLED && PLANTED.load(Ordering::Relaxed) == self as u32
    }
}
