//! Early commit: a follower that is a quorum together with its leader commits what both have logged,
//! one round trip before the leader's COMMIT can reach it.
//!
//! The leader announces with LOGGED how far its own log is durable. A client may then know of a
//! transaction that this leader has not committed yet, because the follower's ACK is still on its way.
//!
//! Invariant: the leader commits such a transaction before it confirms a read barrier or a sync, and
//! before it synchronizes a learner that may have applied it.
//!
//! The log of a follower that connects again counts as its ACK.

use proto::{ServerId, Zxid, planted};

use super::LearnerId;
use super::machine::Leader;
use super::peer::{Peer, Stage};
use crate::history::History;
use crate::wire::FromLeader;

impl Leader {
    /// Tells the followers that can commit early that the local log is durable up to `upto`.
    pub(super) fn announce_logged(&mut self, upto: Zxid) {
        if upto <= self.committed || !self.allows_early_commit() {
            return;
        }
        assert!(Some(&upto) <= self.acked.get(&self.me), "only what is durable here is announced");
        let is_quorum_with_me = |follower: ServerId| {
            self.quorums.is_quorum(|server| server == self.me || server == follower)
        };
        // If a silent follower returns without its disk, it must wait for all that it was told.
        let can_commit = |peer: &Peer| {
            peer.stage == Stage::Serving
                && !peer.is_silent()
                && peer.counted_as().is_some_and(is_quorum_with_me)
        };
        for learner in self.learners(can_commit) {
            // A follower must not commit anything behind a sync that it waits for.
            let sync = self.syncs.first_of(Some(learner));
            let upto = sync.map_or(upto, |sync| sync.upto.min(upto));
            if upto <= self.committed {
                continue;
            }
            let follower = self.peers[&learner].counted_as();
            self.announced.extend(follower.map(|follower| (follower, upto)));
            self.send_packet(learner, FromLeader::Logged { zxid: upto });
        }
    }

    /// No server has committed more than this early.
    pub(super) fn last_announced(&self) -> Zxid {
        self.announced.values().copied().max().unwrap_or(Zxid::ZERO)
    }

    /// One Java learner turns it off for all, or its clients would lag behind the
    /// others by a round trip.
    fn allows_early_commit(&self) -> bool {
        !self.proposes_config()
            && !self.is_transferring()
            && !self.is_handing_over()
            && self.identities().all(|identity| identity.extension.is_some())
    }

    /// Synchronizes a learner whose log ends at `last`, once all that it may have applied is committed.
    /// It gets only committed transactions for good, and would lose the others in a truncation.
    pub(super) fn synchronize_when_committed(
        &mut self,
        now_ms: i64,
        learner: LearnerId,
        last: Zxid,
        history: &dyn History,
    ) {
        planted!(EarlyCommitTruncated => return self.synchronize(now_ms, learner, last, history));
        let last_announced = self.last_announced();
        let Some(peer) = self.peers.get_mut(&learner) else { return };
        let announced = peer.identity.and_then(|identity| self.announced.get(&identity.server));
        let announced = announced.copied().unwrap_or(Zxid::ZERO);
        let until = match peer.counted_as() {
            // An observer may be a follower that has lost its log, or have learned from any follower.
            None => announced.max(last.min(last_announced)),
            // Its log is another history.
            Some(_) if peer.needs_snapshot => Zxid::ZERO,
            // It may have been an observer until now.
            Some(_) => last.min(last_announced),
        };
        if until <= self.committed {
            return self.synchronize(now_ms, learner, last, history);
        }
        peer.stage = Stage::Ahead { last, until };
        // The last ACKs of a follower that has served may have been lost with the connection, so its
        // log stands for them.
        let has_served = |server: &ServerId| {
            self.acked.contains_key(server) || self.announced.contains_key(server)
        };
        if let Some(server) = peer.counted_as().filter(has_served) {
            self.record_ack(server, until);
            self.try_commit(now_ms);
        }
    }

    /// Runs after every input, because many can commit.
    pub(super) fn synchronize_waiting(&mut self, now_ms: i64, history: &dyn History) {
        let is_ahead = |peer: &Peer| matches!(peer.stage, Stage::Ahead { .. });
        for learner in self.learners(is_ahead) {
            if let Stage::Ahead { last, until } = self.peers[&learner].stage
                && until <= self.committed
            {
                self.synchronize(now_ms, learner, last, history);
            }
        }
    }

    /// The last transaction up to `upto` that a follower may have committed early. The ACKs of a
    /// follower for which `has_reported` holds have all arrived.
    pub(super) fn early_commits_end(
        &self,
        upto: Zxid,
        has_reported: impl Fn(&LearnerId, &Peer) -> bool,
    ) -> Zxid {
        let is_known = |server: ServerId| {
            let mut peers = self.peers.iter();
            peers.any(|(id, peer)| peer.counted_as() == Some(server) && has_reported(id, peer))
        };
        let end_of = |(follower, announced): (&ServerId, &Zxid)| {
            let acked = self.acked.get(follower).filter(|_| is_known(*follower));
            upto.min(*announced).min(acked.copied().unwrap_or(upto))
        };
        self.announced.iter().map(end_of).max().unwrap_or(Zxid::ZERO)
    }
}
