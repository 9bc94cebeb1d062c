//! Read barriers: a quorum confirms that this server still led after a read had begun.
//!
//! Then no later epoch had begun either, so all that was acknowledged before the read is committed
//! here, or by a follower [early](super::early_commit). No clock is involved. A barrier waits for
//! disks only if a follower may have committed early what the leader cannot commit yet.
//!
//! A follower confirms by answering a PING that was sent after the barrier arrived, which Java's
//! followers do too. The one that asks has confirmed by asking, so with three voters its barrier
//! takes one round trip, unless writes are in flight.

use proto::{Zxid, planted};
use smallvec::SmallVec;

use super::machine::{Leader, Phase};
use super::peer::{Peer, Stage};
use super::{LearnerId, Output};
use crate::wire::FromLeader;

/// A barrier that is not confirmed yet.
#[derive(Debug, Clone)]
pub(super) struct ReadBarrier {
    /// The learner that has asked for the barrier; `None` is this server.
    asker: Option<LearnerId>,
    /// How many PINGs each learner had been sent when the barrier arrived.
    earlier_pings: SmallVec<[(LearnerId, u64); 8]>,
    /// How far followers could commit early when the barrier arrived.
    announced: Zxid,
}

impl ReadBarrier {
    /// Whether the answers to a learner's first `pings` PINGs confirm it.
    fn is_confirmed_by(&self, learner: LearnerId, pings: u64) -> bool {
        let earlier = self.earlier_pings.iter().find(|(known, _)| *known == learner);
        self.asker == Some(learner) || pings > earlier.map_or(0, |(_, pings)| *pings)
    }
}

impl Leader {
    pub(super) fn begin_read_barrier(&mut self, asker: Option<LearnerId>) {
        let earlier_pings = self.peers.iter().map(|(id, peer)| (*id, peer.pings)).collect();
        let announced = self.last_announced();
        self.read_barriers.push(ReadBarrier { asker, earlier_pings, announced });
    }

    /// Runs after every input, because many can change the quorum.
    pub(super) fn advance_read_barriers(&mut self) {
        if self.read_barriers.is_empty() || self.phase != Phase::Broadcasting {
            return;
        }
        let mut barriers = std::mem::take(&mut self.read_barriers);
        barriers.retain(|barrier| !self.try_confirm(barrier));
        // With one PING in flight to each follower, barriers that arrive meanwhile share the next.
        let is_idle = |peer: &Peer| {
            peer.stage == Stage::Serving && peer.is_follower() && peer.pongs >= peer.pings
        };
        for learner in self.learners(is_idle) {
            let pings = self.peers[&learner].pings;
            if barriers.iter().any(|barrier| !barrier.is_confirmed_by(learner, pings)) {
                self.ping(learner);
            }
        }
        self.read_barriers = barriers;
    }

    /// The answer follows all commits so far, on a connection as in the outputs.
    fn try_confirm(&mut self, barrier: &ReadBarrier) -> bool {
        let has_answered =
            |learner: &LearnerId, peer: &Peer| barrier.is_confirmed_by(*learner, peer.pongs);
        // A follower's answer arrives behind its earlier ACKs.
        let mut needed = self.early_commits_end(barrier.announced, has_answered);
        planted!(EarlyCommitUnread => needed = Zxid::ZERO);
        let mut is_confirmed = needed <= self.committed && self.is_quorum_with_me(has_answered);
        planted!(ReadBarrierUnconfirmed => is_confirmed = true);
        match barrier.asker {
            _ if !is_confirmed => {}
            Some(learner) => self.send_packet(learner, FromLeader::ReadBarrier),
            None => self.emit(Output::ReadBarrierConfirmed),
        }
        is_confirmed
    }
}
