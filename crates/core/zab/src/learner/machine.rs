//! The state of a learner, its timers, and the order in which it writes, acknowledges and applies.

use std::collections::VecDeque;

use proto::{ServerId, Zxid, planted};

use super::join::Join;
use super::progress::Wait;
use super::transfer::TransferStep;
use super::{Ended, Input, Kind, Output};
use crate::disk::{DiskCommand, Durable};
use crate::heartbeat::{FailureDetector, HeartbeatTimer};
use crate::history::{Fingerprint, Position};
use crate::integrity::EnsembleId;
use crate::unacked::Unacked;
use crate::wire::{
    CUMULATIVE_ACKS_VERSION, Extension, ForwardedRequest, FromLeader, FromLearner, LearnerInfo,
    Upstream,
};
use crate::{Epoch, Limits, PeerMisbehaved, ZabState};
use membership::Configuration;

/// The timeout for a leader that is unreachable at both ports. A shorter outage may be a reconnect,
/// and a live leader that is abandoned waits for all of initLimit.
const DOWN_MAX_MS: i64 = 500;

/// A server that follows or observes one leader, until it stops. See the [module](super).
///
/// ```text
/// applied <= committed <= received
/// durable <= received
/// ```
#[derive(Debug, Clone)]
pub struct Learner {
    pub(super) me: ServerId,
    pub(super) kind: Kind,
    pub(super) limits: Limits,
    config_version: i64,
    /// Where the history ended when this role began; `None` if there is no usable history.
    pub(super) own: Option<Position>,
    accepted: Epoch,
    pub(super) current: Epoch,
    /// Set while this server may have forgotten a promise: the highest one that it can have given.
    pub(super) promise_floor: Option<Epoch>,
    /// The extension sent with FOLLOWERINFO or OBSERVERINFO.
    pub(super) extension: Option<Extension>,
    pub(super) join: Join,
    /// The ensemble that the leader has named.
    leaders_ensemble: Option<EnsembleId>,
    has_read_barriers: bool,
    upstream: Upstream,
    /// Set if the leader sends heartbeats, and wants them.
    heartbeats: Option<Heartbeats>,
    /// A committed transaction of the old history that the leader's has not shown yet.
    pub(super) unmatched: Option<Zxid>,
    pub(super) phase: Phase,
    pub(super) epoch: Epoch,
    /// Whether ACKs and COMMITs are cumulative, see [`CUMULATIVE_ACKS_VERSION`].
    pub(super) cumulative_acks: bool,
    /// A snapshot that came and is not installed yet.
    pub(super) staged_snapshot: Option<Zxid>,
    /// What a snapshot of this leader holds. A busy Java server repeats the last of it.
    pub(super) in_snapshot: Zxid,
    /// Whether a truncation is not durable yet.
    pub(super) truncating: bool,
    /// The end of the history, including writes in flight.
    pub(super) received: Zxid,
    pub(super) durable: Zxid,
    /// Proposals of this connection whose COMMIT has not come, in order.
    pub(super) uncommitted: VecDeque<Zxid>,
    /// Proposals that have to be acknowledged, in order.
    pub(super) to_ack: VecDeque<Zxid>,
    /// What the disk has to write while this server serves. An observer leaves when that is
    /// overdue; a follower is dropped by the leader.
    pub(super) unwritten: Unacked,
    /// What the leader has committed or commits by its establishment, or what is committed early.
    pub(super) committed: Zxid,
    /// The zxid of the last LOGGED packet.
    pub(super) logged_by_leader: Zxid,
    pub(super) applied: Zxid,
    pub(super) last_heard_ms: i64,
    /// When the last packet arrived, which may have been a heartbeat.
    last_packet_ms: i64,
    /// Since when a leader that was not reached yet is [down](Input::LeaderIsDown).
    down_since_ms: Option<i64>,
    pub(super) was_established: bool,
    /// Whether dynamic reconfiguration is enabled.
    pub(super) is_dynamic: bool,
    /// The configuration that was proposed last, and its zxid.
    pub(super) proposed_config: Option<(Zxid, Configuration)>,
    /// The configuration from NEWLEADER, until the leader is established.
    pub(super) leaders_config: Option<Configuration>,
    pub(super) transfer: TransferStep,
    pub(super) wait: Wait,
    pub(super) outputs: VecDeque<Output>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Phase {
    /// There is no connection yet.
    Connecting,
    /// Waiting for LEADERINFO.
    Introducing,
    /// The accepted epoch is being written.
    Promising,
    /// Waiting for DIFF, TRUNC or SNAP.
    Waiting,
    /// A snapshot is coming in.
    Receiving,
    /// Transactions are coming in.
    Synchronizing,
    /// NEWLEADER arrived; the history is being written.
    CompletingHistory,
    /// The current epoch is being written.
    CompletingEpoch,
    /// NEWLEADER is acknowledged; waiting for UPTODATE.
    Complete,
    /// UPTODATE came: clients can be served.
    Serving,
    Ended,
}

/// The heartbeats between a learner and an Oxkeeper leader.
#[derive(Debug, Clone, Copy)]
struct Heartbeats {
    timer: HeartbeatTimer,
    leader: FailureDetector,
    /// For how long the leader has been saying that it does not hear this server.
    unheard_ms: Option<i64>,
}

impl Learner {
    /// A learner that is to connect to its leader. `own` is `None` if its history has to be
    /// replaced; then it observes, whatever it is configured to be.
    pub fn new(
        now_ms: i64,
        me: ServerId,
        kind: Kind,
        limits: Limits,
        config_version: i64,
        accepted: Epoch,
        own: Option<Position>,
    ) -> Self {
        let last = own.map_or(Zxid::ZERO, |own| own.last);
        Learner {
            me,
            kind: if own.is_some() { kind } else { Kind::Observer },
            limits,
            config_version,
            own,
            accepted,
            current: own.map_or(Epoch::ZERO, |own| own.current),
            promise_floor: None,
            extension: None,
            join: Join::default(),
            leaders_ensemble: None,
            has_read_barriers: false,
            upstream: Upstream::default(),
            heartbeats: None,
            unmatched: None,
            phase: Phase::Connecting,
            epoch: Epoch::ZERO,
            cumulative_acks: false,
            staged_snapshot: None,
            in_snapshot: Zxid::ZERO,
            truncating: false,
            received: last,
            durable: last,
            uncommitted: VecDeque::new(),
            to_ack: VecDeque::new(),
            unwritten: Unacked::default(),
            committed: Zxid::ZERO,
            logged_by_leader: Zxid::ZERO,
            applied: Zxid::ZERO,
            last_heard_ms: now_ms,
            last_packet_ms: now_ms,
            down_since_ms: None,
            was_established: false,
            is_dynamic: false,
            proposed_config: None,
            leaders_config: None,
            transfer: TransferStep::Unsupported,
            wait: Wait::default(),
            outputs: VecDeque::new(),
        }
    }

    /// Enables dynamic reconfiguration.
    pub fn dynamic(mut self) -> Self {
        self.is_dynamic = true;
        self
    }

    /// Makes the learner offer heartbeats to an Oxkeeper leader, and compare ensemble ids with it.
    pub fn extended(mut self, ensemble: Option<EnsembleId>) -> Self {
        let heartbeat_timeout_ms = self.limits.heartbeat_timeout_ms;
        self.extension = Some(Extension {
            heartbeat_timeout_ms,
            ensemble,
            supports_transfer: true,
            upstream: Upstream::default(),
            history: Some(Fingerprint { zxid: self.received, ..Fingerprint::default() }),
        });
        self
    }

    /// Marks the learner as that of a server that is not intact and may have promised any epoch up
    /// to `floor`. It takes no history from an earlier leader, and counts only if it comes as a
    /// follower.
    pub fn repairing(mut self, kind: Kind, floor: Epoch) -> Self {
        self.kind = kind;
        self.promise_floor = Some(floor.max(self.accepted));
        self
    }

    /// Feeds one input. Afterwards drain [`Learner::poll_output`].
    pub fn handle(&mut self, now_ms: i64, input: Input) {
        if self.phase == Phase::Ended {
            return;
        }
        match input {
            Input::Connected => {
                self.last_heard_ms = now_ms;
                self.down_since_ms = None;
                self.wait.progressed();
                self.send_learner_info();
            }
            Input::Disconnected => self.end(Ended::Disconnected),
            Input::LeaderIsDown(true) if self.phase == Phase::Connecting => {
                self.down_since_ms.get_or_insert(now_ms);
            }
            Input::LeaderIsDown(_) => self.down_since_ms = None,
            // A heartbeat shows that the leader runs, not that it makes progress: it does not reset
            // syncLimit.
            Input::Packet(
                heartbeat @ (FromLeader::Heartbeat | FromLeader::Unheard | FromLeader::Uncommitted),
            ) => self.heartbeat_arrived(now_ms, &heartbeat),
            Input::Packet(packet) => {
                self.last_heard_ms = now_ms;
                self.packet_arrived(now_ms);
                self.note_progress(&packet);
                if let Err(misbehaved) = self.receive(packet) {
                    self.end(Ended::Misbehaved(misbehaved));
                } else if self.kind == Kind::Observer
                    && let Some(zxid) = self.unwritten.overdue(now_ms, self.limits.sync_ms())
                {
                    self.end(Ended::SlowDisk { zxid });
                }
            }
            Input::TransferProgress => {
                self.last_heard_ms = now_ms;
                self.packet_arrived(now_ms);
                if !self.serves() {
                    self.wait.progressed();
                }
            }
            Input::SnapshotReceived { digest } => {
                self.last_heard_ms = now_ms;
                self.snapshot_received(digest);
            }
            Input::Durable(durable) => self.durable(durable),
            Input::Pong { zxid, touched } => {
                self.send_if_serving(FromLearner::Ping { zxid, touched })
            }
            Input::Forward(request) => self.forward(request),
            Input::Revalidate { session, timeout_ms } => {
                self.send_if_serving(FromLearner::Revalidate { session, timeout_ms });
            }
            Input::ReadBarrier => self.send_if_serving(FromLearner::ReadBarrier),
            Input::Transfer(target) => self.request_transfer(target),
            Input::TransferReady => self.transfer_ready(),
            Input::Timeout => {
                self.heartbeat(now_ms);
                if self.deadline_ms().is_some_and(|at_ms| now_ms >= at_ms) {
                    self.end(match self.phase {
                        Phase::Connecting => Ended::Unreachable,
                        _ => Ended::Timeout,
                    });
                }
            }
        }
        self.assert_invariants();
    }

    fn assert_invariants(&self) {
        assert!(self.applied <= self.committed, "only what is committed is applied");
        assert!(self.committed <= self.received, "only what was received is committed");
        // Until a snapshot is installed, `durable` is the end of the old history.
        if self.is_installed() {
            assert!(self.durable <= self.received, "only what was received is durable");
        }
    }

    /// The next output.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// When [`Input::Timeout`] is due.
    pub fn poll_timeout(&self) -> Option<i64> {
        let heartbeat_ms = self.heartbeats.map_or(i64::MAX, |heartbeats| heartbeats.timer.due_ms());
        Some(self.deadline_ms()?.min(heartbeat_ms))
    }

    /// The ensemble that the leader has named.
    pub fn leaders_ensemble(&self) -> Option<EnsembleId> {
        self.leaders_ensemble
    }

    /// Whether the leader, or the observer master, knows [`Input::ReadBarrier`].
    pub fn has_read_barriers(&self) -> bool {
        self.has_read_barriers
    }

    /// What the leader, or the observer master, has announced.
    pub fn upstream(&self) -> Upstream {
        self.upstream
    }

    /// How long it takes to notice that the leader is silent, ms.
    pub fn detection_ms(&self) -> i64 {
        self.heartbeats.map_or(self.limits.sync_ms(), |heartbeats| heartbeats.leader.timeout_ms())
    }

    /// The last time at which the leader was certainly reachable.
    pub fn contact_ms(&self) -> i64 {
        self.last_packet_ms.saturating_sub(self.upstream.detection_ms)
    }

    /// Whether heartbeats arrive, and the last one has not denied the contact with a quorum.
    pub(crate) fn is_in_contact(&self) -> bool {
        self.heartbeats.is_none_or(|it| it.unheard_ms.is_none() && !it.leader.is_silent())
    }

    /// The last contact with the leader, once heartbeats have stopped in either direction.
    pub(crate) fn out_of_contact_since_ms(&self) -> Option<i64> {
        let Heartbeats { leader, unheard_ms, .. } = self.heartbeats?;
        match unheard_ms {
            // The leader has said so only after a timeout of its own.
            Some(ms) if ms > leader.timeout_ms() => {
                Some(self.last_packet_ms - ms - leader.timeout_ms())
            }
            _ => leader.is_silent().then_some(self.last_packet_ms),
        }
    }

    /// Whether the leader says that it does not hear this learner, or no quorum.
    pub(crate) fn is_unheard(&self) -> bool {
        self.heartbeats.is_some_and(|it| it.unheard_ms.is_some())
    }

    /// How long the oldest transaction that is not durable has waited for the disk, ms.
    pub(crate) fn disk_lag_ms(&self, now_ms: i64) -> i64 {
        self.unwritten.lag_ms(now_ms)
    }

    fn packet_arrived(&mut self, now_ms: i64) {
        self.last_packet_ms = now_ms;
        if let Some(Heartbeats { leader, .. }) = &mut self.heartbeats {
            leader.heard();
        }
    }

    fn heartbeat_arrived(&mut self, now_ms: i64, heartbeat: &FromLeader) {
        self.packet_arrived(now_ms);
        self.count_commit_wait(now_ms, *heartbeat == FromLeader::Uncommitted);
        let Some(Heartbeats { unheard_ms, .. }) = &mut self.heartbeats else { return };
        if *heartbeat != FromLeader::Unheard {
            *unheard_ms = None;
        } else if self.limits.detects_stalls() {
            unheard_ms.get_or_insert(0);
        }
    }

    fn heartbeat(&mut self, now_ms: i64) {
        let serves = self.serves();
        let Some(Heartbeats { timer, leader, unheard_ms, .. }) = &mut self.heartbeats else {
            return;
        };
        let Some(interval_ms) = timer.expire(now_ms) else { return };
        // Before UPTODATE the leader's heartbeats may wait behind a transfer.
        if serves {
            leader.interval_ended(interval_ms);
        }
        *unheard_ms = unheard_ms.map(|ms| ms + interval_ms);
        self.send_packet(FromLearner::Heartbeat);
    }

    /// When the leader is given up, by initLimit or syncLimit.
    fn deadline_ms(&self) -> Option<i64> {
        let timeout_ms = match self.phase {
            Phase::Ended => return None,
            Phase::Complete | Phase::Serving => self.limits.sync_ms(),
            _ => self.limits.init_ms(),
        };
        let gone_ms = self.down_since_ms.map_or(i64::MAX, |since_ms| since_ms + DOWN_MAX_MS);
        Some(gone_ms.min(self.last_heard_ms + timeout_ms))
    }

    /// The epoch that is followed, once its leader is established.
    pub fn established(&self) -> Option<Epoch> {
        self.serves().then_some(self.epoch)
    }

    /// Whether the leader was established, also after the end.
    pub fn was_established(&self) -> bool {
        self.was_established
    }

    /// Whether clients can be served.
    pub fn serves(&self) -> bool {
        self.phase == Phase::Serving
    }

    /// The ZAB phase.
    pub fn zab_state(&self) -> ZabState {
        match self.phase {
            Phase::Connecting | Phase::Introducing | Phase::Promising => ZabState::Discovery,
            Phase::Serving => ZabState::Broadcast,
            Phase::Ended => ZabState::Election,
            _ => ZabState::Synchronization,
        }
    }

    /// The epoch that the leader proposed.
    pub fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// The end of what was received, durable or not.
    pub fn received(&self) -> Zxid {
        self.received
    }

    /// The last zxid that is known as committed.
    pub fn committed(&self) -> Zxid {
        self.committed
    }

    /// Whether this learner follows or observes.
    pub fn kind(&self) -> Kind {
        self.kind
    }

    fn send_learner_info(&mut self) {
        self.phase = Phase::Introducing;
        let info = LearnerInfo {
            server: Some(self.me),
            protocol_version: CUMULATIVE_ACKS_VERSION,
            config_version: self.config_version,
            extension: self.extension,
        };
        let accepted_epoch = self.promised();
        self.send_packet(match self.kind {
            Kind::Follower => FromLearner::FollowerInfo { accepted_epoch, info },
            Kind::Observer => FromLearner::ObserverInfo { accepted_epoch, info },
        });
    }

    /// The highest epoch that this server has promised, or may have.
    fn promised(&self) -> Epoch {
        self.promise_floor.unwrap_or(self.accepted)
    }

    /// An Oxkeeper leader has answered the extension.
    pub(super) fn negotiate(&mut self, leader: Extension) -> Result<(), PeerMisbehaved> {
        let Some(own) = self.extension else { return Ok(()) };
        let ids = EnsembleId::confirmed(own.ensemble).zip(leader.ensemble.map(|id| id.value));
        if let Some((ours, theirs)) = ids.filter(|(ours, theirs)| ours != theirs) {
            return Err(PeerMisbehaved::OtherEnsemble { theirs, ours });
        }
        self.leaders_ensemble = leader.ensemble;
        self.has_read_barriers = true;
        self.upstream = leader.upstream;
        if leader.supports_transfer {
            self.transfer = TransferStep::None;
        }
        let timeout_ms = own.heartbeat_timeout_ms;
        self.heartbeats = HeartbeatTimer::start(self.last_heard_ms, timeout_ms)
            .zip(FailureDetector::negotiate(timeout_ms, leader.heartbeat_timeout_ms))
            .map(|(timer, leader)| Heartbeats { timer, leader, unheard_ms: None });
        Ok(())
    }

    /// The leader proposes an epoch (`Learner.registerWithLeader`).
    pub(super) fn promise(&mut self, epoch: Epoch, version: i32) -> Result<(), PeerMisbehaved> {
        self.epoch = epoch;
        self.cumulative_acks = version == CUMULATIVE_ACKS_VERSION;
        // An observer's promise is never counted, so only its history binds it.
        let is_bound = self.kind == Kind::Follower || self.promise_floor.is_some();
        let accepted = self.promised();
        if (is_bound && epoch < accepted) || epoch < self.current {
            return Err(PeerMisbehaved::EpochTooLow { proposed: epoch, accepted });
        }
        if epoch > self.accepted {
            self.phase = Phase::Promising;
            self.submit_to_disk(DiskCommand::PersistAcceptedEpoch(epoch));
            return Ok(());
        }
        // The epoch was accepted before, perhaps for another leader: it must not count again.
        self.answer_epoch(None);
        Ok(())
    }

    fn answer_epoch(&mut self, current_epoch: Option<Epoch>) {
        self.phase = Phase::Waiting;
        if self.join.needs_snapshot {
            self.send_packet(FromLearner::NeedSnapshot);
        }
        // A leader does not count a server that reports -1.
        let nothing = if self.kind == Kind::Follower { Zxid::ZERO } else { Zxid(-1) };
        let last_zxid = self.own.map_or(nothing, |own| own.last);
        self.send_packet(FromLearner::AckEpoch { current_epoch, last_zxid });
    }

    fn durable(&mut self, durable: Durable) {
        match durable {
            Durable::AcceptedEpoch(epoch) => {
                if self.phase == Phase::Promising && epoch == self.epoch {
                    self.accepted = epoch;
                    let is_first = |floor| self.kind == Kind::Follower && epoch > floor;
                    let counts = self.promise_floor.is_none_or(is_first);
                    self.answer_epoch(counts.then_some(self.current));
                }
            }
            Durable::CurrentEpoch(epoch) => {
                if self.phase == Phase::CompletingEpoch && epoch == self.epoch {
                    self.current = epoch;
                    self.complete();
                }
            }
            Durable::Log { upto } => {
                // What is appended to a staged snapshot is durable with its installation.
                if self.staged_snapshot.is_none() {
                    self.durable = self.durable.max(upto);
                    self.unwritten.acked(upto);
                    self.history_advanced();
                }
            }
            Durable::Truncated { to } => {
                self.truncating = false;
                self.durable = to;
                self.history_advanced();
            }
            Durable::Snapshot { upto } => {
                self.staged_snapshot = None;
                self.durable = upto;
                self.history_advanced();
            }
            Durable::Trial => self.wait.disk_trial_passed(),
            Durable::EnsembleId(_)
            | Durable::RepairBegun(_)
            | Durable::CopyConfirmed
            | Durable::Dispute(_)
            | Durable::Opposed => {}
        }
    }

    fn history_advanced(&mut self) {
        if self.phase == Phase::CompletingHistory {
            self.persist_epoch_if_history_is_complete();
        }
        // The ACK goes first: the leader relies on getting it before anything that follows the commit.
        self.acknowledge();
        self.commit_early();
    }

    /// Commits what this follower and its leader have both logged. The leader sends LOGGED only if the
    /// two are a quorum.
    pub(super) fn commit_early(&mut self) {
        let logged_by_both = self.logged_by_leader.min(self.durable);
        if logged_by_both > self.committed {
            let is_acked = self.to_ack.front().is_none_or(|waiting| *waiting > logged_by_both);
            assert!(is_acked, "a transaction is acknowledged before it is committed early");
            self.committed = logged_by_both;
            self.apply();
        }
    }

    /// NEWLEADER came: make the history durable, then the epoch.
    pub(super) fn newleader(&mut self) {
        self.phase = Phase::CompletingHistory;
        planted!(NewLeaderAckedEarly | EpochBeforeHistory | NewLeaderBeforeSnapshot => {
            return self.planted_newleader();
        });
        self.install_staged_snapshot();
        self.persist_epoch_if_history_is_complete();
    }

    pub(super) fn install_staged_snapshot(&mut self) {
        if let Some(zxid) = self.staged_snapshot {
            let upto = self.received;
            let mut origin = self.join.origin;
            // A tree that grows from the empty one is nobody's copy.
            if zxid == Zxid::ZERO {
                origin.leader = None;
            }
            self.submit_to_disk(DiskCommand::InstallSnapshot { zxid, upto, origin });
        }
    }

    /// Whether tree and files are a prefix of the leader's history.
    fn is_installed(&self) -> bool {
        self.staged_snapshot.is_none() && !self.truncating
    }

    fn persist_epoch_if_history_is_complete(&mut self) {
        if self.is_installed() && self.durable == self.received {
            self.phase = Phase::CompletingEpoch;
            self.submit_to_disk(DiskCommand::PersistCurrentEpoch(self.epoch));
        }
    }

    /// History and epoch are durable: acknowledge NEWLEADER, then what waits behind it.
    pub(super) fn complete(&mut self) {
        self.phase = Phase::Complete;
        assert_eq!(
            self.current, self.epoch,
            "the epoch is durable before NEWLEADER is acknowledged"
        );
        self.send_packet(FromLearner::Ack { zxid: self.epoch.start() });
        self.acknowledge();
    }

    /// Acknowledges what is durable, never before NEWLEADER (ZOOKEEPER-4685).
    pub(super) fn acknowledge(&mut self) {
        if self.phase < Phase::Complete {
            return;
        }
        planted!(ProposalAckedEarly => return self.acknowledge_upto(self.received));
        self.acknowledge_upto(self.durable);
    }

    fn acknowledge_upto(&mut self, upto: Zxid) {
        while let Some(zxid) = self.to_ack.pop_front_if(|zxid| *zxid <= upto) {
            let has_more = self.to_ack.front().is_some_and(|next| *next <= upto);
            if !self.cumulative_acks || !has_more {
                self.send_packet(FromLearner::Ack { zxid });
            }
        }
    }

    /// Applies what an established leader has committed. A quorum of disks has it, so clients do
    /// not wait for the local disk, which may lag behind.
    pub(super) fn apply(&mut self) {
        // Only an established leader commits in its own epoch, so a backlog need not wait in memory
        // for UPTODATE.
        let is_established = self.serves() || self.committed > self.epoch.start();
        if is_established && self.is_installed() && self.committed > self.applied {
            self.applied = self.committed;
            self.outputs.push_back(Output::Commit { upto: self.applied });
        }
    }

    fn forward(&mut self, request: ForwardedRequest) {
        self.send_if_serving(FromLearner::Request(request));
    }

    /// Sends a packet that is not allowed before UPTODATE.
    fn send_if_serving(&mut self, message: FromLearner) {
        if self.serves() {
            self.send_packet(message);
        }
    }

    pub(super) fn send_packet(&mut self, message: FromLearner) {
        self.outputs.push_back(Output::ToLeader(message));
    }

    pub(super) fn submit_to_disk(&mut self, command: DiskCommand) {
        self.outputs.push_back(Output::Disk(command));
    }

    pub(super) fn end(&mut self, why: Ended) {
        if self.phase != Phase::Ended {
            self.phase = Phase::Ended;
            self.outputs.push_back(Output::Ended(why));
        }
    }
}
