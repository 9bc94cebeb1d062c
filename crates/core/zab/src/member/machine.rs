//! The member's state machine: it begins and ends roles, and routes inputs and outputs between them
//! and the election.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use proto::{ServerId, Zxid, planted};

use super::access_control::LeftLeader;
use super::backoff::{Backoff, Repairs};
use super::digests::Verification;
use super::health::HealthMonitor;
use super::recovery::FormerMembers;
use super::review::LoggedWait;
use super::rules::Stance;
use super::status_exchange::Probe;
use super::voters::{Report, Reports};
use super::{EndedRole, Ignored, Input, Output, Recovered, Settings, Sickness};
use crate::disk::{DiskCommand, Durable};
use crate::election::{self, Election, Vote};
use crate::history::History;
use crate::integrity::{Cause, EnsembleId, Integrity};
use crate::leader::{self, Leader};
use crate::learner::{self, Kind, Learner};
use crate::observer_master::ObserverMaster;
use crate::wire::ConfigText;
use crate::{ServerState, TransferError, ZabState};
use membership::quorum::Quorums;
use membership::{Configuration, View};

/// The state machine of one ensemble member. See the [module](super).
#[derive(Debug, Clone)]
pub struct Member {
    pub(super) me: ServerId,
    pub(super) settings: Settings,
    pub(super) quorums: Quorums,
    pub(super) config: ConfigText,
    /// Set if dynamic reconfiguration is enabled.
    pub(super) view: Option<View>,
    /// A proposed configuration that this server has only learned of during an election.
    pub(super) advertised: Option<Configuration>,
    /// The next leader, if a reconfiguration or a transfer designated one.
    pub(super) successor: Option<ServerId>,
    /// When a removed observer ends its role at the latest.
    pub(super) removal_due_ms: Option<i64>,
    pub(super) transfer_failure: Option<TransferError>,
    /// See [`Input::Transfer`].
    pub(super) is_leaving: bool,
    /// See [`Input::AccessControl`].
    pub(super) needs_access_control: bool,
    pub(super) left_leader: Option<LeftLeader>,
    pub(super) client_ports: BTreeMap<ServerId, u16>,
    /// The voters and observers that last reported no ensemble id.
    pub(super) without_id: BTreeSet<ServerId>,
    pub(super) election: Election,
    pub(super) role: Role,
    ended_role: EndedRole,
    /// When the present role or search began.
    pub(super) role_began_ms: i64,
    /// The state of the disk. The end of the history in it is updated only between two roles.
    pub(super) recovered: Recovered,
    /// Whether this server began the present role as an observer because it was not intact.
    is_repairing: bool,
    pub(super) reports: Reports,
    /// Why the last vote of each of these voters was ignored.
    pub(super) ignored: BTreeMap<ServerId, Ignored>,
    /// How this server takes part in the present search.
    pub(super) stance: Option<Stance>,
    pub(super) probe: Probe,
    pub(super) health: HealthMonitor,
    pub(super) former: FormerMembers,
    pub(super) backoff: Backoff,
    /// How often [`Member::yield_without_voters`] has ended a role since a leader was last established.
    pub(super) early_yields: u32,
    pub(super) repairs: Repairs,
    pub(super) verification: Verification,
    pub(super) logged_wait: Option<LoggedWait>,
    /// Only for a planted defect: the end of the history in memory.
    planted_last: Option<Zxid>,
    pub(super) outputs: VecDeque<Output>,
}

#[derive(Debug, Clone)]
pub(super) enum Role {
    /// Waiting for the disk.
    Draining,
    Looking,
    Leading(Box<Leader>),
    Learning {
        leader: ServerId,
        learner: Box<Learner>,
        /// Set if this server is an observer master.
        observers: Option<Box<ObserverMaster>>,
    },
}

impl Member {
    /// A server that starts; its first input is [`Input::Drained`].
    pub fn new(me: ServerId, settings: Settings, quorums: Quorums, config: ConfigText) -> Self {
        let election = Election::new(me, settings.election, quorums.clone(), config.clone());
        Member {
            me,
            settings,
            quorums,
            config,
            view: None,
            advertised: None,
            successor: None,
            removal_due_ms: None,
            transfer_failure: None,
            is_leaving: false,
            needs_access_control: false,
            left_leader: None,
            client_ports: BTreeMap::new(),
            without_id: BTreeSet::new(),
            election,
            role: Role::Draining,
            ended_role: EndedRole::default(),
            role_began_ms: 0,
            recovered: Recovered { integrity: Integrity::Uninitialized, ..Recovered::default() },
            is_repairing: false,
            reports: Reports::default(),
            ignored: BTreeMap::new(),
            stance: None,
            probe: Probe::default(),
            health: HealthMonitor::new(settings.limits),
            former: FormerMembers::default(),
            backoff: Backoff::default(),
            early_yields: 0,
            repairs: Repairs::default(),
            verification: Verification::default(),
            logged_wait: None,
            planted_last: None,
            outputs: VecDeque::new(),
        }
    }

    /// As [`Member::new`], with dynamic reconfiguration enabled.
    pub fn dynamic(me: ServerId, mut settings: Settings, view: View) -> Self {
        settings.election.takes_configs = true;
        let config = view.committed().text().clone();
        let mut member = Member::new(me, settings, view.quorums(), config);
        member.view = Some(view);
        member.configure_election(0);
        member
    }

    /// Feeds one input. Afterwards drain [`Member::poll_output`].
    pub fn handle(&mut self, now_ms: i64, input: Input, history: &dyn History) {
        self.note_cut_off(now_ms);
        match input {
            Input::Drained(recovered) => self.drained(now_ms, recovered, history),
            Input::Notification { from, notification } => {
                self.notified(now_ms, from, notification, history);
            }
            Input::Confirmed { from, notification } => {
                self.confirmed(now_ms, from, &notification, history);
            }
            Input::Digests(digests) => {
                let is_new_mismatch = digests.differs && !self.knows_of_mismatch();
                self.verification.digests = digests;
                if is_new_mismatch {
                    self.review(now_ms, history);
                }
            }
            Input::FailedCheck => {
                self.verification.has_failed_check = true;
                self.review(now_ms, history);
            }
            Input::LinkUp(server) => {
                self.elect(now_ms, election::Input::LinkUp(server), history);
            }
            Input::LinkDown(server) => {
                self.reports.expire(server);
                self.ignored.remove(&server);
                self.elect(now_ms, election::Input::LinkDown(server), history);
            }
            Input::Oracle { until_ms } => {
                self.elect(now_ms, election::Input::Oracle { until_ms }, history);
                if let Role::Leading(leader) = &mut self.role {
                    leader.handle(now_ms, leader::Input::Oracle { until_ms }, history);
                }
            }
            Input::Paused { paused_ms } => self.health.paused(now_ms, paused_ms),
            Input::Durable(durable) => self.durable(now_ms, durable, history),
            Input::Leader(input) => self.lead(now_ms, input, history),
            Input::Learner(input) => self.learn(now_ms, input, history),
            Input::Transfer { target, is_leaving } => {
                self.transfer(now_ms, target, is_leaving, history)
            }
            Input::AccessControl { is_enabled } => self.needs_access_control = is_enabled,
            Input::LeaveLeaderWithoutAccessControl => self.leave_leader(now_ms),
            Input::ClientsClosed => self.complete_removal(now_ms),
            Input::Timeout => self.timeout(now_ms, history),
        }
        self.enforce_access_control(now_ms);
        self.collect(now_ms, history);
        self.yield_without_voters(now_ms);
        self.probe_if_due(now_ms, history);
        self.announce_recovery_if_due(now_ms, history);
    }

    /// The next output.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// When [`Input::Timeout`] is due.
    pub fn poll_timeout(&self) -> Option<i64> {
        let of_role = match &self.role {
            Role::Draining => return None,
            Role::Looking => self.election.poll_timeout(),
            Role::Leading(leader) => leader.poll_timeout(),
            Role::Learning { learner, observers, .. } => {
                let ping_ms = observers.as_ref().and_then(|observers| observers.poll_timeout());
                [learner.poll_timeout(), ping_ms, self.removal_due_ms].into_iter().flatten().min()
            }
        };
        let health_ms = self.health.due_ms().filter(|_| !matches!(self.role, Role::Looking));
        [
            of_role,
            health_ms,
            self.next_probe_ms(),
            self.verification.deadline_ms(),
            self.former.due_ms(),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    /// The server's state.
    pub fn state(&self) -> ServerState {
        self.election.state()
    }

    /// The leader that this server is, while it is one.
    pub fn leader(&self) -> Option<&Leader> {
        match &self.role {
            Role::Leading(leader) => Some(leader),
            _ => None,
        }
    }

    /// The learner that this server is, while it is one, and whom it follows.
    pub fn learner(&self) -> Option<(&Learner, ServerId)> {
        match &self.role {
            Role::Learning { leader, learner, .. } => Some((learner, *leader)),
            _ => None,
        }
    }

    /// The last role that has ended.
    pub fn ended_role(&self) -> EndedRole {
        self.ended_role
    }

    /// The epoch of this server's history (`currentEpoch`).
    pub fn current_epoch(&self) -> crate::Epoch {
        self.recovered.position.current
    }

    /// The ZAB phase.
    pub fn zab_state(&self) -> ZabState {
        match &self.role {
            Role::Leading(leader) => leader.zab_state(),
            Role::Learning { learner, .. } => learner.zab_state(),
            _ => ZabState::Election,
        }
    }

    /// The configuration in force, as text.
    pub fn config(&self) -> &ConfigText {
        &self.config
    }

    /// The configuration view, if dynamic reconfiguration is enabled.
    pub fn view(&self) -> Option<&View> {
        self.view.as_ref()
    }

    /// The election, which outlives all roles.
    pub fn election(&self) -> &Election {
        &self.election
    }

    fn drained(&mut self, now_ms: i64, recovered: Recovered, history: &dyn History) {
        if !matches!(self.role, Role::Draining) || self.is_leaving {
            return;
        }
        self.recovered = recovered;
        planted!(PositionFromMemory => if let Some(last) = self.planted_last.take() {
            self.recovered.position.last = last;
        });
        self.role = Role::Looking;
        self.role_began_ms = now_ms;
        self.stance = None;
        self.review_health(now_ms, history);
        self.review(now_ms, history);
    }

    pub(super) fn elect(&mut self, now_ms: i64, input: election::Input, history: &dyn History) {
        self.election.handle(now_ms, input);
        self.collect(now_ms, history);
        self.update_leader_liveness(now_ms);
    }

    fn update_leader_liveness(&mut self, now_ms: i64) {
        if let Role::Learning { learner, .. } = &mut self.role {
            learner.handle(now_ms, learner::Input::LeaderIsDown(self.election.is_leader_gone()));
        }
    }

    fn durable(&mut self, now_ms: i64, durable: Durable, history: &dyn History) {
        self.recovered.note(durable);
        if let Durable::CopyConfirmed = durable {
            self.send_status_to_voters(false, history);
        }
        match &mut self.role {
            Role::Leading(leader) => {
                leader.handle(now_ms, leader::Input::Durable(durable), history);
            }
            Role::Learning { .. } => self.learn(now_ms, learner::Input::Durable(durable), history),
            Role::Draining | Role::Looking => {}
        }
    }

    fn lead(&mut self, now_ms: i64, input: leader::Input, history: &dyn History) {
        match &mut self.role {
            Role::Leading(leader) => leader.handle(now_ms, input, history),
            Role::Learning { observers: Some(observers), .. } => observers.handle(input, history),
            _ => {}
        }
    }

    fn timeout(&mut self, now_ms: i64, history: &dyn History) {
        if matches!(self.role, Role::Looking) || self.is_comparing() {
            self.review(now_ms, history);
        }
        if self.removal_due_ms.is_some_and(|due_ms| due_ms <= now_ms) {
            self.complete_removal(now_ms);
        }
        match &mut self.role {
            Role::Draining => {}
            Role::Looking => self.election.handle(now_ms, election::Input::Timeout),
            Role::Leading(leader) => leader.handle(now_ms, leader::Input::Timeout, history),
            Role::Learning { learner, observers, .. } => {
                learner.handle(now_ms, learner::Input::Timeout);
                if let Some(observers) = observers {
                    observers.timeout(now_ms);
                }
            }
        }
        self.check_health(now_ms, history);
    }

    /// Handles the outputs of the election and of the role, until neither has any.
    pub(super) fn collect(&mut self, now_ms: i64, history: &dyn History) {
        loop {
            if let Some(output) = self.election.poll_output() {
                self.on_election_output(now_ms, output, history);
            } else if let Some(output) = self.role_output() {
                self.on_role_output(now_ms, output, history);
            } else {
                break;
            }
        }
    }

    fn role_output(&mut self) -> Option<Output> {
        match &mut self.role {
            Role::Draining | Role::Looking => None,
            Role::Leading(leader) => leader.poll_output().map(Output::Leader),
            // Observers are informed of a new leader before this server leaves the old one.
            Role::Learning { learner, observers, .. } => observers
                .as_mut()
                .and_then(|observers| observers.poll_output())
                .map(Output::Leader)
                .or_else(|| learner.poll_output().map(Output::Learner)),
        }
    }

    fn on_election_output(&mut self, now_ms: i64, output: election::Output, history: &dyn History) {
        match output {
            election::Output::Send { to, notification } => {
                self.notify(to, notification, false, history);
            }
            election::Output::Reconnect => self.outputs.push_back(Output::Reconnect),
            // This server has abstained, so the others have a leader without it.
            election::Output::Decided { .. } if self.verification.has_failed_check => {
                self.begin_repair(now_ms, Cause::FailedCheck, history);
            }
            election::Output::Decided { state, vote } => {
                self.begin(now_ms, state, vote, history);
                self.note_new_role(vote.leader, history);
                self.review(now_ms, history);
            }
            election::Output::VoterLooking { voter, peer_epoch } => {
                self.lead(now_ms, leader::Input::VoterLooking { voter, peer_epoch }, history);
            }
            election::Output::NewerConfig { from, notification } => {
                self.newer_config(now_ms, from, notification);
            }
        }
    }

    fn begin(&mut self, now_ms: i64, state: ServerState, vote: Vote, history: &dyn History) {
        self.role_began_ms = now_ms;
        match state {
            ServerState::Leading => self.begin_leading(now_ms),
            _ => self.begin_learning(now_ms, state, vote, history),
        }
    }

    fn begin_leading(&mut self, now_ms: i64) {
        let limits = self.settings.limits;
        assert!(self.recovered.integrity.has_usable_history(), "a leader has a history");
        let mut own = self.recovered.position;
        if !self.is_trusted() {
            own.accepted = own.accepted.max(self.reports.promise_floor(None));
        }
        if self.recovered.is_restored() {
            own.accepted = own.accepted.max(self.settings.fresh_epoch);
        }
        let mut leader = match self.view.clone() {
            Some(view) => Leader::dynamic(now_ms, self.me, limits, view, own),
            None => {
                let quorums = self.quorums.clone();
                let config = self.config.clone();
                Leader::new(now_ms, self.me, limits, quorums, config, own)
            }
        };
        leader.set_ensemble(self.recovered.ensemble, self.new_ensemble_id());
        leader.set_given_way(self.given_way(now_ms));
        leader.set_oracle(now_ms, self.election.oracle().clone(), self.election.decides_alone());
        self.outputs.push_back(Output::Lead);
        self.role = Role::Leading(Box::new(leader));
    }

    fn begin_learning(
        &mut self,
        now_ms: i64,
        state: ServerState,
        vote: Vote,
        history: &dyn History,
    ) {
        let limits = self.settings.limits;
        let leader = vote.leader;
        let Recovered { mut position, integrity, .. } = self.recovered;
        let mut ensemble = self.own_ensemble();
        // A directory that has never had a node belongs to no ensemble, and has nothing to lose.
        if !self.own_report(now_ms, history).has_data() {
            ensemble = ensemble.map(|id| EnsembleId { is_confirmed: false, ..id });
            position.committed = Zxid::ZERO;
        }
        let is_below_floor = !self.is_trusted()
            && matches!(self.stance, Some(Stance::Second(_, best)) if vote.history_end < best);
        let kind = if state == ServerState::Observing || is_below_floor {
            Kind::Observer
        } else {
            Kind::Follower
        };
        assert!(
            kind == Kind::Observer || self.stance != Some(Stance::Abstain),
            "a server that abstains counts for no leader"
        );
        self.is_repairing = kind == Kind::Observer && !self.is_trusted();
        let version = self.config.version().unwrap_or(0);
        let own = integrity.has_usable_history().then_some(position);
        let mut learner =
            Learner::new(now_ms, self.me, kind, limits, version, position.accepted, own)
                .extended(ensemble);
        // Only the promises of a voter have counted.
        let is_voter = self.quorums.is_voter(self.me)
            || (kind == Kind::Follower && self.consulted_quorums().is_voter(self.me));
        if !integrity.may_vote() && is_voter {
            let ensemble = self.reports.last(leader).and_then(Report::ensemble);
            learner = learner.repairing(kind, self.reports.promise_floor(ensemble));
        }
        if self.view.is_some() {
            learner = learner.dynamic();
        }
        let feeds = self.settings.is_observer_master && learner.kind() == Kind::Follower;
        let observers =
            feeds.then(|| Box::new(ObserverMaster::new(self.me, limits, self.config.clone())));
        let backoff_ms =
            self.backoff.next_ms(now_ms, leader, limits.init_ms(), limits.epoch_wait_max_ms);
        self.outputs.push_back(Output::Follow { leader, backoff_ms });
        self.role = Role::Learning { leader, learner: Box::new(learner), observers };
        self.update_leader_liveness(now_ms);
    }

    fn on_role_output(&mut self, now_ms: i64, output: Output, history: &dyn History) {
        match output {
            Output::Leader(leader::Output::Disk(
                command @ DiskCommand::PersistCurrentEpoch(epoch),
            ))
            | Output::Learner(learner::Output::Disk(
                command @ DiskCommand::PersistCurrentEpoch(epoch),
            )) => {
                self.give_up_id_beyond_restore(epoch);
                self.persist_ensemble_id(false);
                self.outputs.push_back(Output::Disk(command));
            }
            Output::Leader(leader::Output::Disk(command)) => {
                self.outputs.push_back(Output::Disk(command));
            }
            Output::Learner(learner::Output::Disk(mut command)) => {
                // The next leader judges this server's id by its promise.
                if let DiskCommand::PersistAcceptedEpoch(epoch) = command {
                    self.give_up_id_beyond_restore(epoch);
                }
                if let DiskCommand::Append(txn) = &command
                    && let Some(observers) = self.observers()
                {
                    observers.propose(txn.clone());
                }
                if let DiskCommand::InstallSnapshot { origin, .. } = &mut command {
                    // These files may hold the last right tree.
                    origin.is_disputed = self.has_unsettled_difference();
                    self.recovered.copy_of = origin.leader;
                    self.verification = Verification::default();
                }
                self.outputs.push_back(Output::Disk(command));
            }
            Output::Leader(leader::Output::Proposed(next))
            | Output::Learner(learner::Output::Proposed(next)) => self.see(now_ms, next),
            Output::Leader(leader::Output::Activate(next)) => {
                self.activate(now_ms, next);
            }
            Output::Learner(learner::Output::Activate { configuration, designated_leader }) => {
                self.follow_config(now_ms, configuration, designated_leader);
            }
            Output::Leader(leader::Output::Ended(leader::Ended::HandedOver(successor))) => {
                self.successor = successor;
                self.outputs.push_back(output);
                self.end_role(now_ms);
            }
            Output::Leader(leader::Output::Ended(leader::Ended::Transferred(successor)))
            | Output::Learner(learner::Output::Ended(learner::Ended::Transferred(successor))) => {
                self.successor = Some(successor);
                self.outputs.push_back(output);
                if self.leader().is_some() && self.is_starved() {
                    self.give_way(now_ms, Sickness::Starved);
                }
                self.end_role(now_ms);
            }
            Output::Leader(leader::Output::TransferFailed(why))
            | Output::Learner(learner::Output::TransferFailed(why)) => {
                self.transfer_failure = Some(why);
            }
            Output::Leader(leader::Output::Established { epoch })
            | Output::Learner(learner::Output::Established { epoch }) => {
                self.forget_advertised_config(now_ms);
                self.persist_ensemble_id(true);
                self.reports.expire_votes();
                self.logged_wait = None;
                self.backoff = Backoff::default();
                self.health.note_established();
                self.early_yields = 0;
                self.election.handle(now_ms, election::Input::Established { epoch });
                self.outputs.push_back(output);
            }
            Output::Leader(leader::Output::Ended(
                why @ (leader::Ended::NotEnoughFollowers | leader::Ended::DisloyalVoter(_)),
            )) => {
                self.stop_leading(now_ms, why);
                self.give_way(now_ms, Sickness::NotJoined);
            }
            Output::Leader(leader::Output::Ended(
                why @ (leader::Ended::SlowDisk { .. } | leader::Ended::EpochUnwritten),
            )) => {
                self.stop_leading(now_ms, why);
                self.give_way(now_ms, Sickness::Disk);
            }
            Output::Learner(learner::Output::Ended(learner::Ended::LeaderLacks(zxid))) => {
                self.begin_repair(now_ms, Cause::LeaderLacks(zxid), history);
            }
            Output::Leader(leader::Output::Ended(_))
            | Output::Learner(learner::Output::Ended(_)) => {
                self.outputs.push_back(output);
                self.end_role(now_ms);
            }
            Output::Learner(learner::Output::Serve) if self.is_repaired() => {
                self.stop_following(now_ms, learner::Ended::Repaired);
            }
            Output::Learner(learner::Output::Serve) => {
                self.outputs.push_back(output);
                self.open_observer_master(now_ms);
            }
            output => self.outputs.push_back(output),
        }
    }

    /// Whether this server has observed only to get the leader's history, and is to follow.
    fn is_repaired(&self) -> bool {
        self.is_repairing && !self.is_configured_observer()
    }

    /// Whether the committed configuration lists this server as an observer.
    pub fn is_configured_observer(&self) -> bool {
        match &self.view {
            Some(view) => view.committed().is_observer(self.me),
            None => !self.quorums.is_voter(self.me),
        }
    }

    pub(super) fn stop_leading(&mut self, now_ms: i64, why: leader::Ended) {
        self.outputs.push_back(Output::Leader(leader::Output::Ended(why)));
        self.end_role(now_ms);
    }

    pub(super) fn stop_following(&mut self, now_ms: i64, why: learner::Ended) {
        self.outputs.push_back(Output::Learner(learner::Output::Ended(why)));
        self.end_role(now_ms);
    }

    /// The next election begins once no disk write is in flight.
    pub(super) fn drain(&mut self, now_ms: i64) {
        self.role = Role::Draining;
        self.removal_due_ms = None;
        self.election.handle(now_ms, election::Input::Stop);
        self.outputs.push_back(Output::Drain);
    }

    pub(super) fn end_role(&mut self, now_ms: i64) {
        let cut_off_since_ms = self.out_of_contact_since_ms();
        let was_cut_off = self.was_cut_off(now_ms);
        let leader_lag_ms = self.leader().map_or(0, |leader| leader.overdue_disk_lag_ms(now_ms));
        let role = std::mem::replace(&mut self.role, Role::Draining);
        if matches!(role, Role::Draining | Role::Looking) {
            return;
        }
        self.ended_role = match &role {
            Role::Learning { learner, .. } => EndedRole {
                epoch: learner.epoch(),
                contact_ms: learner.contact_ms(),
                was_cut_off,
                disk_lag_ms: learner.disk_lag_ms(now_ms),
                logs_session_moves: learner.upstream().logs_session_moves,
            },
            _ => EndedRole {
                epoch: self.current_epoch(),
                contact_ms: cut_off_since_ms.unwrap_or(now_ms),
                was_cut_off,
                disk_lag_ms: leader_lag_ms,
                logs_session_moves: self.settings.limits.keeps_clients,
            },
        };
        if self.ended_role.disk_lag_ms > self.settings.limits.patience_ms() {
            self.give_way(now_ms, Sickness::Disk);
        }
        self.drain(now_ms);
        planted!(PositionFromMemory => if let Role::Learning { learner, .. } = &role {
            self.planted_last = Some(learner.received());
        });
    }
}
