//! Leading as one of two voters while the oracle grants it.
//!
//! Invariant: two servers that lead alone never begin the same epoch.

use proto::ServerId;

use super::machine::{Leader, Phase};
use super::peer::Peer;
use super::{Closed, Ended, Output};
use crate::Epoch;
use crate::history::History;
use crate::oracle::Oracle;

impl Leader {
    /// Takes over the oracle from the election, which may have elected this server by its grant
    /// alone.
    pub(crate) fn set_oracle(&mut self, now_ms: i64, oracle: Oracle, is_alone: bool) {
        self.oracle = oracle;
        self.oracle.saw_other_voter(now_ms);
        if is_alone {
            self.decide_alone(true);
            self.try_new_epoch(now_ms);
        }
    }

    pub(super) fn update_oracle(&mut self, now_ms: i64, until_ms: i64, history: &dyn History) {
        self.oracle.set_grant(until_ms);
        self.check_oracle_grant(now_ms);
        self.ask_oracle(now_ms, history);
        self.end_if_quorum_lost(now_ms);
    }

    /// Whether an oracle may let this server decide alone.
    pub(super) fn has_oracle(&self) -> bool {
        self.oracle.is_configured() && self.quorums.committed().is_one_of_two(self.me)
    }

    /// Whether the other voter has gone so recently that the oracle may not have noticed.
    pub(super) fn waits_for_oracle(&self, now_ms: i64) -> bool {
        self.has_oracle() && self.oracle.is_within_detection_time(now_ms)
    }

    /// Stops deciding alone when the grant is revoked or has expired.
    pub(super) fn check_oracle_grant(&mut self, now_ms: i64) {
        if self.quorums.alone().is_some() && !self.oracle.grants(now_ms) {
            self.decide_alone(false);
        }
    }

    /// Begins to decide alone if the other voter is away and the oracle grants it. It ends when
    /// that one has the whole history ([`Leader::decide_with`]).
    pub(super) fn ask_oracle(&mut self, now_ms: i64, history: &dyn History) {
        if !self.has_oracle() || self.quorums.alone().is_some() {
            return;
        }
        let votes = |peer: &Peer| peer.counted_as().is_some_and(|id| self.quorums.is_voter(id));
        if self.peers.values().any(|peer| votes(peer) && self.is_alive(now_ms, peer)) {
            self.oracle.saw_other_voter(now_ms);
        } else if self.oracle.grants_failover(now_ms) {
            for silent in self.learners(votes) {
                self.close(silent, Closed::Timeout);
            }
            self.decide_alone(true);
            if self.is_between_epochs() && self.own_epoch(self.epoch) != Some(self.epoch) {
                // The epoch was chosen for both voters, and the other one may not have accepted it.
                return self.end(Ended::NotEnoughFollowers);
            }
            self.try_new_epoch(now_ms);
            self.try_agree(now_ms, history);
            self.try_establish(now_ms);
            self.try_commit(now_ms);
        }
    }

    /// A follower has the whole history. If it votes, it is needed from now on.
    pub(super) fn decide_with(&mut self, now_ms: i64, server: ServerId) {
        if self.quorums.alone().is_some() && self.quorums.is_voter(server) {
            self.oracle.saw_other_voter(now_ms);
            self.decide_alone(false);
        }
    }

    fn is_between_epochs(&self) -> bool {
        matches!(self.phase, Phase::Promising | Phase::Agreeing | Phase::Synchronizing)
    }

    /// The first epoch from `next` on that this server may lead. No other server has promised an
    /// epoch begun alone, so both voters could pick the same one; they use alternate epochs
    /// instead.
    pub(super) fn own_epoch(&self, next: Epoch) -> Option<Epoch> {
        let is_first = self.quorums.committed().voters().first() == Some(&self.me);
        match self.quorums.alone() {
            Some(_) if is_first == next.0.is_multiple_of(2) => next.next(),
            _ => Some(next),
        }
    }

    fn decide_alone(&mut self, is_alone: bool) {
        self.quorums.set_alone(is_alone.then_some(self.me));
        self.emit(Output::Alone(is_alone));
    }
}
