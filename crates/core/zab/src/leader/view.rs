//! What a leader reports to operators: its phase, its learners and their lag.

use proto::{ServerId, Zxid};

use super::LearnerId;
use super::machine::{Leader, Phase};
use super::peer::{Peer, Stage};
use crate::ZabState;

/// A server that takes longer to log a proposal is not healthy.
pub const ACK_MAX_MS: i64 = 1000;

/// A learner, as reported to operators.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LearnerView {
    /// Its connection.
    pub learner: LearnerId,
    /// Its server id.
    pub server: ServerId,
    /// Whether the learner came as a follower.
    pub is_follower: bool,
    /// Whether the learner serves clients, and its heartbeats arrive.
    pub is_synced: bool,
}

impl Leader {
    /// The phase of the protocol that this leader is in.
    pub fn zab_state(&self) -> ZabState {
        match self.phase {
            Phase::Discovery | Phase::Promising | Phase::Agreeing => ZabState::Discovery,
            Phase::Synchronizing => ZabState::Synchronization,
            Phase::Broadcasting => ZabState::Broadcast,
            Phase::Ended => ZabState::Election,
        }
    }

    /// The learners that have introduced themselves.
    pub fn learner_views(&self) -> impl Iterator<Item = LearnerView> {
        self.peers.iter().filter_map(|(learner, peer)| {
            let identity = peer.identity?;
            Some(LearnerView {
                learner: *learner,
                server: identity.server,
                is_follower: identity.follower,
                is_synced: peer.stage == Stage::Serving && !peer.is_silent(),
            })
        })
    }

    /// The learners that serve, were heard lately, and owe no acknowledgement. A voter is among them
    /// only if it counts in a quorum.
    pub fn acknowledging(&self, now_ms: i64) -> impl Iterator<Item = ServerId> {
        // A learner without heartbeats answers a PING twice in each tick.
        let silence_max_ms =
            self.limits.tick_ms.max(self.limits.heartbeat_timeout_ms).max(ACK_MAX_MS);
        self.peers.values().filter_map(move |peer| {
            let identity = peer.identity?;
            let is_current = peer.stage == Stage::Serving
                && self.is_alive(now_ms, peer)
                && now_ms - peer.last_heard_ms <= silence_max_ms
                && peer.unacked.overdue(now_ms, ACK_MAX_MS).is_none();
            let has_its_role = identity.follower || !self.quorums.is_voter(identity.server);
            (is_current && has_its_role).then_some(identity.server)
        })
    }

    /// Whether a transfer or a reconfiguration is in progress.
    pub fn is_changing(&self) -> bool {
        self.is_transferring() || self.is_handing_over() || self.proposes_config()
    }

    /// How long the oldest proposal has waited for this server's disk, ms.
    pub(crate) fn disk_lag_ms(&self, now_ms: i64) -> i64 {
        self.own_unacked.lag_ms(now_ms)
    }

    /// For each other voter, the commits of this epoch that it has not acknowledged.
    pub fn lags(&self) -> impl Iterator<Item = (ServerId, i64)> {
        let others = self.quorums.voters().into_iter().filter(|voter| *voter != self.me);
        others.map(|voter| {
            // The ACK of NEWLEADER covers all that was sent before it.
            let is_synced = |peer: &&Peer| peer.stage == Stage::Serving;
            let peer =
                self.peers.values().filter(is_synced).find(|peer| peer.counted_as() == Some(voter));
            let has = match peer {
                Some(peer) if peer.unacked.is_empty() => self.committed,
                _ => self.acked.get(&voter).copied().unwrap_or(Zxid::ZERO),
            };
            let has = has.max(peer.map_or(Zxid::ZERO, |peer| peer.synced_to));
            (voter, (self.committed.0 - has.max(self.epoch.start()).0).max(0))
        })
    }

    /// How many syncs wait for a commit.
    pub fn pending_syncs(&self) -> usize {
        self.syncs.len()
    }

    /// When this server began to lead, ms on the clock it was given.
    pub fn started_ms(&self) -> i64 {
        self.started_ms
    }
}
