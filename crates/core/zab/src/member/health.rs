//! A server that has work and makes no progress gives way, and is the last choice in elections for a
//! while (`docs/reference/ensembles.md#sick-servers`).
//!
//! A follower that is kept waiting accuses its leader, and tells the other voters. A leader that a
//! quorum accuses is left. A starved server gives way by itself, if a quorum without it is well.
//!
//! Invariant: a role is given up here only when a quorum of the other voters has answered, so a
//! successor can be elected.

use std::collections::{BTreeMap, BTreeSet};

use proto::ServerId;

use super::machine::{Member, Role};
use super::pauses::Pauses;
use super::{Notice, Output, Sickness};
use crate::heartbeat::HeartbeatTimer;
use crate::history::History;
use crate::wire::{Health, Notification};
use crate::{Limits, ServerState, election, leader, learner};

/// How long a server that has given way is the last choice. No starved leader hands over meanwhile.
pub const HOLD_DOWN_MS: i64 = 30_000;
/// The patience is doubled at most this many times.
const DOUBLINGS_MAX: u32 = 8;

/// What a member knows of its own health and that of the other voters.
#[derive(Debug, Clone)]
pub(super) struct HealthMonitor {
    timeout_ms: i64,
    base_patience_ms: i64,
    /// `None` if stall detection is off.
    timer: Option<HeartbeatTimer>,
    pauses: Pauses,
    /// Until when this server's pauses are taken for an overload of all. The reports of such an
    /// overload end one by one, and the last server to recover is no outlier.
    shared_pauses_until_ms: i64,
    reports: BTreeMap<ServerId, HealthReport>,
    /// The leader that this server accuses between two roles.
    lost_leader: Option<ServerId>,
    deaf_leader: Option<DeafLeader>,
    /// What the other voters were last told.
    announced: Health,
    /// How many leaders in a row this server has left for a stall. All may be that slow, so each
    /// gets twice the time of the one before.
    doublings: u32,
    doubled_ms: i64,
    last_choice_until_ms: Option<i64>,
    next_transfer_ms: i64,
    is_shedding: bool,
}

/// A leader that has not heard this server, or has not answered its attempt to join. That is reported for
/// a while, because large packets can block the link of one follower after the other, and each connects
/// again meanwhile.
#[derive(Debug, Clone, Copy)]
struct DeafLeader {
    server: ServerId,
    until_ms: i64,
    /// Whether a quorum has rejected it. If it is elected again all the same, it gets a new chance.
    was_rejected: bool,
}

#[derive(Debug, Clone, Copy)]
struct HealthReport {
    health: Health,
    at_ms: i64,
}

impl HealthMonitor {
    pub(super) fn new(limits: &Limits) -> Self {
        let timeout_ms = limits.heartbeat_timeout_ms;
        HealthMonitor {
            timeout_ms,
            base_patience_ms: limits.patience_ms(),
            timer: HeartbeatTimer::start(0, timeout_ms).filter(|_| limits.detects_stalls()),
            pauses: Pauses::new(timeout_ms),
            shared_pauses_until_ms: i64::MIN,
            reports: BTreeMap::new(),
            lost_leader: None,
            deaf_leader: None,
            announced: Health::default(),
            doublings: 0,
            doubled_ms: 0,
            last_choice_until_ms: None,
            next_transfer_ms: i64::MIN,
            is_shedding: false,
        }
    }

    pub(super) fn due_ms(&self) -> Option<i64> {
        self.timer.map(|timer| timer.due_ms())
    }

    fn is_enabled(&self) -> bool {
        self.timer.is_some()
    }

    fn patience_ms(&self) -> i64 {
        self.base_patience_ms.saturating_mul(1 << self.doublings)
    }

    /// The reports that are at most `age_ms` old.
    fn recent(&self, now_ms: i64, age_ms: i64) -> impl Iterator<Item = (ServerId, Health)> {
        let reports = self.reports.iter().filter(move |(_, it)| now_ms - it.at_ms <= age_ms);
        reports.map(|(server, report)| (*server, report.health))
    }
}

impl Member {
    /// Whether this server has lately given way.
    pub fn is_last_choice(&self) -> bool {
        self.health.last_choice_until_ms.is_some()
    }

    /// Whether this server's process stands still so often that it would give way.
    pub fn is_starved(&self) -> bool {
        self.health.pauses.is_starved()
    }

    /// What this server tells the other voters.
    pub(super) fn own_health(&self) -> Option<Health> {
        // Only a server that can vote for a successor complains.
        let may_complain = self.is_trusted() && self.quorums.is_voter(self.me);
        self.health.is_enabled().then(|| Health {
            accused: self.accused().filter(|_| may_complain),
            unheard_by: self.health.deaf_leader.map(|deaf| deaf.server).filter(|_| may_complain),
            is_last_choice: self.is_last_choice(),
            has_pauses: self.health.pauses.are_noticeable(),
            serves: self.serves(),
        })
    }

    fn serves(&self) -> bool {
        self.leader().is_some_and(|leader| leader.established().is_some())
            || self.learner().is_some_and(|(learner, _)| learner.serves())
    }

    fn accused(&self) -> Option<ServerId> {
        match self.learner() {
            Some((learner, leader)) => {
                (learner.waited_ms() >= self.health.patience_ms()).then_some(leader)
            }
            None => self.health.lost_leader,
        }
    }

    /// Whether a quorum waits for `server` now: it accuses that server, or has not been heard by it
    /// and does not serve again yet.
    pub(super) fn is_rejected(&self, now_ms: i64, server: ServerId) -> bool {
        self.quorum_reports(now_ms, |health| health.accused == Some(server))
            || self.quorum_reports(now_ms, |health| {
                health.unheard_by == Some(server) && !health.serves
            })
    }

    fn quorum_reports(&self, now_ms: i64, complaint: impl Fn(&Health) -> bool) -> bool {
        let Some(own) = self.own_health() else { return false };
        // Complaints are repeated five times in that time.
        let current =
            || self.health.recent(now_ms, self.health.timeout_ms / 2).chain([(self.me, own)]);
        self.quorums.is_quorum(|voter| {
            current().any(|(server, health)| server == voter && complaint(&health))
        })
    }

    /// If a quorum has lately not been heard by the leader, its links may drop large packets, or may
    /// have healed. A test blocks all bad links at the same time, and so ends the leader's role.
    fn test_link_to_deaf_leader(&mut self, now_ms: i64) {
        let Some(DeafLeader { server, .. }) = self.health.deaf_leader else { return };
        if self.quorum_reports(now_ms, |health| health.unheard_by == Some(server))
            && let Role::Learning { learner, .. } = &mut self.role
        {
            learner.test_link();
        }
    }

    pub(super) fn paused(&mut self, now_ms: i64, paused_ms: i64) {
        self.health.pauses.record(now_ms, paused_ms);
    }

    /// Takes the health from a voter's notification.
    pub(super) fn record_health(
        &mut self,
        now_ms: i64,
        from: ServerId,
        notification: &Notification,
        history: &dyn History,
    ) {
        if !self.health.is_enabled() {
            return;
        }
        match notification.status.as_ref().and_then(|status| status.health) {
            Some(mut health) => {
                // It has found nobody better, and votes for the accused again.
                let is_looking = notification.state == ServerState::Looking;
                for named in [&mut health.accused, &mut health.unheard_by] {
                    named.take_if(|server| is_looking && *server == notification.leader);
                }
                if notification.state == ServerState::Following {
                    self.second_accusation(now_ms, health.accused);
                }
                if health.has_pauses {
                    self.health.shared_pauses_until_ms =
                        now_ms.saturating_add(self.health.base_patience_ms);
                }
                self.health.reports.insert(from, HealthReport { health, at_ms: now_ms });
            }
            None => _ = self.health.reports.remove(&from),
        }
        self.review_health(now_ms, history);
    }

    /// A voter that finds no leader to follow waits in vain too, so it agrees with a follower's
    /// accusation.
    fn second_accusation(&mut self, now_ms: i64, accused: Option<ServerId>) {
        if matches!(self.role, Role::Looking)
            && now_ms - self.role_began_ms >= self.health.timeout_ms
            && accused.is_some_and(|accused| accused != self.me)
        {
            self.health.lost_leader = accused;
        }
    }

    /// The timer, which runs during a role.
    pub(super) fn check_health(&mut self, now_ms: i64, history: &dyn History) {
        let ended = self.health.timer.as_mut().and_then(|timer| timer.expire(now_ms));
        let Some(interval_ms) = ended else { return };
        if let Role::Learning { learner, .. } = &mut self.role {
            learner.count_wait(interval_ms);
        }
        if self.serves() && now_ms - self.health.doubled_ms > HOLD_DOWN_MS {
            self.health.doublings = 0;
        }
        let is_starved_voter = self.is_starved() && self.quorums.is_voter(self.me);
        let complains =
            self.own_health().is_some_and(|own| own.accused.or(own.unheard_by).is_some());
        // Its voters may have elected another leader, and say so only when they are asked.
        let awaits_followers = self.leader().is_some()
            && !self.serves()
            && now_ms - self.role_began_ms >= self.health.base_patience_ms;
        if complains || is_starved_voter || awaits_followers {
            self.send_status_to_voters(true, history);
        }
        self.review_health(now_ms, history);
    }

    /// Acts on all that is known now.
    pub(super) fn review_health(&mut self, now_ms: i64, history: &dyn History) {
        if !self.health.is_enabled() {
            return;
        }
        self.health.pauses.expire(now_ms);
        self.health.last_choice_until_ms.take_if(|until_ms| *until_ms <= now_ms);
        self.health.deaf_leader.take_if(|deaf| deaf.until_ms <= now_ms);
        // What the role has decided before must not be lost if it ends here.
        self.collect(now_ms, history);
        self.leave_rejected_leader(now_ms);
        self.test_link_to_deaf_leader(now_ms);
        self.give_way_if_starved(now_ms, history);
        self.announce_change(history);
        let last_choices = self.last_choices(now_ms);
        if let Role::Leading(leader) = &mut self.role {
            leader.set_last_choices(last_choices.clone());
        }
        self.election.handle(now_ms, election::Input::LastChoices(last_choices));
    }

    fn leave_rejected_leader(&mut self, now_ms: i64) {
        if let Some(deaf) = self.health.deaf_leader.filter(|it| self.is_rejected(now_ms, it.server))
        {
            self.health.deaf_leader = Some(DeafLeader { was_rejected: true, ..deaf });
        }
        if self.is_rejected(now_ms, self.me) {
            self.give_way(now_ms, Sickness::Rejected);
            if self.leader().is_some() {
                self.stop_leading(now_ms, leader::Ended::Rejected);
            }
        }
        if self.learner().is_some_and(|(_, leader)| self.is_rejected(now_ms, leader)) {
            self.health.doublings = (self.health.doublings + 1).min(DOUBLINGS_MAX);
            self.health.doubled_ms = now_ms;
            self.accuse_and_leave(now_ms, learner::Ended::LeaderStalled);
        }
    }

    pub(super) fn accuse_and_leave(&mut self, now_ms: i64, why: learner::Ended) {
        self.health.lost_leader = self.learner().map(|(_, leader)| leader);
        self.stop_following(now_ms, why);
    }

    pub(super) fn leave_deaf_leader(&mut self, now_ms: i64, why: learner::Ended) {
        let until_ms = now_ms + HOLD_DOWN_MS;
        self.health.deaf_leader =
            self.learner().map(|(_, server)| DeafLeader { server, until_ms, was_rejected: false });
        self.accuse_and_leave(now_ms, why);
    }

    /// A role has begun with `leader`.
    pub(super) fn withdraw_accusations(&mut self, leader: ServerId, history: &dyn History) {
        self.health.lost_leader = None;
        self.health.deaf_leader.take_if(|deaf| deaf.server != leader || deaf.was_rejected);
        self.announce_change(history);
    }

    /// The other voters keep the last notification, and a new connection repeats it. In a search the
    /// votes bring it up to date.
    fn announce_change(&mut self, history: &dyn History) {
        // The other two fields count only when they are new, and are asked for then.
        let current =
            Health { has_pauses: false, serves: false, ..self.own_health().unwrap_or_default() };
        let has_changed = std::mem::replace(&mut self.health.announced, current) != current;
        if has_changed && self.state() != ServerState::Looking {
            self.send_status_to_voters(false, history);
        }
    }

    fn give_way_if_starved(&mut self, now_ms: i64, history: &dyn History) {
        let is_outlier = self.is_starved_alone(now_ms);
        let is_shedding = is_outlier && self.learner().is_some();
        if is_shedding {
            self.give_way(now_ms, Sickness::Starved);
        }
        if std::mem::replace(&mut self.health.is_shedding, is_shedding) != is_shedding {
            self.outputs.push_back(Output::Notice(Notice::Shedding(is_shedding)));
        }
        let patience_ms = self.health.base_patience_ms;
        let is_held_down = self.is_last_choice()
            || self.health.recent(now_ms, patience_ms).any(|(_, health)| health.is_last_choice);
        if let Role::Leading(leader) = &mut self.role
            && is_outlier
            && !is_held_down
            && now_ms >= self.health.next_transfer_ms
        {
            // Clients wait during an attempt, so one that fails is not repeated at once.
            self.health.next_transfer_ms = now_ms.saturating_add(patience_ms);
            let transfer = leader::Input::Transfer { target: None, is_leaving: false };
            leader.handle(now_ms, transfer, history);
        }
    }

    fn is_starved_alone(&self, now_ms: i64) -> bool {
        let others = || self.health.recent(now_ms, self.health.base_patience_ms);
        let serves = |voter| others().any(|(server, health)| server == voter && health.serves);
        self.is_starved()
            && self.serves()
            && self.quorums.is_voter(self.me)
            && now_ms > self.health.shared_pauses_until_ms
            && self.quorums.is_quorum(serves)
    }

    /// A leader transfer is complete.
    pub(super) fn handed_over(&mut self, now_ms: i64) {
        if self.is_starved() {
            self.give_way(now_ms, Sickness::Starved);
        }
    }

    /// A role has ended while its oldest write had waited for the disk for `lag_ms`.
    pub(super) fn note_disk_lag(&mut self, now_ms: i64, lag_ms: i64) {
        if lag_ms > self.health.base_patience_ms {
            self.give_way(now_ms, Sickness::Disk);
        }
    }

    /// Makes this server the last choice, or keeps it so.
    pub(super) fn give_way(&mut self, now_ms: i64, why: Sickness) {
        if self.health.is_enabled()
            && self.health.last_choice_until_ms.replace(now_ms + HOLD_DOWN_MS).is_none()
        {
            self.outputs.push_back(Output::Notice(Notice::GaveWay(why)));
        }
    }

    /// The servers that have given way or are accused. One accusation is enough here, so that all
    /// voters rank the candidates alike. If the rest are no quorum, those that have merely given way
    /// keep their rank, since they may have recovered; so does a server that every quorum needs.
    pub(super) fn last_choices(&self, now_ms: i64) -> BTreeSet<ServerId> {
        let own = self.own_health().map(|health| (self.me, health));
        let reports = || self.health.recent(now_ms, HOLD_DOWN_MS).chain(own);
        let accused = || reports().filter_map(|(_, health)| health.accused);
        let gave_way = reports().filter(|(_, health)| health.is_last_choice);
        let all: BTreeSet<_> = gave_way.map(|(server, _)| server).chain(accused()).collect();
        if self.has_quorum_without(|voter| all.contains(&voter)) {
            return all;
        }
        accused().filter(|server| self.has_quorum_without(|voter| voter == *server)).collect()
    }

    /// Whether the other voters are a quorum. Those that report no health, as Java, do not count: they
    /// know no last choice, and would rank the candidates differently. A voter that is down does count,
    /// because a last choice can still vote in its place.
    fn has_quorum_without(&self, is_left_out: impl Fn(ServerId) -> bool) -> bool {
        let reports_no_health = |voter| {
            let report = self.peers.last(voter);
            report.is_some_and(|it| it.status.as_ref().and_then(|status| status.health).is_none())
        };
        self.quorums.is_quorum(|voter| !is_left_out(voter) && !reports_no_health(voter))
    }
}
