//! A role ends early only where a successor is possible (`docs/reference/ensembles.md#sick-servers`).
//!
//! A follower that waits for its leader in vain tells the other voters. Once a quorum waits, each of
//! them leaves, and the leader gives way: it still votes, but stands last for a while. A starved
//! leader hands over, if a quorum without it is well.

use std::collections::BTreeSet;

use proto::ServerId;

use super::machine::{Member, Role};
use super::pauses::Pauses;
use super::rules;
use super::voters::Report;
use super::{Notice, Output, Sickness};
use crate::heartbeat::HeartbeatTimer;
use crate::history::History;
use crate::wire::Health;
use crate::{Limits, ServerState, election, leader, learner};

/// How long a server that has given way stands last.
pub const HOLD_DOWN_MS: i64 = 30_000;

/// While this many servers stand last, no leader is left for being slow, because all may be that slow.
const SLOW_LEADERS_MAX: usize = 2;

/// What a member knows of its own health.
#[derive(Debug, Clone)]
pub(super) struct HealthMonitor {
    limits: Limits,
    /// `None` if heartbeats are off.
    timer: Option<HeartbeatTimer>,
    pauses: Pauses,
    /// Until when this server's pauses are taken for an overload of all. The reports of such an
    /// overload end one by one, and the last server to recover is no outlier.
    shared_pauses_until_ms: i64,
    /// The leader for which this server waits in vain, or did until its last role ended.
    waits_for: Option<ServerId>,
    /// The leader that this server has tried to join since it was last served, or its own id if it last
    /// tried to lead.
    unproven_under: Option<ServerId>,
    /// The last established leader of this server, which may be the server itself.
    last_leader: Option<ServerId>,
    /// Whether this server has left a leader for a successor since then.
    has_deserted: bool,
    /// Since when this server asks the other voters whether its role should end.
    asking_since_ms: Option<i64>,
    /// Until when the links of this server are taken to be coming back.
    cut_off_until_ms: i64,
    /// The last time at which this server was cut off in its present role.
    last_cut_off_ms: Option<i64>,
    given_way_until_ms: Option<i64>,
    /// When a voter last said that it follows this server, which had given way.
    followed_ms: i64,
    /// What the other voters were last told.
    announced: Health,
    next_transfer_ms: i64,
}

impl HealthMonitor {
    pub(super) fn new(limits: Limits) -> Self {
        HealthMonitor {
            limits,
            timer: HeartbeatTimer::start(0, limits.heartbeat_timeout_ms),
            pauses: Pauses::new(limits.heartbeat_timeout_ms),
            shared_pauses_until_ms: i64::MIN,
            waits_for: None,
            unproven_under: None,
            last_leader: None,
            has_deserted: false,
            asking_since_ms: None,
            cut_off_until_ms: i64::MIN,
            last_cut_off_ms: None,
            given_way_until_ms: None,
            followed_ms: i64::MIN,
            announced: Health::default(),
            next_transfer_ms: i64::MIN,
        }
    }

    pub(super) fn due_ms(&self) -> Option<i64> {
        self.timer.map(|timer| timer.due_ms())
    }

    pub(super) fn paused(&mut self, now_ms: i64, paused_ms: i64) {
        self.pauses.record(now_ms, paused_ms);
    }

    /// The present role has an established leader.
    pub(super) fn note_established(&mut self) {
        self.last_leader = self.unproven_under.take();
        self.has_deserted = false;
    }

    pub(super) fn note_pauses_elsewhere(&mut self, report: &Report) {
        if report.health().has_pauses {
            self.shared_pauses_until_ms = report.at_ms.saturating_add(self.limits.patience_ms());
        }
    }
}

impl Member {
    /// Whether this server has lately given way.
    pub fn has_given_way(&self) -> bool {
        self.health.given_way_until_ms.is_some()
    }

    /// See [`Health::is_unproven`].
    pub fn is_unproven(&self) -> bool {
        self.health.unproven_under.is_some() || self.health.last_leader.is_none()
    }

    /// Whether this server's process stands still for over a third of the time.
    pub fn is_starved(&self) -> bool {
        self.health.pauses.is_starved()
    }

    /// How long the oldest proposal of this role has waited for this server's disk, ms.
    pub fn disk_lag_ms(&self, now_ms: i64) -> i64 {
        match &self.role {
            Role::Leading(leader) => leader.disk_lag_ms(now_ms),
            Role::Learning { learner, .. } => learner.disk_lag_ms(now_ms),
            Role::Draining | Role::Looking => 0,
        }
    }

    /// The last contact with a quorum, if this server has a role and has lost that contact.
    pub fn out_of_contact_since_ms(&self) -> Option<i64> {
        match &self.role {
            Role::Leading(leader) => leader.out_of_contact_since_ms(),
            Role::Learning { learner, .. } => learner.out_of_contact_since_ms(),
            Role::Draining | Role::Looking => None,
        }
    }

    /// Records the time if this server is cut off now. A learner is cut off if its leader says so, or
    /// if neither the leader nor a quorum answers it.
    pub(super) fn note_cut_off(&mut self, now_ms: i64) {
        let is_cut_off = match &self.role {
            Role::Leading(leader) => leader.out_of_contact_since_ms().is_some(),
            Role::Learning { learner, .. } => {
                learner.is_unheard() || now_ms < self.health.cut_off_until_ms
            }
            Role::Draining | Role::Looking => false,
        };
        if is_cut_off {
            self.health.last_cut_off_ms = Some(now_ms);
        }
    }

    /// Whether this server was cut off lately. When links come back, their old packets look like
    /// contact for a moment.
    pub(super) fn was_cut_off(&self, now_ms: i64) -> bool {
        let timeout_ms = self.settings.limits.heartbeat_timeout_ms;
        self.health.last_cut_off_ms.is_some_and(|at_ms| now_ms - at_ms <= timeout_ms)
    }

    /// Whether the leader under which this server last served was left for a successor, where Java would
    /// have stayed with it. This server has found that itself, or that leader says so.
    pub fn has_left_early(&self) -> bool {
        let has_given_way = match self.health.last_leader {
            Some(leader) if leader == self.me => self.has_given_way(),
            Some(leader) => self.reports.last(leader).is_some_and(|report| {
                report.health().has_given_way && report.state != ServerState::Leading
            }),
            None => false,
        };
        self.health.has_deserted || has_given_way
    }

    /// What this server tells the other voters.
    pub(super) fn own_health(&self) -> Option<Health> {
        self.health.timer.is_some().then(|| Health {
            // Only a server that can vote for a successor complains.
            waits_for: self.health.waits_for.filter(|_| self.is_trusted()),
            has_given_way: self.has_given_way(),
            has_pauses: self.health.pauses.are_noticeable(),
            serves: self.serves(),
            is_unproven: self.is_unproven(),
        })
    }

    fn serves(&self) -> bool {
        self.leader().is_some_and(|leader| leader.established().is_some())
            || self.learner().is_some_and(|(learner, _)| learner.serves())
    }

    pub(super) fn is_deserted(&self, own: &Report, leader: ServerId) -> bool {
        let voters = self.reports.voters(&self.quorums, self.me, own);
        let was_cut_off = own.at_ms < self.health.cut_off_until_ms;
        // A server that serves risks no election that may fail.
        let needs_proof = self.serves();
        rules::is_deserted(&voters, leader, self.answer_ms(), was_cut_off, needs_proof)
    }

    /// How long a report about health counts. A question is repeated five times in that time.
    fn answer_ms(&self) -> i64 {
        self.settings.limits.heartbeat_timeout_ms / 2
    }

    /// A server that no quorum answers is cut off itself. TCP doubles its pauses, so one of its links
    /// may stay silent for as long again after another has come back.
    fn note_silence(&mut self, now_ms: i64, history: &dyn History) {
        let asked_ms = now_ms - *self.health.asking_since_ms.get_or_insert(now_ms);
        let own = self.own_report(now_ms, history);
        let voters = self.reports.voters(&self.quorums, self.me, &own);
        let is_answered = voters.is_quorum(|report| now_ms - report.at_ms <= self.answer_ms());
        if asked_ms >= self.answer_ms() && !is_answered {
            let silent_ms = asked_ms + self.settings.limits.heartbeat_timeout_ms;
            self.health.cut_off_until_ms = now_ms + silent_ms;
        }
    }

    pub(super) fn note_followers(&mut self) {
        // Once this server stands, those that follow it have elected it.
        if self.stance == Some(rules::Stance::Stand) {
            return;
        }
        let follows = |report: &&Report| {
            report.state == ServerState::Following
                && report.vote.is_some_and(|(leader, _)| leader == self.me)
        };
        let latest =
            self.reports.all().map(|(_, report)| report).filter(follows).map(|it| it.at_ms).max();
        if let Some(at_ms) = latest.filter(|_| self.has_given_way()) {
            self.health.followed_ms = self.health.followed_ms.max(at_ms);
        }
    }

    /// Whether the others have had time to elect a leader without this server. Voters that still try to
    /// follow it cannot, but they are awaited for one heartbeat timeout at most.
    pub(super) fn has_stood_back(&self, now_ms: i64) -> bool {
        let latest_ms =
            self.role_began_ms.saturating_add(self.settings.limits.heartbeat_timeout_ms);
        let since_ms = self.health.followed_ms.clamp(self.role_began_ms, latest_ms);
        // A leader that nobody could join also lets the others that have given way stand first. With
        // equal waits it would win every election by its rank.
        let turns = if self.health.unproven_under == Some(self.me) { 2 } else { 1 };
        now_ms - since_ms >= turns * self.stand_back_ms()
    }

    /// The other voters that have lately given way.
    pub(super) fn given_way(&self, now_ms: i64) -> BTreeSet<ServerId> {
        let has_given_way = |report: &Report| {
            report.health().has_given_way && now_ms - report.at_ms <= HOLD_DOWN_MS
        };
        self.reports.all().filter(|(_, it)| has_given_way(it)).map(|(voter, _)| voter).collect()
    }

    /// The timer, which runs during a role.
    pub(super) fn check_health(&mut self, now_ms: i64, history: &dyn History) {
        let ended = self.health.timer.as_mut().and_then(|timer| timer.expire(now_ms));
        let Some(interval_ms) = ended else { return };
        if let Role::Learning { learner, observers, .. } = &mut self.role {
            if self.settings.limits.detects_stalls() && !self.backoff.is_pausing(now_ms) {
                learner.count_wait(interval_ms);
            }
            if let Some(observers) = observers {
                observers.heartbeat(learner.is_in_contact());
            }
        }
        self.review_health(now_ms, history);
        let depends_on_others = match &self.role {
            // Its voters may have elected another leader, and say so only when they are asked.
            Role::Leading(leader) => {
                let is_late = now_ms - self.role_began_ms >= self.settings.limits.patience_ms();
                leader.out_of_contact_since_ms().is_some()
                    || (is_late && !leader.was_established())
                    || self.is_starved()
            }
            Role::Learning { .. } => self.health.waits_for.is_some(),
            Role::Draining | Role::Looking => false,
        };
        if depends_on_others {
            self.note_silence(now_ms, history);
            self.send_status_to_voters(true, history);
        } else {
            self.health.asking_since_ms = None;
            // A leader may still get complaints that were sent while the links were down.
            if self.learner().is_some() {
                self.health.cut_off_until_ms = i64::MIN;
            }
        }
    }

    /// Acts on all that is known now.
    pub(super) fn review_health(&mut self, now_ms: i64, history: &dyn History) {
        if self.health.timer.is_none() {
            return;
        }
        self.health.pauses.expire(now_ms);
        self.health.given_way_until_ms.take_if(|until_ms| *until_ms <= now_ms);
        // What the role has decided before must not be lost if it ends here.
        self.collect(now_ms, history);
        let given_way = self.given_way(now_ms);
        if let Some((learner, leader)) = self.learner() {
            let is_stalled = learner.has_waited_in_vain()
                && given_way.len() + usize::from(self.has_given_way()) < SLOW_LEADERS_MAX;
            let waits = learner.out_of_contact_since_ms().is_some() || is_stalled;
            self.health.waits_for = waits.then_some(leader);
        }
        self.announce_change(history);
        self.end_deserted_role(now_ms, history);
        if !self.has_given_way() && given_way.is_empty() {
            self.hand_over_if_starved(now_ms, history);
        }
        if let Role::Leading(leader) = &mut self.role {
            leader.set_given_way(given_way);
        }
    }

    fn end_deserted_role(&mut self, now_ms: i64, history: &dyn History) {
        let own = self.own_report(now_ms, history);
        if self.is_deserted(&own, self.me) {
            self.give_way(now_ms, Sickness::Deserted);
            if self.leader().is_some() {
                self.stop_leading(now_ms, leader::Ended::Deserted);
            }
        }
        let Some((learner, leader)) = self.learner() else { return };
        let is_cut_off = learner.out_of_contact_since_ms().is_some();
        // Of two voters, the oracle names the successor.
        let has_oracle = self.election.oracle().is_configured()
            && self.quorums.committed().is_one_of_two(leader);
        if self.is_deserted(&own, leader) || (is_cut_off && has_oracle) {
            // The next election does not wait for its vote.
            self.election.handle(now_ms, election::Input::LinkDown(leader));
            let why = if is_cut_off {
                learner::Ended::HeartbeatTimeout
            } else {
                learner::Ended::LeaderStalled
            };
            self.health.has_deserted = true;
            self.stop_following(now_ms, why);
        }
    }

    /// A role under `leader` has begun, which withdraws any complaint.
    pub(super) fn note_new_role(&mut self, leader: ServerId, history: &dyn History) {
        self.health.unproven_under = Some(leader);
        self.health.asking_since_ms = None;
        self.health.cut_off_until_ms = i64::MIN;
        self.health.last_cut_off_ms = None;
        self.health.waits_for = None;
        self.announce_change(history);
    }

    /// The other voters keep the last notification, and a new connection repeats it. In a search the
    /// votes bring it up to date.
    fn announce_change(&mut self, history: &dyn History) {
        // The other fields count only when they are new, and are asked for then.
        let current = Health {
            has_pauses: false,
            serves: false,
            is_unproven: false,
            ..self.own_health().unwrap_or_default()
        };
        let has_changed = std::mem::replace(&mut self.health.announced, current) != current;
        if has_changed && self.state() != ServerState::Looking {
            self.send_status_to_voters(false, history);
        }
    }

    fn hand_over_if_starved(&mut self, now_ms: i64, history: &dyn History) {
        let patience_ms = self.settings.limits.patience_ms();
        let serves = |voter| {
            let report = self.reports.last(voter);
            report.is_some_and(|it| it.health().serves && now_ms - it.at_ms <= patience_ms)
        };
        let is_due = self.settings.limits.detects_stalls()
            && self.is_starved()
            && now_ms > self.health.shared_pauses_until_ms
            && now_ms >= self.health.next_transfer_ms
            && self.quorums.is_quorum(serves);
        if is_due && let Role::Leading(leader) = &mut self.role {
            // Clients wait during an attempt, so one that fails is not repeated at once.
            self.health.next_transfer_ms = now_ms.saturating_add(patience_ms);
            let transfer = leader::Input::Transfer { target: None, is_leaving: false };
            leader.handle(now_ms, transfer, history);
        }
    }

    /// Makes this server stand last, or keeps it so.
    pub(super) fn give_way(&mut self, now_ms: i64, why: Sickness) {
        if self.settings.limits.detects_stalls()
            && self.health.given_way_until_ms.replace(now_ms + HOLD_DOWN_MS).is_none()
        {
            self.outputs.push_back(Output::Notice(Notice::GaveWay(why)));
        }
    }
}
