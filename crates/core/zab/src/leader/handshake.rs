//! Discovery: learners identify themselves, and a new epoch is chosen and accepted.

use std::collections::BTreeSet;

use proto::{ServerId, Zxid};

use super::Closed;
use super::machine::{Leader, Phase};
use super::peer::{Identity, Peer, Stage};
use super::{Ended, LearnerId};
use crate::disk::DiskCommand;
use crate::election::HistoryEnd;
use crate::heartbeat::FailureDetector;
use crate::history::History;
use crate::wire::{CUMULATIVE_ACKS_VERSION, Extension, FromLeader, LearnerInfo, Upstream};
use crate::{Epoch, PeerMisbehaved};

impl Leader {
    pub(super) fn on_learner_info(
        &mut self,
        now_ms: i64,
        learner: LearnerId,
        accepted: Epoch,
        info: LearnerInfo,
        follower: bool,
        history: &dyn History,
    ) -> Result<(), PeerMisbehaved> {
        let server = info.check(self.config_version())?;
        if server == self.me {
            return Err(PeerMisbehaved::SameId(server));
        }
        self.check_ensemble(info.extension)?;
        let same_server =
            |other: &Peer| other.identity.is_some_and(|identity| identity.server == server);
        // A server that reconnects was silent before. Two servers with one id would otherwise
        // replace each other's connection endlessly.
        let alive = |other: &Peer| {
            other.stage == Stage::Serving && now_ms - other.last_heard_ms <= self.limits.tick_ms
        };
        if self.peers.values().any(|other| same_server(other) && alive(other)) {
            return Err(PeerMisbehaved::DuplicateId(server));
        }
        for old in self.learners(same_server) {
            self.close(old, Closed::Replaced);
        }
        let listed_observer = self.view().is_some_and(|view| view.committed().is_observer(server));
        let Some(peer) = self.peers.get_mut(&learner) else { return Ok(()) };
        let cumulative_acks = info.protocol_version == CUMULATIVE_ACKS_VERSION;
        let extension = info.extension;
        let end = extension.and_then(|extension| extension.history);
        peer.join_point = end.map(|end| history.join_point(end.zxid));
        peer.identity = Some(Identity {
            server,
            accepted,
            follower,
            cumulative_acks,
            listed_observer,
            extension,
        });
        peer.stage = Stage::Introduced;
        match self.phase {
            Phase::Discovery => self.try_new_epoch(now_ms),
            Phase::Promising => self.check_promise(server, accepted),
            _ => {
                self.check_promise(server, accepted);
                self.send_leader_info(learner);
            }
        }
        Ok(())
    }

    /// A voter with a higher acceptedEpoch can never follow this epoch. In Java it stays away until
    /// the next election; here the leader accepts that epoch too and steps down, so that the next
    /// one is higher.
    ///
    /// A history from a later epoch is another matter. It can only be there when a majority lost
    /// theirs and began anew. It would win the election, and what was written since would be gone:
    /// such a server stays away, as in Java. Where an oracle lets one of two decide alone, a later
    /// epoch is simply what this server missed.
    fn check_promise(&mut self, server: ServerId, accepted: Epoch) {
        // A voter under repair connects as an observer, but its accepted epoch still binds it.
        let counted = self.quorums.is_voter(server);
        let has_later_history =
            self.looking_voters.get(&server).is_some_and(|epoch| *epoch > self.epoch.0.into());
        let is_to_stay_away = has_later_history && !self.has_oracle();
        if counted && accepted > self.epoch && !is_to_stay_away {
            self.submit_to_disk(DiskCommand::PersistAcceptedEpoch(accepted));
            self.end(Ended::HigherPromise(server, accepted));
        }
    }

    /// Chooses the epoch once a quorum has reported its accepted epochs (`getEpochToPropose`).
    pub(super) fn try_new_epoch(&mut self, now_ms: i64) {
        let is_introduced = |_: &LearnerId, peer: &Peer| peer.stage == Stage::Introduced;
        if self.phase != Phase::Discovery || !self.is_quorum_with_me(is_introduced) {
            return;
        }
        let promises = self.peers.values().filter_map(|peer| peer.identity);
        // An observer's accepted epoch is not binding, but respecting it makes following easier.
        let own = self.own.accepted.max(Epoch::of(self.own.last));
        let highest = promises.map(|identity| identity.accepted).chain([own]).max();
        match highest.unwrap_or_default().next().and_then(|next| self.own_epoch(next)) {
            Some(epoch) => {
                assert!(epoch > own, "a new epoch is above every earlier one");
                self.epoch = epoch;
                self.version_first_config();
                self.enter(now_ms, Phase::Promising);
                self.submit_to_disk(DiskCommand::PersistAcceptedEpoch(epoch));
            }
            None => self.end(Ended::EpochOverflow),
        }
    }

    /// The leader persists its own promise first, so the same epoch is never proposed twice.
    pub(super) fn own_promise_durable(&mut self, now_ms: i64, epoch: Epoch, history: &dyn History) {
        if self.phase != Phase::Promising || epoch != self.epoch {
            return;
        }
        self.own.accepted = epoch;
        self.choose_ensemble_id();
        self.enter(now_ms, Phase::Agreeing);
        for learner in self.learners(|peer| peer.stage == Stage::Introduced) {
            self.send_leader_info(learner);
        }
        self.try_agree(now_ms, history);
    }

    fn send_leader_info(&mut self, learner: LearnerId) {
        let Some(peer) = self.peers.get_mut(&learner) else { return };
        peer.stage = Stage::SentLeaderInfo;
        let heartbeat_timeout_ms = self.limits.heartbeat_timeout_ms;
        let theirs = peer.identity.and_then(|identity| identity.extension);
        peer.detector = theirs.and_then(|theirs| {
            FailureDetector::negotiate(heartbeat_timeout_ms, theirs.heartbeat_timeout_ms)
        });
        let extension = theirs.map(|_| Extension {
            heartbeat_timeout_ms,
            ensemble: self.ensemble,
            supports_transfer: true,
            upstream: Upstream {
                logs_session_moves: self.limits.keeps_clients,
                detection_ms: 0,
                refuses_on_request: true,
                has_access_control: true,
            },
            history: peer.join_point,
        });
        let epoch = self.epoch;
        let protocol_version = CUMULATIVE_ACKS_VERSION;
        self.send_packet(learner, FromLeader::LeaderInfo { epoch, protocol_version, extension });
    }

    /// A learner promised the epoch (`waitForEpochAck`).
    pub(super) fn promised(
        &mut self,
        now_ms: i64,
        learner: LearnerId,
        current: Option<Epoch>,
        last: Zxid,
        history: &dyn History,
    ) {
        let Some(peer) = self.peers.get_mut(&learner) else { return };
        // A learner without a history reports -1, and needs everything.
        let known = last.max(Zxid::ZERO);
        // A promise made before to another leader, or a server without history, does not count.
        let counts = current.is_some() && last.0 >= 0;
        if last.0 < 0
            && let Some(identity) = &mut peer.identity
        {
            identity.listed_observer = false;
        }
        peer.stage = Stage::Promised { last: known, counts };
        if self.phase != Phase::Agreeing {
            return self.synchronize_when_committed(now_ms, learner, known, history);
        }
        let voter = peer.counted_as().filter(|server| self.quorums.is_voter(*server));
        if let (Some(current), Some(server)) = (current, voter) {
            let history_end = HistoryEnd { peer_epoch: current.0.into(), zxid: last };
            if history_end > self.own.history_end() {
                peer.is_passed_over = self.given_way.contains(&server);
                if !peer.is_passed_over {
                    return self.end(Ended::FollowerIsAhead(server));
                }
                // A quorum without this learner proves that truncating its log loses nothing
                // committed.
                peer.stage = Stage::Promised { last: known, counts: false };
            }
        }
        self.try_agree(now_ms, history);
    }

    pub(crate) fn set_given_way(&mut self, voters: BTreeSet<ServerId>) {
        self.given_way = voters;
    }

    /// Steps down for a voter that stands last and has a later history, if no quorum without it has
    /// promised long after it has. A voter may have failed since the election.
    pub(super) fn yield_to_passed_over(&mut self, now_ms: i64) {
        let is_overdue = |peer: &&Peer| {
            peer.is_passed_over && now_ms - peer.last_heard_ms >= self.limits.patience_ms()
        };
        if self.phase == Phase::Agreeing
            && let Some(server) = self.peers.values().filter(is_overdue).find_map(Peer::counted_as)
        {
            self.end(Ended::FollowerIsAhead(server));
        }
    }

    pub(super) fn try_agree(&mut self, now_ms: i64, history: &dyn History) {
        let promised =
            |_: &LearnerId, peer: &Peer| matches!(peer.stage, Stage::Promised { counts: true, .. });
        if self.phase != Phase::Agreeing || !self.is_quorum_with_me(promised) {
            return;
        }
        self.enter(now_ms, Phase::Synchronizing);
        self.submit_to_disk(DiskCommand::PersistCurrentEpoch(self.epoch));
        for learner in self.learners(|peer| matches!(peer.stage, Stage::Promised { .. })) {
            let Some(peer) = self.peers.get(&learner) else { continue };
            if let Stage::Promised { last, .. } = peer.stage {
                self.synchronize(now_ms, learner, last, history);
            }
        }
    }
}
