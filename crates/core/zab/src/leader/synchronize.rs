//! Synchronization: learners get the leader's history, and a quorum of them establishes it.

use proto::{Zxid, planted};

use super::machine::{Leader, Phase};
use super::peer::{Peer, Stage};
use super::{Closed, LearnerId, Output};
use crate::PeerMisbehaved;
use crate::history::History;
use crate::sync_plan::SyncPlan;
use crate::wire::FromLeader;

impl Leader {
    /// Sends a learner what it misses, and from then on everything new
    /// (`LearnerHandler.syncFollower`, `Leader.startForwarding`).
    pub(super) fn synchronize(
        &mut self,
        now_ms: i64,
        learner: LearnerId,
        last: Zxid,
        history: &dyn History,
    ) {
        let Some(peer) = self.peers.get(&learner) else { return };
        let end = self.committed;
        let mut plan = SyncPlan::choose(last, end, history, self.snapshot_use(peer, last));
        planted!(NoContiguityCheck => if let SyncPlan::Diff { after } = &mut plan {
            *after = (*after).max(self.own.last.min(end));
        });
        let by_snapshot = matches!(plan, SyncPlan::Snap { .. });
        // Followers are never throttled: the quorum may need them (`LearnerSyncThrottler`).
        if !peer.is_follower() && self.is_busy_with_syncs(by_snapshot) {
            return self.close(learner, Closed::TooManySyncs);
        }
        let Some(peer) = self.peers.get_mut(&learner) else { return };
        peer.stage = Stage::Synchronizing { by_snapshot, early_ack: None };
        peer.synced_to = end;
        peer.backlog.stays_in_memory = history.has_hung();
        // The learner may have to truncate what it acknowledged on an earlier connection, so those
        // ACKs are void; it acknowledges again what it keeps. The same applies to a voter that has
        // since lost its disk and connects as an observer.
        if let Some(identity) = peer.identity {
            self.acked.remove(&identity.server);
        }
        for item in plan.items(end) {
            self.send(learner, item);
        }
        self.send_newleader(now_ms, learner);
    }

    fn is_busy_with_syncs(&self, by_snapshot: bool) -> bool {
        let alike = |peer: &Peer| match peer.stage {
            Stage::Synchronizing { by_snapshot: other, .. } => other == by_snapshot,
            _ => false,
        };
        self.learners(alike).len() >= self.limits.syncs_max(by_snapshot)
    }

    /// Handles a learner's first ACK after NEWLEADER was sent.
    pub(super) fn synchronized(
        &mut self,
        now_ms: i64,
        learner: LearnerId,
        zxid: Zxid,
    ) -> Result<(), PeerMisbehaved> {
        let newleader = self.epoch.start();
        let proposed = self.proposed;
        let Some(peer) = self.peers.get_mut(&learner) else { return Ok(()) };
        let Stage::Synchronizing { early_ack, .. } = &mut peer.stage else { return Ok(()) };
        if zxid != newleader {
            // The ACK of a proposal may overtake that of NEWLEADER, which is no error
            // (ZOOKEEPER-4685). It counts once the history before it does.
            if zxid > proposed || zxid.counter() == 0 {
                return Err(PeerMisbehaved::AckOfUnknownZxid { proposed, got: zxid });
            }
            *early_ack = (*early_ack).max(Some(zxid));
            return Ok(());
        }
        let reached = early_ack.unwrap_or(Zxid::ZERO).max(peer.synced_to);
        peer.stage = Stage::Synchronized;
        peer.unacked.acked(reached);
        peer.unacked.restart(now_ms);
        if let Some(server) = peer.counted_as() {
            self.acked.insert(server, reached);
            self.decide_with(now_ms, server);
        }
        if self.phase == Phase::Broadcasting {
            self.catch_up(now_ms, learner);
            self.try_commit(now_ms);
        } else {
            self.try_establish(now_ms);
        }
        Ok(())
    }

    /// Leads the epoch when a quorum has its history (`waitForNewLeaderAck`).
    pub(super) fn try_establish(&mut self, now_ms: i64) {
        let synchronized = |_: &LearnerId, peer: &Peer| peer.stage == Stage::Synchronized;
        if self.phase != Phase::Synchronizing
            || !self.own_epoch_durable
            || !self.is_quorum_with_me(synchronized)
        {
            return;
        }
        self.enter(now_ms, Phase::Broadcasting);
        self.was_established = true;
        self.proposed = Zxid::new(self.epoch.0, self.limits.initial_counter);
        self.acked.insert(self.me, self.own.last);
        self.complete_config(now_ms);
        self.emit(Output::Established { epoch: self.epoch });
        // Establishing the epoch commits the whole history.
        self.apply();
        for learner in self.learners(|peer| peer.stage == Stage::Synchronized) {
            self.send_uptodate(learner);
        }
    }

    pub(super) fn send_uptodate(&mut self, learner: LearnerId) {
        if let Some(peer) = self.peers.get_mut(&learner) {
            peer.stage = Stage::Serving;
        }
        self.send_packet(learner, FromLeader::UpToDate);
        self.ping_for_syncs(learner);
    }
}
