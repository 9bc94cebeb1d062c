//! Checks that run after every input of a server.

use std::collections::BTreeMap;

use membership::Configuration;
use proto::{ServerId, Zxid};
use zab::integrity::Cause;
use zab::leader::Leader;
use zab::wire::{FromLearner, Notification};
use zab::{Epoch, PeerMisbehaved, ServerState, learner};

use super::World;
use crate::entry::{holds, last_zxid};

impl World {
    pub(super) fn check(&mut self, id: ServerId) {
        self.check_tree(id);
        self.check_memory(id);
        let now_ms = self.now_ms;
        self.invariants.disk(now_ms, id, &self.machines[&id].disk.record);
        let disks: BTreeMap<_, _> =
            self.machines.values().map(|m| (m.id, &m.disk.record)).collect();
        self.invariants.durable(now_ms, &self.quorums, &disks);
    }

    /// What a serving server has applied is committed, and given to its disk.
    fn check_tree(&mut self, id: ServerId) {
        let now_ms = self.now_ms;
        let machine = &self.machines[&id];
        let Some(server) = &machine.server else { return };
        let is_explained = self.has_wrong_digests || machine.disk.record.wiped;
        if let Some(mismatch) = server.tree.first_digest_mismatch().filter(|_| !is_explained) {
            self.invariants.violated(now_ms, "T2 digest", format!("server {id}: {mismatch:?}"));
        }
        let is_decided = machine.member().is_some_and(|it| it.state() != ServerState::Looking);
        if !server.is_serving || !is_decided {
            return;
        }
        let applied = server.tree.last_processed();
        let history = machine.disk.record.known_upto(applied);
        self.invariants.check(
            now_ms,
            last_zxid(history) == applied,
            "Z18 applied in bounds",
            &|| format!("server {id} has applied {applied} and does not have it"),
        );
        self.invariants.commit(now_ms, id, history);
    }

    /// A server may apply what its disk does not have yet. When its role is over the disk has it:
    /// votes and synchronization describe the disk.
    pub(super) fn check_drained(&mut self, id: ServerId) {
        let machine = &self.machines[&id];
        let Some(server) = &machine.server else { return };
        let applied = server.tree.last_processed();
        let history = machine.disk.record.known_upto(applied);
        let is_durable = holds(&machine.disk.record.durable, history);
        self.invariants.check(self.now_ms, is_durable, "Z18 applied in bounds", &|| {
            format!("server {id} ends a role with {applied} applied, its disk does not have it")
        });
    }

    /// Checks a commit that a leader announces.
    pub(super) fn leader_commits(&mut self, id: ServerId, zxid: Zxid) {
        if let Some(server) = &mut self.machine(id).server {
            server.announced_commit = server.announced_commit.max(zxid);
        }
        let disk = &self.machines[&id].disk.record;
        self.invariants.commit(self.now_ms, id, disk.known_upto(zxid));
    }

    pub(super) fn established(&mut self, id: ServerId, epoch: Epoch) {
        let now_ms = self.now_ms;
        let is_leaving = self.machines[&id].leader().is_some_and(Leader::is_handing_over);
        let may_lead = self.quorums.committed().weight(id) > 0 || self.hands_over(id) || is_leaving;
        self.invariants.check(now_ms, may_lead, "E1 eligibility", &|| {
            format!("server {id} leads and has no vote")
        });
        let history = self.invariants.initial.get(&epoch).cloned().unwrap_or_default();
        let is_complete = holds(&history, self.invariants.establish(now_ms, epoch, id));
        self.invariants.check(now_ms, is_complete, "Z11 commit completeness", &|| {
            format!("server {id} leads epoch {epoch} without all that was committed before")
        });
        self.invariants.commit(now_ms, id, &history);
    }

    pub(super) fn check_vote(&mut self, from: ServerId, notification: &Notification) {
        if notification.state != ServerState::Looking || notification.peer_epoch == i64::MIN {
            return;
        }
        let (now_ms, machine) = (self.now_ms, &self.machines[&from]);
        let vote = (notification.peer_epoch, notification.zxid, notification.leader);
        let is_about_itself = notification.leader == from && notification.zxid != Zxid(-1);
        if is_about_itself {
            let disk = &machine.disk.record;
            let have = (i64::from(disk.current.0), disk.end(), from);
            self.invariants.check(now_ms, vote == have, "Z17 advertised is durable", &|| {
                format!("server {from} votes {vote:?}, its disk has {have:?}")
            });
        }
        if notification.zxid != Zxid(-1) {
            let round = (from, machine.incarnation, notification.round);
            let (peer_epoch, zxid, leader) = vote;
            // The member may know a newer list by now.
            let list = notification.config.as_ref().and_then(|c| Configuration::read(c).ok());
            let votes_now = list.is_none_or(|list| list.verifier().weight(leader) > 0);
            self.invariants.vote(now_ms, round, (peer_epoch, zxid, votes_now, leader));
        }
    }

    /// Promises and ACKs must be backed by the disk.
    pub(super) fn check_learner_packet(&mut self, id: ServerId, message: &FromLearner) {
        let now_ms = self.now_ms;
        let machine = &self.machines[&id];
        let disk = &machine.disk.record;
        let end = disk.end();
        let Some((learner, leader)) = machine.learner() else { return };
        match message {
            FromLearner::AckEpoch { current_epoch: Some(current), last_zxid } => {
                let epoch = learner.epoch();
                let is_kept = disk.accepted >= epoch;
                self.invariants.check(now_ms, is_kept, "Z3 promise is durable", &|| {
                    format!("server {id} promises {epoch} with {} on its disk", disk.accepted)
                });
                let have = (disk.current, end);
                let is_true = have == (*current, *last_zxid) || disk.wiped;
                self.invariants.check(now_ms, is_true, "Z17 advertised is durable", &|| {
                    format!("server {id} says it has {current} {last_zxid}, its disk has {have:?}")
                });
                if self.quorums.is_voter(id) && learner.kind() == learner::Kind::Follower {
                    self.invariants.promise(now_ms, id, epoch, leader);
                }
            }
            FromLearner::Ack { zxid } if zxid.counter() == 0 => {
                let epoch = Epoch::of(*zxid);
                let nothing = Vec::new();
                let initial = self.invariants.initial.get(&epoch).unwrap_or(&nothing);
                let is_complete = holds(&disk.durable, initial) && disk.current == epoch;
                self.invariants.check(now_ms, is_complete, "Z3 promise is durable", &|| {
                    format!(
                        "server {id} acknowledges NEWLEADER of {epoch} with epoch {} and {end} on \
                         its disk",
                        disk.current
                    )
                });
            }
            FromLearner::Ack { zxid } => {
                self.invariants.check(now_ms, end >= *zxid, "Z3 promise is durable", &|| {
                    format!("server {id} acknowledges {zxid} with {end} on its disk")
                });
            }
            _ => {}
        }
    }

    /// No server gives up a history that is right.
    pub(super) fn check_repair(&mut self, id: ServerId, cause: Cause) {
        let is_right = match cause {
            Cause::MetHistory(_) => true,
            Cause::NeverUsed(_) => false,
            Cause::Diverged(_) | Cause::FailedCheck => self.diverged.contains(&id),
            Cause::Recovered(..) => self.machines[&id].disk.record.recovery().is_none(),
            Cause::LeaderLacks(_) => false,
        };
        if !is_right {
            self.violated("D10 needless repair", format!("server {id}: {cause}"));
        }
        self.invariants.forget_disk(id);
    }

    pub(super) fn misbehaved(&mut self, id: ServerId, misbehaved: &PeerMisbehaved) {
        // A leader that does not know of a newer promise proposes too low an epoch, and one that
        // does not know yet that a connection has ended takes the next one for a duplicate. Nor
        // does it know a server list that was just put in force.
        let is_ignorance = match misbehaved {
            PeerMisbehaved::EpochTooLow { .. } | PeerMisbehaved::DuplicateId(_) => true,
            PeerMisbehaved::NewerConfig { .. } => self.knobs.reconfig,
            PeerMisbehaved::OtherEnsemble { .. } => self.knobs.damage,
            _ => false,
        };
        if !is_ignorance {
            self.violated("Z19 message", format!("server {id}: {misbehaved}"));
        }
    }
}
