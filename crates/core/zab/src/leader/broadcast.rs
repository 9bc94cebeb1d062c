//! Broadcast: proposals, acks, commits, and syncs that a quorum confirms.
//!
//! Invariant: a sync is answered after the commits that it has to see, and before that of any
//! later proposal. A Java learner matches the answers to all its clients by that order alone. No proposal
//! waits for a sync, and no commit does: a quorum for a later proposal confirms the sync too.
//!
//! A sync has to see all earlier proposals, except the reconnects of other sessions.

use proto::{ServerId, Zxid, planted};

use super::machine::{Leader, Phase};
use super::peer::{Peer, Stage};
use super::syncs::Barrier;
use super::{Ended, LearnerId, Output};
use crate::PeerMisbehaved;
use crate::disk::DiskCommand;
use crate::wire::{FromLeader, Payload, ProposedTxn};

impl Leader {
    /// Logs and proposes at once, in parallel.
    pub(super) fn propose(&mut self, now_ms: i64, txn: ProposedTxn) {
        let next = self.next_zxid();
        assert_eq!(Some(txn.zxid), next, "a transaction is made for the next place in the order");
        if txn.zxid.counter() > self.limits.counter_max {
            return self.end(Ended::ZxidRollover);
        }
        self.propose_config(now_ms, &txn);
        self.proposed = txn.zxid;
        self.own_unacked.sent(txn.zxid, now_ms);
        self.outstanding.push_back(txn.clone());
        self.submit_to_disk(DiskCommand::Append(txn.clone()));
        for learner in self.learners(|peer| peer.is_in_broadcast() && peer.is_follower()) {
            self.propose_to(now_ms, learner, txn.clone());
        }
        self.grow_backlogs(txn.record.len());
        planted!(EarlyCommitUnlogged => self.announce_logged(txn.zxid));
    }

    /// Sends a follower the proposals after `after`. Observers receive them once they are
    /// committed.
    pub(super) fn propose_outstanding(&mut self, now_ms: i64, learner: LearnerId, after: Zxid) {
        if self.peers.get(&learner).is_some_and(Peer::is_follower) {
            for txn in self.outstanding.clone().into_iter().filter(|txn| txn.zxid > after) {
                self.propose_to(now_ms, learner, txn);
            }
        }
    }

    fn propose_to(&mut self, now_ms: i64, learner: LearnerId, txn: ProposedTxn) {
        if let Some(peer) = self.peers.get_mut(&learner) {
            peer.unacked.sent(txn.zxid, now_ms);
            self.send_packet(learner, FromLeader::Proposal(txn));
        }
    }

    /// A follower's disk has everything up to `zxid` (`Leader.processAck`).
    pub(super) fn ack(
        &mut self,
        now_ms: i64,
        learner: LearnerId,
        zxid: Zxid,
    ) -> Result<(), PeerMisbehaved> {
        // The ACK of UPTODATE repeats the zxid of NEWLEADER and carries no information.
        if zxid == self.epoch.start() {
            return Ok(());
        }
        if zxid > self.proposed || zxid.counter() == 0 {
            return Err(PeerMisbehaved::AckOfUnknownZxid { proposed: self.proposed, got: zxid });
        }
        let Some(peer) = self.peers.get_mut(&learner) else { return Ok(()) };
        peer.unacked.acked(zxid);
        if let Some(server) = peer.counted_as() {
            self.record_ack(server, zxid);
        }
        self.try_commit(now_ms);
        Ok(())
    }

    pub(super) fn own_log_durable(&mut self, now_ms: i64, upto: Zxid) {
        self.own_unacked.acked(upto);
        if self.phase == Phase::Broadcasting {
            self.record_ack(self.me, upto);
            self.try_commit(now_ms);
            self.announce_logged(upto);
        }
    }

    pub(super) fn record_ack(&mut self, server: ServerId, upto: Zxid) {
        assert!(upto <= self.proposed, "an ACK names a proposal that was made");
        let acked = self.acked.entry(server).or_insert(upto);
        *acked = (*acked).max(upto);
    }

    /// Commits what a quorum has, in order (`Leader.tryToCommit`).
    pub(super) fn try_commit(&mut self, now_ms: i64) {
        if self.phase != Phase::Broadcasting || self.is_handing_over() {
            return;
        }
        let reached = self.quorums.reached(&self.acked).unwrap_or(Zxid::ZERO);
        let is_new = self.outstanding.front().is_some_and(|txn| txn.zxid <= reached);
        let is_alive = |peer: &Peer| is_new && peer.is_in_broadcast();
        let followers =
            self.learners(|peer| is_alive(peer) && peer.is_follower() && !peer.cumulative_acks());
        let cumulative =
            self.learners(|peer| is_alive(peer) && peer.is_follower() && peer.cumulative_acks());
        let observers = self.learners(|peer| is_alive(peer) && !peer.is_follower());
        while let Some(txn) = self.outstanding.pop_front_if(|txn| txn.zxid <= reached) {
            assert!(self.committed < txn.zxid, "proposals commit in zxid order");
            self.answer_syncs(|_, sync| sync.proposed < txn.zxid);
            self.committed = txn.zxid;
            if self.proposes_config_at(txn.zxid) {
                self.commit_config(now_ms, txn);
                // The new quorum decides from here on.
                return self.try_commit(now_ms);
            }
            let is_last = self.outstanding.front().is_none_or(|next| next.zxid > reached)
                || self.syncs.firsts().any(|sync| sync.proposed == txn.zxid);
            for follower in followers.iter().chain(cumulative.iter().filter(|_| is_last)) {
                self.send_packet(*follower, FromLeader::Commit { zxid: txn.zxid });
            }
            for observer in &observers {
                self.send_packet(*observer, FromLeader::Inform(txn.clone()));
            }
        }
        self.apply();
        self.try_finish_syncs();
    }

    /// Announces new commits at once. They are on a quorum of disks, even if the local disk lags
    /// behind.
    pub(super) fn apply(&mut self) {
        if self.committed > self.applied {
            self.applied = self.committed;
            self.emit(Output::Commit { upto: self.applied });
        }
    }

    /// A sync waits for the commit of `after` and for a quorum that answers a PING sent
    /// after it: a deposed leader cannot answer (ZOOKEEPER-1675).
    pub(super) fn sync(&mut self, asker: Option<LearnerId>, after: Zxid) {
        if self.phase != Phase::Broadcasting {
            return;
        }
        let mut pongs = std::collections::BTreeMap::new();
        for learner in self.learners(|peer| peer.stage == Stage::Serving && peer.is_follower()) {
            self.ping(learner);
            if let Some(peer) = self.peers.get(&learner) {
                pongs.insert(learner, peer.pings);
            }
        }
        let proposed = self.outstanding.back().map_or(self.committed, |txn| txn.zxid);
        self.syncs.push(Barrier { asker, upto: after.min(proposed), proposed, pongs });
        self.try_finish_syncs();
    }

    /// A learner that starts serving can confirm pending syncs. The learners pinged first may be
    /// gone.
    pub(super) fn ping_for_syncs(&mut self, learner: LearnerId) {
        if self.syncs.is_empty() {
            return;
        }
        self.ping(learner);
        if let Some(peer) = self.peers.get(&learner).filter(|peer| peer.is_follower()) {
            for barrier in self.syncs.iter_mut() {
                barrier.pongs.insert(learner, peer.pings);
            }
        }
    }

    fn try_finish_syncs(&mut self) {
        self.answer_syncs(|leader, sync| {
            sync.upto <= leader.committed && leader.is_confirmed(sync)
        });
    }

    fn is_confirmed(&self, sync: &Barrier) -> bool {
        planted!(SyncUnconfirmed => return true);
        self.is_quorum_with_me(|learner, peer| {
            sync.pongs.get(learner).is_some_and(|wanted| peer.pongs >= *wanted)
        })
    }

    /// Answers the syncs of each asker up to the first that is not due.
    fn answer_syncs(&mut self, is_due: impl Fn(&Leader, &Barrier) -> bool) {
        loop {
            let Some(asker) = self.syncs.firsts().find(|it| is_due(self, it)).map(|it| it.asker)
            else {
                return;
            };
            let sync = self.syncs.pop(asker).expect("the loop has found it");
            assert!(sync.upto <= self.committed, "a sync follows the commits before it");
            match asker {
                Some(learner) => self.send_packet(learner, FromLeader::Sync),
                None => self.emit(Output::Synced),
            }
        }
    }

    pub(super) fn pong(&mut self, learner: LearnerId, touched: Payload) {
        if let Some(peer) = self.peers.get_mut(&learner) {
            peer.pongs += 1;
        }
        self.emit(Output::Touched(learner, touched));
        self.try_finish_syncs();
    }

    pub(super) fn ping(&mut self, learner: LearnerId) {
        let Some(peer) = self.peers.get_mut(&learner) else { return };
        // A learner answers PINGs only after it has read UPTODATE.
        peer.pings += u64::from(peer.stage == Stage::Serving);
        self.send_packet(learner, FromLeader::Ping { zxid: self.proposed });
    }
}
