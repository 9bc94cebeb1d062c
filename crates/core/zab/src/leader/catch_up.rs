//! Learners that join while much is written, see [`crate::backlog`].

use super::LearnerId;
use super::machine::{Leader, Phase};
use super::peer::{Peer, Stage};
use crate::wire::FromLeader;

impl Leader {
    /// Sends NEWLEADER and the outstanding proposals, after all that is committed (ZOOKEEPER-3104).
    ///
    /// Java 3.5 to 3.8 fails if a proposal from before NEWLEADER is committed before UPTODATE
    /// (ZOOKEEPER-4394), so Java gets the proposals second. An Oxkeeper follower must get them first:
    /// it may have committed one early, and a snapshot would otherwise replace its log without it.
    pub(super) fn send_newleader(&mut self, now_ms: i64, learner: LearnerId) {
        let config = Some(self.config.clone());
        let newleader = FromLeader::NewLeader { epoch: self.epoch, config };
        let identity = self.peers.get(&learner).and_then(|peer| peer.identity);
        let is_java = identity
            .is_some_and(|identity| identity.extension.is_none() && !identity.cumulative_acks);
        if is_java {
            self.send_packet(learner, newleader);
            self.propose_outstanding(now_ms, learner, self.committed);
        } else {
            self.propose_outstanding(now_ms, learner, self.committed);
            self.send_packet(learner, newleader);
        }
    }

    /// Adds a sent proposal of `bytes` to the backlogs.
    pub(super) fn grow_backlogs(&mut self, bytes: usize) {
        let may_hold = !self.proposes_config();
        for peer in self.peers.values_mut().filter(|peer| peer.is_joining()) {
            peer.backlog.grow(bytes);
            if may_hold {
                let is_follower = peer.is_follower();
                let undecided = self.outstanding.iter().filter(|_| is_follower).map(|txn| txn.zxid);
                peer.backlog.hold_above(self.limits.backlog_max_bytes, self.committed, undecided);
            }
        }
    }

    /// A learner has received what it was sent. It gets another round, or the rest and UPTODATE.
    pub(super) fn catch_up(&mut self, now_ms: i64, learner: LearnerId) {
        let Some(peer) = self.peers.get_mut(&learner) else { return };
        if self.phase != Phase::Broadcasting || peer.stage != Stage::Synchronized {
            return;
        }
        match peer.backlog.round(self.limits.backlog_max_bytes, self.committed) {
            Some(items) => items.into_iter().for_each(|item| self.send(learner, item)),
            None => self.release(now_ms, learner),
        }
    }

    /// No backlog is held during a reconfiguration: the log does not name the next leader.
    pub(super) fn release_all(&mut self, now_ms: i64) {
        for learner in self.learners(Peer::is_joining) {
            self.release(now_ms, learner);
        }
    }

    fn release(&mut self, now_ms: i64, learner: LearnerId) {
        let Some(peer) = self.peers.get_mut(&learner) else { return };
        let stage = peer.stage;
        if let Some((items, sent)) = peer.backlog.release(self.committed) {
            items.into_iter().for_each(|item| self.send(learner, item));
            self.propose_outstanding(now_ms, learner, sent);
        }
        if stage == Stage::Synchronized {
            self.send_uptodate(learner);
        }
    }
}
