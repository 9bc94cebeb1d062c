//! Votes, and the order in which they rank.
//!
//! Invariant: all servers rank candidates in this one order.

use proto::{ServerId, Zxid, planted};

use crate::ServerState;
use membership::quorum::Quorums;

/// Where a server's durable history ends; what candidates are compared by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct HistoryEnd {
    /// The epoch whose history it has (`currentEpoch`); the lowest number for an observer.
    pub peer_epoch: i64,
    /// The last zxid in its log.
    pub zxid: Zxid,
}

impl HistoryEnd {
    /// The rank of a history of which only the last record is certain.
    pub fn of_record(zxid: Zxid) -> Self {
        HistoryEnd { peer_epoch: zxid.epoch().into(), zxid }
    }
}

/// A server's vote for a leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Vote {
    /// The candidate.
    pub leader: ServerId,
    /// The end of the candidate's history.
    pub history_end: HistoryEnd,
    /// The round of elections.
    pub round: i64,
}

impl Vote {
    /// The total order of candidates: epoch, zxid, id (`totalOrderPredicate`). On a tie, voters of
    /// the committed configuration rank first: servers that have not heard of the next one know no
    /// others.
    pub(super) fn rank(&self, quorums: &Quorums) -> (HistoryEnd, bool, ServerId) {
        let mut history_end = self.history_end;
        planted!(VoteWithoutEpoch => history_end.peer_epoch = 0);
        (history_end, quorums.committed().weight(self.leader) > 0, self.leader)
    }
}

/// A received vote, with its sender's state and the message version.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Ballot {
    pub(super) vote: Vote,
    pub(super) state: ServerState,
    pub(super) version: i32,
}

impl Ballot {
    /// Whether both support the same leader (`Vote.equals`).
    ///
    /// Looking servers must agree in every field. The others settled at different times and may
    /// report different zxids and rounds, but an epoch has one leader. Releases before 3.4.6 also
    /// report a different peer epoch.
    pub(super) fn supports_same(&self, other: &Ballot) -> bool {
        let looking = |ballot: &Ballot| ballot.state == ServerState::Looking;
        if looking(self) || looking(other) {
            return self.vote == other.vote;
        }
        let same_form = (self.version > 0) == (other.version > 0);
        let same_epoch = self.vote.history_end.peer_epoch == other.vote.history_end.peer_epoch;
        self.vote.leader == other.vote.leader && (!same_form || same_epoch)
    }
}
