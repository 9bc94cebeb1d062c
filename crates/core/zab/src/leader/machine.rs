//! The state of a leader, and the dispatch of each input to the phase that handles it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use proto::{ServerId, Zxid};
use smallvec::SmallVec;

use super::Closed;
use super::coalesce::coalesce_acks;
use super::peer::{Identity, Peer, Stage};
use super::read_barrier::ReadBarrier;
use super::syncs::Syncs;
use super::transfer::Handoff;
use super::{Ended, Input, Item, LearnerId, Output};
use crate::disk::{DiskCommand, Durable};
use crate::heartbeat::HeartbeatTimer;
use crate::history::{History, Position};
use crate::integrity::EnsembleId;
use crate::oracle::Oracle;
use crate::unacked::Unacked;
use crate::wire::{ConfigText, FromLeader, FromLearner, ProposedTxn};
use crate::{Epoch, Limits, PeerMisbehaved};
use membership::View;
use membership::quorum::Quorums;

/// A server that was elected, until it stops leading. See the [module](super).
///
/// ```text
/// applied <= committed <= proposed
/// ```
#[derive(Debug, Clone)]
pub struct Leader {
    pub(super) me: ServerId,
    pub(super) limits: Limits,
    pub(super) quorums: Quorums,
    pub(super) oracle: Oracle,
    /// The configuration sent with NEWLEADER.
    pub(super) config: ConfigText,
    /// Set if dynamic reconfiguration is enabled.
    pub(super) dynamic: Option<Dynamic>,
    pub(super) own: Position,
    pub(super) phase: Phase,
    /// The epoch to lead, once a quorum has reported its accepted epochs.
    pub(super) epoch: Epoch,
    pub(super) peers: BTreeMap<LearnerId, Peer>,
    /// Voters that began looking during this leadership, with the epoch of their history.
    pub(super) looking_voters: BTreeMap<ServerId, i64>,
    /// The voters that stand last. A later history of theirs does not end this leadership at once.
    pub(super) given_way: BTreeSet<ServerId>,
    /// This server's ensemble id; once the epoch is promised, the id announced to learners.
    pub(super) ensemble: Option<EnsembleId>,
    /// The id for an ensemble that has none yet.
    pub(super) new_ensemble_id: u64,
    pub(super) is_disputed: bool,
    /// The last contact with a quorum, once the heartbeats of too many followers have stopped.
    pub(super) out_of_contact_since_ms: Option<i64>,
    pub(super) heartbeat: Option<HeartbeatTimer>,
    /// Whether the own current epoch is durable.
    pub(super) own_epoch_durable: bool,
    /// Proposals that the local disk has not yet written.
    pub(super) own_unacked: Unacked,
    pub(super) proposed: Zxid,
    pub(super) committed: Zxid,
    pub(super) applied: Zxid,
    /// The last zxid that each follower was sent in a LOGGED packet. It has committed no more early.
    pub(super) announced: BTreeMap<ServerId, Zxid>,
    /// Proposals that are not committed, in order.
    pub(super) outstanding: VecDeque<ProposedTxn>,
    /// The last zxid that each server has acknowledged, from its ACK of NEWLEADER until it is
    /// synchronized again.
    pub(super) acked: BTreeMap<ServerId, Zxid>,
    pub(super) syncs: Syncs,
    pub(super) read_barriers: Vec<ReadBarrier>,
    /// Set during a leader transfer.
    pub(super) handoff: Option<Handoff>,
    pub(super) started_ms: i64,
    /// When the current phase times out.
    pub(super) deadline_ms: i64,
    pub(super) next_ping_ms: i64,
    pub(super) was_established: bool,
    pub(super) outputs: VecDeque<Output>,
}

/// A leader's part in changes of the configuration.
#[derive(Debug, Clone)]
pub(super) struct Dynamic {
    pub(super) view: View,
    /// The change that is proposed and not committed.
    pub(super) proposed: Option<Zxid>,
    /// Set when another server leads in the present configuration.
    pub(super) handover: Option<Handover>,
}

/// A leader that has stopped committing and waits for its followers to learn of the handover.
#[derive(Debug, Clone, Copy)]
pub(super) struct Handover {
    pub(super) successor: Option<ServerId>,
    pub(super) deadline_ms: i64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    /// Waiting for a quorum to connect.
    Discovery,
    /// The leader's own accepted epoch is being written.
    Promising,
    /// Waiting for a quorum to promise the epoch.
    Agreeing,
    /// Waiting for a quorum to have the history.
    Synchronizing,
    /// The epoch is established, and the leader may propose.
    Broadcasting,
    Ended,
}

impl Leader {
    /// A newly elected leader whose durable state is `own`.
    pub fn new(
        now_ms: i64,
        me: ServerId,
        limits: Limits,
        quorums: Quorums,
        config: ConfigText,
        own: Position,
    ) -> Self {
        Leader::begin(now_ms, me, limits, quorums, config, None, own)
    }

    /// As [`Leader::new`], with dynamic reconfiguration enabled.
    pub fn dynamic(now_ms: i64, me: ServerId, limits: Limits, view: View, own: Position) -> Self {
        let quorums = view.quorums();
        let config = view.last_seen().text().clone();
        let dynamic = Dynamic { view, proposed: None, handover: None };
        Leader::begin(now_ms, me, limits, quorums, config, Some(dynamic), own)
    }

    fn begin(
        now_ms: i64,
        me: ServerId,
        limits: Limits,
        quorums: Quorums,
        config: ConfigText,
        dynamic: Option<Dynamic>,
        own: Position,
    ) -> Self {
        let mut leader = Leader {
            me,
            limits,
            quorums,
            oracle: Oracle::default(),
            config,
            dynamic,
            own,
            phase: Phase::Discovery,
            epoch: Epoch::ZERO,
            peers: BTreeMap::new(),
            looking_voters: BTreeMap::new(),
            given_way: BTreeSet::new(),
            ensemble: None,
            new_ensemble_id: 0,
            is_disputed: false,
            out_of_contact_since_ms: None,
            heartbeat: HeartbeatTimer::start(now_ms, limits.heartbeat_timeout_ms),
            own_epoch_durable: false,
            own_unacked: Unacked::default(),
            proposed: own.last,
            committed: own.last,
            applied: Zxid::ZERO,
            announced: BTreeMap::new(),
            outstanding: VecDeque::new(),
            acked: BTreeMap::new(),
            syncs: Syncs::default(),
            read_barriers: Vec::new(),
            handoff: None,
            started_ms: now_ms,
            deadline_ms: now_ms + limits.init_ms(),
            next_ping_ms: now_ms + limits.tick_ms / 2,
            was_established: false,
            outputs: VecDeque::new(),
        };
        // A voter alone is a quorum.
        leader.try_new_epoch(now_ms);
        leader
    }

    /// Feeds one input. Afterwards drain [`Leader::poll_output`].
    pub fn handle(&mut self, now_ms: i64, input: Input, history: &dyn History) {
        if self.phase == Phase::Ended {
            return;
        }
        self.check_oracle_grant(now_ms);
        match input {
            Input::Connected(learner) => {
                self.peers.insert(learner, Peer::new(now_ms));
            }
            Input::Disconnected(learner) => {
                self.forget(learner);
                self.finish_handover(now_ms);
                self.end_if_quorum_lost(now_ms);
            }
            Input::Packets(learner, packets) => {
                for packet in coalesce_acks(packets) {
                    if self.phase == Phase::Ended {
                        break;
                    }
                    self.receive(now_ms, learner, packet, history);
                }
            }
            Input::TransferProgress(learner) => self.transferred(now_ms, learner),
            Input::EntriesSent(learner) => self.catch_up(now_ms, learner),
            Input::Durable(durable) => self.durable(now_ms, durable, history),
            Input::Propose { zxid, record } => self.propose(now_ms, ProposedTxn { zxid, record }),
            Input::Sync { asker, after } => self.sync(asker, after),
            Input::Revalidated { learner, session, valid, record } => {
                self.send_packet(learner, FromLeader::Revalidate { session, valid, record });
            }
            // Only an observer master relays answers.
            Input::SyncDone(_) => {}
            Input::ReadBarrier => self.begin_read_barrier(None),
            Input::ReadBarrierDone(learner) => self.send_packet(learner, FromLeader::ReadBarrier),
            Input::VoterLooking { voter, peer_epoch } => {
                self.voter_looking(now_ms, voter, peer_epoch);
            }
            Input::Oracle { until_ms } => self.update_oracle(now_ms, until_ms, history),
            Input::Transfer { target, is_leaving } => {
                if let Err(why) = self.begin_transfer(now_ms, target, is_leaving) {
                    self.emit(Output::TransferFailed(why));
                }
            }
            Input::HandOver(owners) => self.hand_over(now_ms, &owners),
            Input::Timeout => self.timeout(now_ms, history),
        }
        self.synchronize_waiting(now_ms, history);
        self.review_transfer(now_ms);
        self.advance_read_barriers();
        assert!(self.applied <= self.committed, "only what is committed is applied");
        assert!(self.committed <= self.proposed, "only what was proposed is committed");
    }

    /// The next output.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// When [`Input::Timeout`] is due.
    pub fn poll_timeout(&self) -> Option<i64> {
        let heartbeat_ms = self.heartbeat.map_or(i64::MAX, |timer| timer.due_ms());
        let handoff_ms = self.handoff.as_ref().map_or(i64::MAX, |handoff| handoff.due_ms);
        let due_ms = self.next_ping_ms.min(heartbeat_ms).min(handoff_ms);
        match self.phase {
            Phase::Ended => None,
            Phase::Broadcasting => Some(due_ms),
            _ => Some(due_ms.min(self.deadline_ms)),
        }
    }

    /// The zxid of the next transaction; `None` before the epoch is established, and after a
    /// transfer.
    pub fn next_zxid(&self) -> Option<Zxid> {
        (self.phase == Phase::Broadcasting && !self.has_handed_over()).then(|| self.proposed.next())
    }

    /// The epoch that is led, once it is established.
    pub fn established(&self) -> Option<Epoch> {
        (self.phase == Phase::Broadcasting).then_some(self.epoch)
    }

    /// Whether the epoch was established, also after the end.
    pub fn was_established(&self) -> bool {
        self.was_established
    }

    /// The last proposal.
    pub fn proposed(&self) -> Zxid {
        self.proposed
    }

    /// The last zxid that is committed, or becomes so with the establishment.
    pub fn committed(&self) -> Zxid {
        self.committed
    }

    /// The server id of a learner, once it has identified itself.
    pub fn server_of(&self, learner: LearnerId) -> Option<ServerId> {
        self.peers.get(&learner)?.identity.map(|identity| identity.server)
    }

    fn receive(
        &mut self,
        now_ms: i64,
        learner: LearnerId,
        packet: FromLearner,
        history: &dyn History,
    ) {
        let Some(peer) = self.peers.get_mut(&learner) else { return };
        if let Some(detector) = &mut peer.detector {
            detector.heard();
            // A heartbeat shows that the learner runs, not that it makes progress: it does not
            // reset syncLimit.
            if packet == FromLearner::Heartbeat {
                return;
            }
        }
        peer.last_heard_ms = now_ms;
        peer.is_looking = false;
        let stage = peer.stage;
        let result = match (stage, packet) {
            (Stage::New, FromLearner::FollowerInfo { accepted_epoch, info }) => {
                self.on_learner_info(now_ms, learner, accepted_epoch, info, true, history)
            }
            (Stage::New, FromLearner::ObserverInfo { accepted_epoch, info }) => {
                self.on_learner_info(now_ms, learner, accepted_epoch, info, false, history)
            }
            (Stage::SentLeaderInfo, FromLearner::NeedSnapshot) => {
                peer.needs_snapshot = true;
                Ok(())
            }
            (Stage::SentLeaderInfo, FromLearner::AckEpoch { current_epoch, last_zxid }) => {
                self.promised(now_ms, learner, current_epoch, last_zxid, history);
                Ok(())
            }
            (Stage::Synchronizing { .. }, FromLearner::Ack { zxid }) => {
                self.synchronized(now_ms, learner, zxid)
            }
            (Stage::Synchronized | Stage::Serving, FromLearner::Ack { zxid }) => {
                self.ack(now_ms, learner, zxid)
            }
            (Stage::Serving, FromLearner::Ping { touched, .. }) => {
                self.pong(learner, touched);
                Ok(())
            }
            (Stage::Serving, FromLearner::Revalidate { session, timeout_ms }) => {
                self.emit_request(learner, Output::Revalidate { learner, session, timeout_ms });
                Ok(())
            }
            (Stage::Serving, FromLearner::Request(request)) => {
                self.emit_request(learner, Output::Request(learner, request));
                Ok(())
            }
            (Stage::Serving, FromLearner::ReadBarrier) => {
                self.begin_read_barrier(Some(learner));
                Ok(())
            }
            (Stage::Serving, FromLearner::Transfer(message)) => {
                self.on_transfer(now_ms, learner, message);
                Ok(())
            }
            (stage, packet) => {
                let kind = packet.to_packet().kind;
                Err(PeerMisbehaved::UnexpectedPacket { kind, during: during(stage) })
            }
        };
        if let Err(misbehaved) = result {
            self.close(learner, Closed::Misbehaved(misbehaved));
        }
    }

    fn durable(&mut self, now_ms: i64, durable: Durable, history: &dyn History) {
        match durable {
            Durable::AcceptedEpoch(epoch) => self.own_promise_durable(now_ms, epoch, history),
            Durable::CurrentEpoch(epoch) => {
                self.own_epoch_durable |= epoch == self.epoch;
                self.try_establish(now_ms);
            }
            Durable::Log { upto } => self.own_log_durable(now_ms, upto),
            // A leader neither truncates its log nor gets a snapshot.
            Durable::Truncated { .. } | Durable::Snapshot { .. } => {}
            Durable::EnsembleId(_)
            | Durable::RepairBegun(_)
            | Durable::CopyConfirmed
            | Durable::Dispute(_)
            | Durable::Opposed
            | Durable::Trial => {}
        }
    }

    pub(super) fn send_packet(&mut self, learner: LearnerId, message: FromLeader) {
        if self.peers.contains_key(&learner) {
            self.send(learner, Item::Packet(message));
        }
    }

    pub(super) fn send(&mut self, learner: LearnerId, item: Item) {
        self.emit(Output::ToLearner(learner, item));
    }

    pub(super) fn submit_to_disk(&mut self, command: DiskCommand) {
        self.emit(Output::Disk(command));
    }

    /// Emits an output, unless the role ended in the middle of an input.
    pub(super) fn emit(&mut self, output: Output) {
        if self.phase != Phase::Ended {
            self.outputs.push_back(output);
        }
    }

    pub(super) fn close(&mut self, learner: LearnerId, why: Closed) {
        self.forget(learner);
        self.emit(Output::Close(learner, why));
    }

    pub(super) fn forget(&mut self, learner: LearnerId) {
        // The learner's ACKs stay valid until its log is truncated; see `synchronize`.
        self.peers.remove(&learner);
    }

    pub(super) fn end(&mut self, why: Ended) {
        if self.phase != Phase::Ended {
            self.phase = Phase::Ended;
            self.outputs.push_back(Output::Ended(why));
        }
    }

    pub(super) fn enter(&mut self, now_ms: i64, phase: Phase) {
        self.phase = phase;
        self.deadline_ms = now_ms + self.limits.init_ms();
    }

    /// The learners for which `wanted` holds, in order of connection.
    pub(super) fn learners(&self, wanted: impl Fn(&Peer) -> bool) -> SmallVec<[LearnerId; 8]> {
        self.peers.iter().filter(|(_, peer)| wanted(peer)).map(|(learner, _)| *learner).collect()
    }

    /// The learners that have introduced themselves.
    pub(super) fn identities(&self) -> impl Iterator<Item = Identity> {
        self.peers.values().filter_map(|peer| peer.identity)
    }

    /// Whether this server and the learners for which `has` holds are a quorum.
    pub(super) fn is_quorum_with_me(&self, has: impl Fn(&LearnerId, &Peer) -> bool) -> bool {
        let counted = match self.phase {
            Phase::Broadcasting => Peer::counted_as,
            _ => Peer::supports_as,
        };
        let servers: Vec<ServerId> = self
            .peers
            .iter()
            .filter(|(learner, peer)| has(learner, peer))
            .filter_map(|(_, peer)| counted(peer))
            .collect();
        self.quorums.is_quorum(|server| server == self.me || servers.contains(&server))
    }
}

fn during(stage: Stage) -> &'static str {
    match stage {
        Stage::New => "before FOLLOWERINFO or OBSERVERINFO",
        Stage::Introduced => "before LEADERINFO",
        Stage::SentLeaderInfo => "instead of ACKEPOCH",
        Stage::Promised { .. } | Stage::Ahead { .. } => "before synchronization",
        Stage::Synchronizing { .. } => "instead of the ACK of NEWLEADER",
        Stage::Synchronized => "before UPTODATE",
        Stage::Serving => "during broadcast",
    }
}
