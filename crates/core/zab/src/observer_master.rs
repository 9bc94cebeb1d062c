//! The observer master: a follower that serves observers, to take load off the leader.
//!
//! Observers are synchronized as by a leader, and then receive the commits. Their requests are
//! forwarded to the leader as the follower's own, and the results come back in the broadcast.
//!
//! Invariant: an observer is sent only what is committed.
//!
//! Source: `ObserverMaster`, `LearnerHandler`.

use std::collections::{BTreeMap, VecDeque};

use proto::{ServerId, Zxid};

use crate::backlog::Backlog;
use crate::history::History;
use crate::integrity::EnsembleId;
use crate::leader::{Closed, Input, Item, LearnerId, LearnerView, Output};
use crate::sync_plan::{SnapshotUse, may_have_standalone_past};
use crate::wire::{
    ConfigText, Extension, FromLeader, FromLearner, LearnerInfo, PROTOCOL_VERSION, ProposedTxn,
    Upstream,
};
use crate::{Epoch, Limits, PeerMisbehaved, SyncPlan};

/// What a follower does for its observers while it follows one leader. See the [module](self).
///
/// It takes a leader's [`Input`]s as far as they concern learners, and gives such [`Output`]s.
#[derive(Debug, Clone)]
pub struct ObserverMaster {
    me: ServerId,
    limits: Limits,
    epoch: Epoch,
    ensemble: Option<EnsembleId>,
    upstream: Upstream,
    config: ConfigText,
    /// What the leader has proposed and not committed, in order.
    proposed: VecDeque<ProposedTxn>,
    committed: Zxid,
    observers: BTreeMap<LearnerId, Observer>,
    /// When to send PINGs; `None` until this server serves.
    next_ping_ms: Option<i64>,
    outputs: VecDeque<Output>,
}

#[derive(Debug, Clone)]
struct Observer {
    stage: Stage,
    /// `None` until the observer has identified itself.
    server: Option<ServerId>,
    extension: Option<Extension>,
    /// Whether the observer has said that its history cannot be continued.
    needs_snapshot: bool,
    backlog: Backlog,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// Connected; waiting for OBSERVERINFO.
    New,
    /// LEADERINFO was sent.
    SentLeaderInfo,
    /// The observer has received more of this epoch elsewhere than this server has so far.
    Ahead { last: Zxid },
    /// Everything up to NEWLEADER was sent.
    Synchronizing { by_snapshot: bool },
    /// The observer has acknowledged NEWLEADER, and gets its backlog.
    Synchronized,
    /// UPTODATE was sent.
    Serving,
}

impl ObserverMaster {
    /// Creates the observer master of a server that begins to follow; no observer connects before
    /// [`ObserverMaster::open`].
    pub fn new(me: ServerId, limits: Limits, config: ConfigText) -> Self {
        ObserverMaster {
            me,
            limits,
            epoch: Epoch::ZERO,
            ensemble: None,
            upstream: Upstream::default(),
            config,
            proposed: VecDeque::new(),
            committed: Zxid::ZERO,
            observers: BTreeMap::new(),
            next_ping_ms: None,
            outputs: VecDeque::new(),
        }
    }

    /// This server serves in `epoch`, and observers may come. `ensemble` is the leader's id.
    pub fn open(
        &mut self,
        now_ms: i64,
        epoch: Epoch,
        ensemble: Option<EnsembleId>,
        upstream: Upstream,
    ) {
        self.epoch = epoch;
        self.ensemble = ensemble;
        self.upstream = upstream;
        self.next_ping_ms = Some(now_ms + self.limits.tick_ms / 2);
    }

    /// Keeps a proposal of the leader, which observers get once it is committed.
    pub fn propose(&mut self, txn: ProposedTxn) {
        self.proposed.push_back(txn);
    }

    /// Everything up to `upto` is committed. `designated_leader` is set if that
    /// activates a configuration.
    pub fn commit(
        &mut self,
        upto: Zxid,
        designated_leader: Option<ServerId>,
        history: &dyn History,
    ) {
        if upto == self.committed {
            return;
        }
        while let Some(txn) = self.proposed.pop_front_if(|txn| txn.zxid <= upto) {
            let activates = designated_leader.filter(|_| txn.zxid == upto);
            // The log does not record the designated leader.
            let joining = if activates.is_some() {
                self.observers_where(Observer::is_joining)
            } else {
                Vec::new()
            };
            joining.iter().for_each(|observer| self.release(*observer));
            self.inform(&txn, activates);
            self.committed = txn.zxid;
            // Only now do the joining observers have all that is committed.
            joining.iter().for_each(|observer| self.catch_up(*observer));
            self.grow_backlogs(txn.record.len());
        }
        self.committed = upto;
        // One commit may go far beyond what the observer has.
        let reached = |(id, observer): (&LearnerId, &Observer)| match observer.stage {
            Stage::Ahead { last } if last <= upto => Some((*id, last)),
            _ => None,
        };
        for (observer, last) in self.observers.iter().filter_map(reached).collect::<Vec<_>>() {
            self.synchronize(observer, last, history);
        }
    }

    /// Disconnects the observers that would not enforce users and roles.
    pub(crate) fn close_without_access_control(&mut self) {
        let enforces = |observer: &Observer| observer.extension.is_some();
        for observer in
            self.observers_where(|observer| observer.server.is_some() && !enforces(observer))
        {
            self.close(observer, Closed::NoAccessControl);
        }
    }

    /// Sets the configuration that is sent to observers from now on.
    pub fn configure(&mut self, config: ConfigText) {
        self.config = config;
    }

    /// Feeds one input. Afterwards drain [`ObserverMaster::poll_output`].
    pub fn handle(&mut self, input: Input, history: &dyn History) {
        match input {
            Input::Connected(observer) => {
                let new = Observer {
                    stage: Stage::New,
                    server: None,
                    extension: None,
                    needs_snapshot: false,
                    backlog: Backlog::default(),
                };
                self.observers.insert(observer, new);
            }
            Input::Disconnected(observer) => {
                self.observers.remove(&observer);
            }
            Input::Packets(observer, packets) => {
                let mut packets = packets.into_iter();
                if let Err(misbehaved) =
                    packets.try_for_each(|packet| self.receive(observer, packet, history))
                {
                    self.close(observer, Closed::Misbehaved(misbehaved));
                }
            }
            Input::Revalidated { learner, session, valid, record } => {
                self.send_packet(learner, FromLeader::Revalidate { session, valid, record });
            }
            Input::SyncDone(observer) => self.send_packet(observer, FromLeader::Sync),
            Input::ReadBarrierDone(observer) => self.send_packet(observer, FromLeader::ReadBarrier),
            Input::EntriesSent(observer) => self.catch_up(observer),
            // The other inputs only concern a leader.
            Input::TransferProgress(_)
            | Input::Transfer { .. }
            | Input::HandOver(_)
            | Input::Durable(_)
            | Input::Propose { .. }
            | Input::Sync { .. }
            | Input::ReadBarrier
            | Input::VoterLooking { .. }
            | Input::Oracle { .. }
            | Input::Timeout => {}
        }
    }

    /// The next output.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// When [`ObserverMaster::timeout`] is due.
    pub fn poll_timeout(&self) -> Option<i64> {
        self.next_ping_ms
    }

    /// Pings the observers if that is due.
    pub fn timeout(&mut self, now_ms: i64) {
        if self.next_ping_ms.is_none_or(|at_ms| now_ms < at_ms) {
            return;
        }
        self.next_ping_ms = Some(now_ms + (self.limits.tick_ms / 2).max(1));
        let zxid = self.committed;
        for observer in
            self.observers_where(|known| known.is_joining() || known.stage == Stage::Serving)
        {
            self.send_packet(observer, FromLeader::Ping { zxid });
        }
    }

    /// Tells the observers that want heartbeats whether this server is in contact with a quorum, so that
    /// they close their clients in time if it is not.
    pub(crate) fn heartbeat(&mut self, is_in_contact: bool) {
        let listens = |observer: &Observer| {
            observer.stage == Stage::Serving
                && observer.extension.is_some_and(|it| it.heartbeat_timeout_ms > 0)
        };
        for observer in self.observers_where(listens) {
            let packet = if is_in_contact { FromLeader::Heartbeat } else { FromLeader::Unheard };
            self.send_packet(observer, packet);
        }
    }

    /// Everything up to here is sent to observers that serve.
    pub fn committed(&self) -> Zxid {
        self.committed
    }

    /// Whether this observer was sent a snapshot, and has not acknowledged it.
    pub fn is_sending_snapshot(&self, observer: LearnerId) -> bool {
        let stage = self.observers.get(&observer).map(|known| known.stage);
        stage == Some(Stage::Synchronizing { by_snapshot: true })
    }

    /// The observers that have introduced themselves.
    pub fn observer_views(&self) -> impl Iterator<Item = LearnerView> {
        self.observers.iter().filter_map(|(learner, observer)| {
            Some(LearnerView {
                learner: *learner,
                server: observer.server?,
                is_follower: false,
                is_synced: observer.stage == Stage::Serving,
            })
        })
    }

    fn receive(
        &mut self,
        observer: LearnerId,
        packet: FromLearner,
        history: &dyn History,
    ) -> Result<(), PeerMisbehaved> {
        let Some(stage) = self.observers.get(&observer).map(|known| known.stage) else {
            return Ok(());
        };
        match (stage, packet) {
            (Stage::New, FromLearner::ObserverInfo { info, .. }) => {
                self.on_learner_info(observer, &info, history)?
            }
            (Stage::New, FromLearner::FollowerInfo { .. }) => {
                return Err(PeerMisbehaved::NoObserver);
            }
            (Stage::SentLeaderInfo, FromLearner::NeedSnapshot) => {
                self.observers.entry(observer).and_modify(|known| known.needs_snapshot = true);
            }
            (Stage::SentLeaderInfo, FromLearner::AckEpoch { last_zxid, .. }) => {
                // An observer without a history reports -1.
                self.synchronize(observer, last_zxid.max(Zxid::ZERO), history);
            }
            (Stage::Synchronizing { .. }, FromLearner::Ack { zxid })
                if zxid == self.epoch.start() =>
            {
                self.enter(observer, Stage::Synchronized);
                self.catch_up(observer);
            }
            // The answer to UPTODATE.
            (Stage::Serving, FromLearner::Ack { zxid }) if zxid == self.epoch.start() => {}
            // An observer has no vote, so nothing depends on its silence.
            (_, FromLearner::Heartbeat) => {}
            (Stage::Serving, FromLearner::Ping { touched, .. }) => {
                self.emit(Output::Touched(observer, touched));
            }
            (Stage::Serving, FromLearner::Revalidate { session, timeout_ms }) => {
                self.emit(Output::Revalidate { learner: observer, session, timeout_ms });
            }
            (Stage::Serving, FromLearner::Request(request)) => {
                self.emit(Output::Request(observer, request));
            }
            (Stage::Serving, FromLearner::ReadBarrier) => {
                self.emit(Output::ReadBarrierWanted(observer));
            }
            (stage, packet) => {
                let kind = packet.to_packet().kind;
                return Err(PeerMisbehaved::UnexpectedPacket { kind, during: during(stage) });
            }
        }
        Ok(())
    }

    fn on_learner_info(
        &mut self,
        observer: LearnerId,
        info: &LearnerInfo,
        history: &dyn History,
    ) -> Result<(), PeerMisbehaved> {
        let server = info.check(self.config.version().unwrap_or(0))?;
        if server == self.me {
            return Err(PeerMisbehaved::SameId(server));
        }
        for old in self.observers_where(|other| other.server == Some(server)) {
            self.close(old, Closed::Replaced);
        }
        if let Some(known) = self.observers.get_mut(&observer) {
            known.server = Some(server);
            known.extension = info.extension;
            known.backlog.stays_in_memory = history.has_hung();
        }
        self.enter(observer, Stage::SentLeaderInfo);
        let epoch = self.epoch;
        let protocol_version = PROTOCOL_VERSION;
        let extension = info.extension.map(|theirs| Extension {
            heartbeat_timeout_ms: self.limits.heartbeat_timeout_ms,
            ensemble: self.ensemble,
            supports_transfer: false,
            // This server can make a barrier under any leader.
            upstream: self.upstream,
            history: theirs.history.map(|end| history.join_point(end.zxid)),
        });
        self.send_packet(observer, FromLeader::LeaderInfo { epoch, protocol_version, extension });
        Ok(())
    }

    /// Sends what is missing after `last`, and from then on everything new.
    fn synchronize(&mut self, observer: LearnerId, last: Zxid, history: &dyn History) {
        let end = self.committed;
        // An observer's entries of the current epoch are committed. Java truncates them here, and
        // clients then read older state.
        if last > end && last.epoch() == self.epoch.0 {
            return self.enter(observer, Stage::Ahead { last });
        }
        let known = &self.observers[&observer];
        let needs_snapshot = self.limits.force_snapshot
            || known.needs_snapshot
            || may_have_standalone_past(last, known.extension);
        let snapshots = if needs_snapshot { SnapshotUse::Always } else { SnapshotUse::IfCheaper };
        let plan = SyncPlan::choose(last, end, history, snapshots);
        let by_snapshot = matches!(plan, SyncPlan::Snap { .. });
        if self.is_busy_with_syncs(by_snapshot) {
            return self.close(observer, Closed::TooManySyncs);
        }
        self.enter(observer, Stage::Synchronizing { by_snapshot });
        self.send(observer, plan.items(end));
        let config = Some(self.config.clone());
        self.send_packet(observer, FromLeader::NewLeader { epoch: self.epoch, config });
    }

    fn is_busy_with_syncs(&self, by_snapshot: bool) -> bool {
        let alike = Stage::Synchronizing { by_snapshot };
        self.observers_where(|other| other.stage == alike).len()
            >= self.limits.syncs_max(by_snapshot)
    }

    fn grow_backlogs(&mut self, bytes: usize) {
        for known in self.observers.values_mut().filter(|known| known.is_joining()) {
            known.backlog.grow(bytes);
            known.backlog.hold_above(self.limits.backlog_max_bytes, self.committed, []);
        }
    }

    /// An observer has received what it was sent. It gets another round, or the rest and UPTODATE.
    fn catch_up(&mut self, observer: LearnerId) {
        let known = self.observers.get_mut(&observer);
        let Some(known) = known.filter(|known| known.stage == Stage::Synchronized) else { return };
        match known.backlog.round(self.limits.backlog_max_bytes, self.committed) {
            Some(items) => self.send(observer, items),
            None => {
                self.release(observer);
                self.enter(observer, Stage::Serving);
                self.send_packet(observer, FromLeader::UpToDate);
            }
        }
    }

    fn release(&mut self, observer: LearnerId) {
        let Some(known) = self.observers.get_mut(&observer) else { return };
        if let Some((items, _)) = known.backlog.release(self.committed) {
            self.send(observer, items);
        }
    }

    fn inform(&mut self, txn: &ProposedTxn, designated_leader: Option<ServerId>) {
        for observer in self.observers_where(Observer::is_in_broadcast) {
            let txn = txn.clone();
            self.send_packet(
                observer,
                match designated_leader {
                    Some(designated_leader) => {
                        FromLeader::InformAndActivate { txn, designated_leader }
                    }
                    None => FromLeader::Inform(txn),
                },
            );
        }
    }

    fn observers_where(&self, wanted: impl Fn(&Observer) -> bool) -> Vec<LearnerId> {
        let wanted = self.observers.iter().filter(|(_, observer)| wanted(observer));
        wanted.map(|(learner, _)| *learner).collect()
    }

    fn enter(&mut self, observer: LearnerId, stage: Stage) {
        if let Some(known) = self.observers.get_mut(&observer) {
            known.stage = stage;
        }
    }

    fn send_packet(&mut self, observer: LearnerId, message: FromLeader) {
        if self.observers.contains_key(&observer) {
            self.emit(Output::ToLearner(observer, Item::Packet(message)));
        }
    }

    fn send(&mut self, observer: LearnerId, items: impl IntoIterator<Item = Item>) {
        self.outputs.extend(items.into_iter().map(|item| Output::ToLearner(observer, item)));
    }

    fn close(&mut self, observer: LearnerId, why: Closed) {
        self.observers.remove(&observer);
        self.emit(Output::Close(observer, why));
    }

    fn emit(&mut self, output: Output) {
        self.outputs.push_back(output);
    }
}

impl Observer {
    fn is_in_broadcast(&self) -> bool {
        self.stage == Stage::Serving || (self.is_joining() && !self.backlog.is_held())
    }

    fn is_joining(&self) -> bool {
        matches!(self.stage, Stage::Synchronizing { .. } | Stage::Synchronized)
    }
}

fn during(stage: Stage) -> &'static str {
    match stage {
        Stage::New => "before OBSERVERINFO",
        Stage::SentLeaderInfo => "instead of ACKEPOCH",
        Stage::Ahead { .. } => "before synchronization",
        Stage::Synchronizing { .. } => "instead of the ACK of NEWLEADER",
        Stage::Synchronized => "before UPTODATE",
        Stage::Serving => "during broadcast",
    }
}
