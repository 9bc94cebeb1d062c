//! Ends the role of a leader whose voters have turned elsewhere.

use super::Sickness;
use super::backoff::IMMEDIATE_ATTEMPTS;
use super::machine::Member;
use crate::leader;

impl Member {
    /// Steps down if a quorum follows another leader. A peer resends its last notification on a new
    /// connection, so a restarted server can be elected by votes from before. It would wait for
    /// followers until initLimit, and one that was cut off until syncLimit.
    pub(super) fn yield_to_other_leader(&mut self, now_ms: i64) {
        if self.leader().is_none() {
            return;
        }
        let leader = self.reports.later_leader(&self.quorums, self.recovered.position.current);
        if let Some(other) = leader.filter(|leader| *leader != self.me) {
            self.stop_leading(now_ms, leader::Ended::OtherLeader(other));
        }
    }

    /// Steps down if a quorum needs a voter that has begun a new election. That voter returns only
    /// to a leader that a quorum follows already.
    pub(super) fn yield_without_voters(&mut self, now_ms: i64) {
        let Some(leader) = self.leader().filter(|leader| !leader.was_established()) else { return };
        // A Java voter that can never join retries without a backoff, so the leader's timer sets the pace.
        if self.early_yields >= IMMEDIATE_ATTEMPTS {
            return;
        }
        let election = &self.election;
        let has_left = |voter| {
            election.looks_again(voter)
                && !election.joins_without_quorum(self.me)
                && !leader.is_connected(voter)
        };
        let may_follow =
            |voter| leader.is_connected(voter) || election.is_up(voter) && !has_left(voter);
        if !self.quorums.committed().is_quorum(may_follow)
            && let Some(voter) = self.quorums.voters().into_iter().find(|voter| has_left(*voter))
        {
            self.early_yields += 1;
            if self.early_yields == IMMEDIATE_ATTEMPTS {
                self.give_way(now_ms, Sickness::NotJoined);
            }
            self.stop_leading(now_ms, leader::Ended::DisloyalVoter(voter));
        }
    }
}
