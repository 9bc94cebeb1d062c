//! The tally of one search for a leader: which vote is best, and when a quorum agrees.

use std::collections::{BTreeMap, BTreeSet};

use proto::{ServerId, Zxid};

use super::vote::{Ballot, HistoryEnd, Vote};
use crate::ServerState;
use membership::quorum::{Quorums, Verifier};

/// One search for a leader.
#[derive(Debug, Clone)]
pub(super) struct Looking {
    me: ServerId,
    /// What this server would vote for alone.
    own: Vote,
    /// Whether this server's vote may count.
    may_vote: bool,
    /// This server's present vote.
    pub(super) proposal: Vote,
    /// The servers notified of the current round, see [`Looking::may_send_round_to`].
    sent_round: BTreeSet<ServerId>,
    /// Whether this server has begun a round because of a vote for a history that it lacks.
    has_voided_round: bool,
    /// Votes of this round.
    received: BTreeMap<ServerId, Ballot>,
    /// Votes of servers that have a leader, from any round.
    settled: BTreeMap<ServerId, Ballot>,
    /// The server list that each leader reports, where lists are changed by restarts.
    pub(super) lists_of_leaders: BTreeMap<ServerId, Verifier>,
    /// The backoff before votes are resent, ms.
    pub(super) interval_ms: i64,
    /// When votes are resent.
    pub(super) notify_at_ms: i64,
    /// When the agreeing voters are polled again.
    pub(super) ask_at_ms: Option<i64>,
    /// When the present proposal is final, unless a better one comes.
    pub(super) final_at_ms: Option<i64>,
}

/// What a notification led to.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Nothing has to be sent.
    Quiet,
    /// The vote has changed and has to be broadcast.
    Broadcast,
    /// Others have a leader already.
    Join(Vote),
}

impl Looking {
    pub(super) fn new(
        me: ServerId,
        history_end: Option<HistoryEnd>,
        quorums: &Quorums,
        round: i64,
    ) -> Self {
        let voter = quorums.is_voter(me);
        let own = own_vote(me, history_end, voter, round);
        let may_vote = voter && history_end.is_some();
        let mut looking = Looking {
            me,
            own,
            may_vote,
            proposal: own,
            sent_round: BTreeSet::new(),
            has_voided_round: false,
            received: BTreeMap::new(),
            settled: BTreeMap::new(),
            lists_of_leaders: BTreeMap::new(),
            interval_ms: 0,
            notify_at_ms: 0,
            ask_at_ms: None,
            final_at_ms: None,
        };
        looking.record_own();
        looking
    }

    /// Casts this server's first vote for `candidate`, with whose history end the search was
    /// created.
    pub(super) fn support(&mut self, candidate: ServerId) {
        if self.may_vote {
            self.own.leader = candidate;
            self.begin_round(self.own.round);
        }
    }

    /// Whether to send the current round to an observer or a server in an older round. A server
    /// that is no candidate sends it only once, because the peer may reply to every notification.
    pub(super) fn may_send_round_to(&mut self, server: ServerId) -> bool {
        self.own.leader == self.me || self.sent_round.insert(server)
    }

    /// Handles a voter that is in a later round and knows no candidate. It votes only in a proposed
    /// configuration, which it has not received or, for a Java server, in which it is no candidate.
    /// It ignores older rounds.
    pub(super) fn catch_up(&mut self, round: i64) -> Step {
        if round <= self.own.round || self.own.leader != self.me {
            return Step::Quiet;
        }
        self.begin_round(round);
        Step::Broadcast
    }

    fn begin_round(&mut self, round: i64) {
        assert!(round >= self.own.round, "rounds never fall during a search");
        self.own.round = round;
        self.received.clear();
        self.proposal = self.own;
        self.record_own();
    }

    /// Takes in a notification from a voter about a voter.
    pub(super) fn take(&mut self, quorums: &Quorums, from: ServerId, ballot: Ballot) -> Step {
        match ballot.state {
            ServerState::Looking => self.take_looking(quorums, from, ballot),
            ServerState::Observing => Step::Quiet,
            ServerState::Following | ServerState::Leading => {
                self.take_settled(quorums, from, ballot)
            }
        }
    }

    fn take_looking(&mut self, quorums: &Quorums, from: ServerId, ballot: Ballot) -> Step {
        let vote = ballot.vote;
        // The candidate no longer stands, so the votes for it are void.
        if vote.history_end.zxid == NOTHING_LOADED
            && from == self.proposal.leader
            && vote.round > self.own.round
        {
            self.begin_round(vote.round);
            return Step::Broadcast;
        }
        // A server that may not vote, here or there, has nothing to compare.
        let nothing_loaded = self.own.history_end.zxid == NOTHING_LOADED;
        if nothing_loaded || vote.history_end.zxid == NOTHING_LOADED || vote.round < self.own.round
        {
            return Step::Quiet;
        }
        // The sender keeps such a vote for the whole round. One new round is enough, and more
        // could go on without end.
        if self.overstates_own_history(&vote) && !self.has_voided_round {
            self.has_voided_round = true;
            self.begin_round(vote.round.saturating_add(1));
            return Step::Broadcast;
        }
        let mut step = Step::Quiet;
        if vote.round > self.own.round {
            self.begin_round(vote.round);
            step = Step::Broadcast;
        }
        if self.is_better(quorums, &vote) && !self.overstates_own_history(&vote) {
            assert_eq!(vote.round, self.own.round, "a vote is adopted in its own round");
            self.proposal = vote;
            step = Step::Broadcast;
        }
        if step == Step::Broadcast {
            self.record_own();
        }
        self.received.insert(from, ballot);
        step
    }

    /// Whether `vote` is for this server as it was before it lost or gave up its history.
    fn overstates_own_history(&self, vote: &Vote) -> bool {
        if vote.leader != self.me || !self.may_vote {
            return false;
        }
        // A server that supports another one has no history to offer.
        self.own.leader != self.me || vote.history_end > self.own.history_end
    }

    fn take_settled(&mut self, quorums: &Quorums, from: ServerId, ballot: Ballot) -> Step {
        let same_round = ballot.vote.round == self.own.round;
        if same_round {
            self.received.insert(from, ballot);
            // Within a round, the peer epoch only shows whether the sender already knows of the
            // establishment.
            let supports = |other: &Ballot| match other.state {
                ServerState::Looking => other.supports_same(&ballot),
                _ => other.vote.leader == ballot.vote.leader,
            };
            let supports = |server| self.received.get(&server).is_some_and(supports);
            let enough = self.is_followed(quorums, ballot.vote.leader, supports);
            if enough && self.leads(&self.received, &ballot.vote) {
                return Step::Join(ballot.vote);
            }
        }
        self.settled.insert(from, ballot);
        // A follower of another server may not know its epoch yet, because a snapshot takes long.
        // To lead itself, this server requires followers that agree on the epoch too.
        let supports = |other: &Ballot| {
            if ballot.vote.leader == self.me {
                other.supports_same(&ballot)
            } else {
                other.vote.leader == ballot.vote.leader
            }
        };
        let supports = |server| self.settled.get(&server).is_some_and(supports);
        let enough = self.is_followed(quorums, ballot.vote.leader, supports);
        if enough && self.leads(&self.settled, &ballot.vote) {
            return Step::Join(ballot.vote);
        }
        Step::Quiet
    }

    /// Whether enough servers follow `leader`. To join another server, a quorum of the committed
    /// configuration suffices: the proposed one may never have reached the others, and its voters
    /// may be observing. Java waits for them.
    ///
    /// While a list grows by restarts, this server may need itself for a quorum of its longer list.
    /// It counts itself if the leader lists it as a voter, and is followed by a quorum of that list.
    fn is_followed(
        &self,
        quorums: &Quorums,
        leader: ServerId,
        supports: impl Fn(ServerId) -> bool,
    ) -> bool {
        if leader == self.me {
            return quorums.is_quorum(supports);
        }
        let is_backed = |list: &Verifier| list.is_voter(self.me) && list.is_quorum(&supports);
        let counts_itself =
            self.may_vote && self.lists_of_leaders.get(&leader).is_some_and(is_backed);
        quorums.committed().is_quorum(|it| supports(it) || (counts_itself && it == self.me))
    }

    /// Whether the leader of `vote` itself reports LEADING; this server can only be the one if the
    /// others elected it in the present round (`checkLeader`).
    fn leads(&self, ballots: &BTreeMap<ServerId, Ballot>, vote: &Vote) -> bool {
        if vote.leader == self.me {
            return self.may_vote && self.own.leader == self.me && vote.round == self.own.round;
        }
        ballots.get(&vote.leader).is_some_and(|ballot| ballot.state == ServerState::Leading)
    }

    /// Whether `vote` beats the present proposal, in the one order that all servers use.
    fn is_better(&self, quorums: &Quorums, vote: &Vote) -> bool {
        quorums.may_lead(vote.leader) && vote.rank(quorums) > self.proposal.rank(quorums)
    }

    /// Whether a quorum votes for this server's proposal.
    pub(super) fn has_quorum(&self, quorums: &Quorums) -> bool {
        // A server with weight zero never leads, even as the last candidate.
        quorums.may_lead(self.proposal.leader) && quorums.is_quorum(|server| self.agrees(server))
    }

    /// Whether no better vote can come: every voter agrees, or is `away`.
    pub(super) fn is_unanimous(&self, quorums: &Quorums, away: impl Fn(&ServerId) -> bool) -> bool {
        quorums.voters().iter().all(|server| self.agrees(*server) || away(server))
    }

    fn agrees(&self, server: ServerId) -> bool {
        self.received.get(&server).is_some_and(|ballot| ballot.vote == self.proposal)
    }

    /// Records this server's own ballot.
    fn record_own(&mut self) {
        if self.may_vote {
            let state = ServerState::Looking;
            let ballot = Ballot { vote: self.proposal, state, version: 2 };
            self.received.insert(self.me, ballot);
        }
    }

    pub(super) fn may_vote(&self) -> bool {
        self.may_vote
    }

    pub(super) fn round(&self) -> i64 {
        self.own.round
    }
}

/// The zxid of a server with nothing loaded: it gets no votes, and its votes are ignored.
pub(super) const NOTHING_LOADED: Zxid = Zxid(-1);

fn own_vote(me: ServerId, history_end: Option<HistoryEnd>, voter: bool, round: i64) -> Vote {
    if !voter {
        // Observers ask with the lowest numbers there are.
        let history_end = HistoryEnd { peer_epoch: i64::MIN, zxid: Zxid(i64::MIN) };
        return Vote { leader: ServerId(i64::MIN), history_end, round };
    }
    let nothing = HistoryEnd { peer_epoch: 0, zxid: NOTHING_LOADED };
    Vote { leader: me, history_end: history_end.unwrap_or(nothing), round }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_supporter_does_not_adopt_an_old_vote_for_itself() {
        let quorums = Quorums::new(Verifier::majority((1..=3).map(ServerId)).unwrap());
        let [candidate, other, me] = [1, 2, 3].map(ServerId);
        let best = HistoryEnd { peer_epoch: 5, zxid: Zxid::new(5, 2) };
        for history_end in [best, HistoryEnd { peer_epoch: 6, ..best }] {
            let mut looking = Looking::new(me, Some(best), &quorums, 1);
            looking.support(candidate);
            for round in [1, 2] {
                let vote = Vote { leader: me, history_end, round };
                looking.take(
                    &quorums,
                    other,
                    Ballot { vote, state: ServerState::Looking, version: 2 },
                );
                assert_eq!(looking.proposal.leader, candidate);
                assert_eq!(looking.round(), 2, "it begins one new round, and no more");
            }
        }
    }
}
