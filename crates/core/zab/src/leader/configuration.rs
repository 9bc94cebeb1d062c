//! Reconfiguration on the leader: proposal under the old and new quorums, activation and handover.

use proto::{ServerId, Zxid};

use super::machine::{Dynamic, Handover, Leader, Phase};
use super::peer::{Peer, Stage};
use super::{Ended, Output};
use crate::wire::{FromLeader, ProposedTxn};
use membership::{Configuration, View};

impl Leader {
    /// The configuration view, if dynamic reconfiguration is enabled.
    pub fn view(&self) -> Option<&View> {
        self.dynamic.as_ref().map(|dynamic| &dynamic.view)
    }

    /// Whether enough voters of `next` follow already (`isQuorumSynced`). A follower that is an
    /// observer in the current configuration does not know that yet, and will disconnect shortly.
    pub fn has_synced_quorum(&self, next: &Configuration) -> bool {
        let stays = |server: &ServerId| {
            !self.view().is_some_and(|view| view.committed().is_observer(*server))
        };
        let synced = self.peers.values().filter(|peer| peer.stage == Stage::Serving);
        let synced: Vec<ServerId> = synced.filter_map(Peer::counted_as).filter(stays).collect();
        next.verifier().is_quorum(|server| server == self.me || synced.contains(&server))
    }

    /// Whether the connected learners are known to parse `next`. TLS addresses came with the release
    /// that sends the end of its history.
    pub fn can_learners_read(&self, next: &Configuration) -> bool {
        let has_tls = |config: &Configuration| {
            config.list().members.values().any(|member| member.secure_client.is_some())
        };
        let mut learners = self.peers.values().filter_map(|peer| peer.identity);
        !has_tls(next)
            || self.view().is_some_and(|view| has_tls(view.committed()))
            || learners.all(|learner| {
                learner.extension.is_some_and(|extension| extension.history.is_some())
            })
    }

    /// The version that learners are compared with.
    pub(super) fn config_version(&self) -> i64 {
        match &self.dynamic {
            Some(dynamic) => dynamic.view.committed().version(),
            None => self.config.version().unwrap_or(0),
        }
    }

    /// Whether this leader has stopped committing because another server has to lead.
    pub fn is_handing_over(&self) -> bool {
        self.dynamic.as_ref().is_some_and(|dynamic| dynamic.handover.is_some())
            || self.has_handed_over()
    }

    /// The first configuration of an ensemble comes from files and has no version. It gets that of
    /// the epoch, so that it takes precedence over the file of a joining server (ZOOKEEPER-1783).
    pub(super) fn version_first_config(&mut self) {
        let version = self.epoch.start().0;
        // An earlier leader's version may be older than one that was in force and reached no disk.
        let is_unused = |view: &View| {
            let seen = view.last_seen().version();
            self.own.last == Zxid::ZERO
                && view.committed().version() == 0
                && Zxid(seen).counter() == 0
                && seen < version
        };
        let first = self.view().filter(|view| view.last_seen().version() == 0 || is_unused(view));
        if let Some(dated) = first.map(|view| view.last_seen().with_version(version)) {
            self.see_config(dated);
        }
    }

    /// Notes the configuration in `txn`, if any, before the transaction is logged and sent.
    /// [`membership::change`] admits only readable lists.
    pub(super) fn propose_config(&mut self, now_ms: i64, txn: &ProposedTxn) {
        let Some(dynamic) = &mut self.dynamic else { return };
        let Some(next) = txn.config().and_then(|text| Configuration::read(&text).ok()) else {
            return;
        };
        dynamic.proposed = Some(txn.zxid);
        self.release_all(now_ms);
        self.see_config(next);
    }

    fn see_config(&mut self, next: Configuration) {
        let Some(dynamic) = &mut self.dynamic else { return };
        dynamic.view.see(next.clone());
        self.follow_view();
        self.emit(Output::Proposed(next));
    }

    fn follow_view(&mut self) {
        let Some(Dynamic { view, .. }) = &self.dynamic else { return };
        let alone = self.quorums.alone();
        self.quorums = view.quorums();
        self.quorums.set_alone(alone);
        self.config = view.last_seen().text().clone();
    }

    pub(super) fn proposes_config(&self) -> bool {
        self.dynamic.as_ref().is_some_and(|dynamic| dynamic.proposed.is_some())
    }

    pub(super) fn proposes_config_at(&self, zxid: Zxid) -> bool {
        self.dynamic.as_ref().is_some_and(|dynamic| dynamic.proposed == Some(zxid))
    }

    /// Commits a configuration that both the old and the new quorum have acknowledged.
    pub(super) fn commit_config(&mut self, now_ms: i64, txn: ProposedTxn) {
        let Some(dynamic) = &mut self.dynamic else { return };
        dynamic.proposed = None;
        let next = dynamic.view.last_seen().clone();
        let stays = dynamic.view.committed().keeps_leader(self.me, &next);
        let designated_leader = if stays { self.me } else { self.best_successor(&next, txn.zxid) };
        let zxid = txn.zxid;
        for learner in self.learners(|peer| peer.is_in_broadcast()) {
            let follower = self.peers.get(&learner).is_some_and(|peer| peer.is_follower());
            let txn = txn.clone();
            self.send_packet(
                learner,
                if follower {
                    FromLeader::CommitAndActivate { zxid, designated_leader }
                } else {
                    FromLeader::InformAndActivate { txn, designated_leader }
                },
            );
        }
        self.activate_config(next);
        if !stays {
            self.leave(now_ms, Some(designated_leader));
        }
        self.apply();
    }

    /// Establishing the epoch also commits the last seen configuration.
    pub(super) fn complete_config(&mut self, now_ms: i64) {
        let Some(view) = self.view() else { return };
        let stays = match view.pending().cloned() {
            Some(next) => {
                let stays = view.committed().keeps_leader(self.me, &next);
                self.activate_config(next);
                stays
            }
            // This server may have been a candidate only by a configuration that others had heard
            // of.
            None => view.committed().verifier().is_voter(self.me),
        };
        if !stays {
            // No successor is designated, so the learners hold an election.
            self.leave(now_ms, None);
        }
    }

    fn activate_config(&mut self, next: Configuration) {
        let Some(dynamic) = &mut self.dynamic else { return };
        dynamic.view.activate(next.clone());
        self.follow_view();
        self.emit(Output::Activate(next));
    }

    /// The voter that has acknowledged the most proposals, so that the fewest are lost
    /// (`getDesignatedLeader`).
    fn best_successor(&self, next: &Configuration, zxid: Zxid) -> ServerId {
        let verifier = next.verifier();
        let can_lead = |server: ServerId| server != self.me && verifier.weight(server) > 0;
        let candidates = self.acked.iter().filter(|(server, _)| can_lead(**server));
        let best = candidates.filter(|(_, acked)| **acked >= zxid).max_by_key(|(_, acked)| **acked);
        best.map_or(self.me, |(server, _)| *server)
    }

    fn leave(&mut self, now_ms: i64, successor: Option<ServerId>) {
        let deadline_ms = now_ms + self.limits.tick_ms;
        if let Some(dynamic) = &mut self.dynamic {
            dynamic.handover = Some(Handover { successor, deadline_ms });
        }
    }

    /// Followers disconnect once they have learned the new leader. This server waits briefly for
    /// that, or some might never learn it.
    pub(super) fn finish_handover(&mut self, now_ms: i64) {
        let handover = self.dynamic.as_ref().and_then(|dynamic| dynamic.handover);
        let Some(handover) = handover.filter(|_| self.phase == Phase::Broadcasting) else { return };
        let votes = |peer: &Peer| peer.counted_as().is_some_and(|id| self.quorums.is_voter(id));
        let follows = |peer: &Peer| peer.stage == Stage::Serving && votes(peer);
        if now_ms >= handover.deadline_ms || !self.peers.values().any(follows) {
            self.end(Ended::HandedOver(handover.successor));
        }
    }
}
