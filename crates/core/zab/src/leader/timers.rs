//! The timers of a leader: heartbeats, pings, quorum loss and slow learners.

use proto::{ServerId, Zxid};

use super::Closed;
use super::machine::{Leader, Phase};
use super::peer::{Peer, Stage};
use super::{Ended, LearnerId};
use crate::history::History;
use crate::wire::FromLeader;

impl Leader {
    pub(super) fn timeout(&mut self, now_ms: i64, history: &dyn History) {
        if self.phase != Phase::Broadcasting && now_ms >= self.deadline_ms {
            return self.end(match self.phase {
                Phase::Promising => Ended::EpochUnwritten,
                _ => Ended::NotEnoughFollowers,
            });
        }
        self.heartbeat(now_ms);
        if now_ms < self.next_ping_ms {
            return;
        }
        self.next_ping_ms = now_ms + (self.limits.tick_ms / 2).max(1);
        self.check_disloyal_voters(now_ms);
        self.finish_handover(now_ms);
        self.ask_oracle(now_ms, history);
        self.end_if_quorum_lost(now_ms);
        if let Some(proposal) = self.overdue_on_own_disk(now_ms) {
            return self.end(Ended::SlowDisk { proposal });
        }
        self.close_slow_learners(now_ms);
        for learner in self.learners(|peer| peer.is_joining() || peer.stage == Stage::Serving) {
            self.ping(learner);
        }
    }

    fn heartbeat(&mut self, now_ms: i64) {
        let ended = self.heartbeat.as_mut().and_then(|timer| timer.expire(now_ms));
        let Some(interval_ms) = ended else { return };
        for detector in self.peers.values_mut().filter_map(|peer| peer.detector.as_mut()) {
            detector.interval_ended(interval_ms);
        }
        // An ACKEPOCH counts only while its sender runs: it may restart without its disk.
        let has_promised = |peer: &Peer| matches!(peer.stage, Stage::Promised { .. });
        for learner in self.learners(|peer| has_promised(peer) && peer.is_silent()) {
            self.close(learner, Closed::HeartbeatTimeout);
        }
        self.yield_to_passed_over(now_ms);
        if self.phase == Phase::Broadcasting && !self.hears_quorum() {
            self.out_of_contact_since_ms.get_or_insert(now_ms - self.limits.heartbeat_timeout_ms);
            self.end_if_quorum_lost(now_ms);
        } else {
            self.out_of_contact_since_ms = None;
        }
        let listens = |peer: &Peer| peer.stage == Stage::Serving && peer.detector.is_some();
        for learner in self.learners(listens) {
            self.send_packet(learner, self.heartbeat_for(&self.peers[&learner]));
        }
    }

    fn heartbeat_for(&self, peer: &Peer) -> FromLeader {
        let acked = peer.counted_as().and_then(|server| self.acked.get(&server));
        if !self.limits.detects_stalls() {
            FromLeader::Heartbeat
        } else if peer.is_silent() || self.out_of_contact_since_ms.is_some() {
            // A learner that is cut off together with its leader has no other way to know it.
            FromLeader::Unheard
        } else if self.outstanding.front().is_some_and(|oldest| Some(&oldest.zxid) <= acked) {
            FromLeader::Uncommitted
        } else {
            FromLeader::Heartbeat
        }
    }

    /// See [`crate::member::Member::out_of_contact_since_ms`].
    pub fn out_of_contact_since_ms(&self) -> Option<i64> {
        // The quorum may have come back since the last heartbeat.
        self.out_of_contact_since_ms.filter(|_| !self.hears_quorum())
    }

    fn hears_quorum(&self) -> bool {
        self.is_quorum_with_me(|_, peer| !peer.is_silent())
    }

    /// How long the oldest proposal has waited for this server's disk, if it is overdue; otherwise 0.
    /// Only `syncLimit` is a stated timeout. A shorter wait may be a pause of the process.
    pub(crate) fn overdue_disk_lag_ms(&self, now_ms: i64) -> i64 {
        self.overdue_on_own_disk(now_ms).map_or(0, |_| self.own_unacked.lag_ms(now_ms))
    }

    /// A transfer to a learner made progress, which extends its timeout and that of the phase.
    pub(super) fn transferred(&mut self, now_ms: i64, learner: LearnerId) {
        if let Some(peer) = self.peers.get_mut(&learner) {
            peer.last_heard_ms = now_ms;
            if let Some(detector) = &mut peer.detector {
                detector.heard();
            }
            self.deadline_ms = self.deadline_ms.max(now_ms + self.limits.init_ms());
        }
    }

    /// Steps down without a quorum: no election can succeed while this server claims to lead.
    ///
    /// Lost heartbeats are no reason, because the followers may reach no other leader either. Only an
    /// oracle lets one of them succeed alone.
    pub(super) fn end_if_quorum_lost(&mut self, now_ms: i64) {
        let counts = |peer: &Peer| {
            self.is_within_limit(now_ms, peer) && !(self.has_oracle() && peer.is_silent())
        };
        if self.phase == Phase::Broadcasting
            && !self.is_handing_over()
            && !self.is_quorum_with_me(|_, peer| counts(peer))
            && !self.waits_for_oracle(now_ms)
        {
            self.end(Ended::LostQuorum);
        }
    }

    pub(super) fn is_alive(&self, now_ms: i64, peer: &Peer) -> bool {
        self.is_within_limit(now_ms, peer) && !peer.is_silent()
    }

    /// Whether a learner has sent something within its timeout, which is longer during
    /// synchronization.
    fn is_within_limit(&self, now_ms: i64, peer: &Peer) -> bool {
        let timeout_ms = match peer.stage {
            // Its connection may have ended without a TCP reset, which a PING would have shown by
            // now.
            Stage::Serving if peer.is_looking => self.limits.tick_ms,
            Stage::Serving => self.limits.sync_ms(),
            _ => self.limits.init_ms() + self.limits.sync_ms(),
        };
        now_ms - peer.last_heard_ms <= timeout_ms
    }

    /// A proposal that the local disk has not written within syncLimit, if it is committed or the
    /// followers are a quorum by themselves. The ensemble is better off with another leader then.
    /// A follower that has not joined may be at fault itself, and does not count.
    fn overdue_on_own_disk(&self, now_ms: i64) -> Option<Zxid> {
        let overdue = self.own_unacked.overdue(now_ms, self.limits.sync_ms());
        let can_succeed = |peer: &&Peer| {
            matches!(peer.stage, Stage::Synchronized | Stage::Serving)
                && self.is_alive(now_ms, peer)
        };
        let follows = |server| {
            self.peers.values().filter(can_succeed).any(|peer| peer.counted_as() == Some(server))
        };
        overdue.filter(|proposal| {
            *proposal <= self.committed
                || (self.limits.detects_stalls() && self.quorums.is_quorum(follows))
        })
    }

    fn close_slow_learners(&mut self, now_ms: i64) {
        let timeout_ms = self.limits.sync_ms();
        let slow: Vec<_> = self
            .peers
            .iter()
            .filter(|(_, peer)| matches!(peer.stage, Stage::Synchronized | Stage::Serving))
            .filter_map(|(learner, peer)| {
                Some((*learner, peer.unacked.overdue(now_ms, timeout_ms)?))
            })
            .collect();
        for (learner, proposal) in slow {
            self.close(learner, Closed::TooSlow { proposal });
        }
        let is_gone =
            |peer: &Peer| peer.stage == Stage::Serving && now_ms - peer.last_heard_ms > timeout_ms;
        for learner in self.learners(is_gone) {
            self.close(learner, Closed::Timeout);
        }
    }

    pub(super) fn voter_looking(&mut self, now_ms: i64, voter: ServerId, peer_epoch: i64) {
        self.looking_voters.insert(voter, peer_epoch);
        for peer in self.peers.values_mut().filter(|peer| peer.counted_as() == Some(voter)) {
            peer.is_looking = true;
        }
        self.check_disloyal_voters(now_ms);
    }

    pub(crate) fn is_connected(&self, voter: ServerId) -> bool {
        self.peers.values().any(|peer| peer.counted_as() == Some(voter))
    }

    /// Gives up early if a voter has begun a new election before the epoch is established
    /// (ZOOKEEPER-3109). That voter may follow another leader and never connect.
    fn check_disloyal_voters(&mut self, now_ms: i64) {
        let Some(wait_ms) = self.limits.epoch_wait_max_ms else { return };
        let waiting =
            matches!(self.phase, Phase::Discovery | Phase::Agreeing | Phase::Synchronizing);
        let supporters = |_: &LearnerId, peer: &Peer| peer.identity.is_some();
        if !waiting || now_ms - self.started_ms <= wait_ms || self.is_quorum_with_me(supporters) {
            return;
        }
        let disloyal = self.looking_voters.keys().copied().find(|voter| !self.is_connected(*voter));
        if let Some(voter) = disloyal {
            self.end(Ended::DisloyalVoter(voter));
        }
    }
}
