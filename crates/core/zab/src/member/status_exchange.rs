//! Sends a member's status with its notifications, receives that of the others, and asks for it.

use proto::{ServerId, Zxid};

use super::machine::{Member, Role};
use super::recovery::drop_second_hand_list;
use super::rules::{self, Stance};
use super::voters::Report;
use super::{Ignored, Notice, Output};
use crate::ServerState;
use crate::election::{self, HistoryEnd};
use crate::history::History;
use crate::wire::{Notification, Status};

const PROBE_INTERVAL_MIN_MS: i64 = 50;
const PROBE_INTERVAL_MAX_MS: i64 = 1000;

/// When the voters are asked for their status next, with backoff.
#[derive(Debug, Clone, Default)]
pub(super) struct Probe {
    due_ms: i64,
    interval_ms: i64,
}

impl Probe {
    pub(super) fn restart(&mut self, now_ms: i64) {
        *self = Probe { due_ms: now_ms, interval_ms: PROBE_INTERVAL_MIN_MS };
    }
}

impl Member {
    pub(super) fn notified(
        &mut self,
        now_ms: i64,
        from: ServerId,
        mut notification: Notification,
        history: &dyn History,
    ) {
        if self.meet_recovery(now_ms, from, &notification, history) {
            return;
        }
        drop_second_hand_list(&mut notification);
        let report = Report::of(now_ms, &notification);
        let wants_reply = report.status.as_ref().is_some_and(|status| status.wants_reply);
        self.note_server(from, &report);
        let is_voter = from != self.me && self.consulted_quorums().is_voter(from);
        if is_voter {
            self.health.note_pauses_elsewhere(&report);
            self.reports.record(from, report.clone());
            self.yield_to_other_leader(now_ms);
            self.review_health(now_ms, history);
            self.review(now_ms, history);
        }
        if wants_reply {
            self.send_status(from, false, history);
        }
        let ignored = self.ignores(from, &report, history);
        if is_voter {
            self.log_ignored(from, ignored);
        }
        if ignored.is_some() {
            if notification.state != ServerState::Looking {
                return;
            }
            // The sender gets a reply, so that it learns the state here, but its vote counts as an
            // abstention. It may never catch up with the round here, which would draw replies
            // without end.
            let round = self.election.round().max(notification.round);
            notification = Notification {
                zxid: Zxid(-1),
                round,
                proposed: None,
                config: None,
                ..notification
            };
        }
        self.elect(now_ms, election::Input::Notification { from, notification }, history);
    }

    /// Why this server takes no part with the sender of `report`, or with the server that it votes for.
    fn ignores(&self, from: ServerId, report: &Report, history: &dyn History) -> Option<Ignored> {
        let now_ms = report.at_ms;
        let own = self.own_report(now_ms, history);
        let has_role = report.state != ServerState::Looking;
        let candidate = report.vote.and_then(|(candidate, _)| self.reports.last(candidate));
        if self.is_barred(from, report) {
            Some(Ignored::NoAccessControl)
        } else if [report].into_iter().chain(candidate).any(|it| rules::is_foreign(it, &own)) {
            Some(Ignored::OtherEnsemble)
        } else if report.vote.is_some_and(|(_, end)| rules::predates_recovery(&own, end)) {
            Some(Ignored::BeforeRecovery)
        } else if has_role && self.repairs.is_paused(now_ms) {
            Some(Ignored::RepairPaused)
        } else if has_role && report.vote.is_some_and(|(leader, _)| self.is_deserted(&own, leader))
        {
            Some(Ignored::DesertedLeader)
        } else {
            None
        }
    }

    fn log_ignored(&mut self, from: ServerId, why: Option<Ignored>) {
        match why {
            Some(why) if self.ignored.insert(from, why) != Some(why) => {
                self.outputs.push_back(Output::Notice(Notice::Ignores(from, why)));
            }
            Some(_) => {}
            None => _ = self.ignored.remove(&from),
        }
    }

    /// Keeps what matters of observers, too. Ids above 255 are those of callers that are no members.
    fn note_server(&mut self, from: ServerId, report: &Report) {
        if !(0..=255).contains(&from.0) && !self.quorums.is_voter(from) {
            return;
        }
        if let Some(status) = report.status.as_ref().filter(|status| status.client_port != 0) {
            self.client_ports.insert(from, status.client_port);
        }
        if report.ensemble().is_some() {
            self.without_id.remove(&from);
        } else {
            self.without_id.insert(from);
        }
    }

    /// When the voters have to be asked for their status.
    pub(super) fn next_probe_ms(&self) -> Option<i64> {
        let depends_on_others = match self.role {
            Role::Draining => false,
            Role::Looking => true,
            Role::Leading(_) | Role::Learning { .. } => self.is_comparing(),
        };
        depends_on_others.then_some(self.probe.due_ms)
    }

    pub(super) fn probe_if_due(&mut self, now_ms: i64, history: &dyn History) {
        if self.next_probe_ms().is_none_or(|due_ms| now_ms < due_ms) {
            return;
        }
        let interval_ms = self.probe.interval_ms.max(PROBE_INTERVAL_MIN_MS);
        let next_interval_ms = (2 * interval_ms).min(PROBE_INTERVAL_MAX_MS);
        self.probe = Probe { due_ms: now_ms + interval_ms, interval_ms: next_interval_ms };
        self.send_status_to_voters(true, history);
    }

    pub(super) fn send_status_to_voters(&mut self, wants_reply: bool, history: &dyn History) {
        for voter in self.consulted_quorums().voters() {
            // Java logs every notification, and answers only a server that looks for a leader.
            let is_useful = !self.reports.has_no_status(voter)
                || (matches!(self.role, Role::Looking) && self.stance != Some(Stance::Stand));
            if voter != self.me && is_useful {
                self.send_status(voter, wants_reply, history);
            }
        }
    }

    pub(super) fn send_status(&mut self, to: ServerId, wants_reply: bool, history: &dyn History) {
        if let Some(notification) = self.election.notification() {
            self.notify(to, notification, wants_reply, history);
        }
    }

    pub(super) fn notify(
        &mut self,
        to: ServerId,
        mut notification: Notification,
        wants_reply: bool,
        history: &dyn History,
    ) {
        notification.status = Some(Box::new(self.status(wants_reply, history)));
        self.outputs.push_back(Output::Notify { to, notification });
    }

    /// This server as the other voters see it.
    pub(super) fn own_report(&self, now_ms: i64, history: &dyn History) -> Report {
        let status = Some(self.status(false, history));
        let vote = self.election.notification().and_then(|own| Report::of(now_ms, &own).vote);
        Report { at_ms: now_ms, state: self.state(), vote, status }
    }

    fn status(&self, wants_reply: bool, history: &dyn History) -> Status {
        let history_end = self.history_end(history);
        Status {
            integrity: self.recovered.integrity,
            digest_differs: self.verification.digests.differs,
            has_failed_check: self.verification.has_failed_check,
            wants_reply,
            accepted: self.recovered.position.accepted,
            history_end,
            ensemble: self.recovered.ensemble,
            digests: self.verification.digests.recent.clone(),
            client_port: self.settings.client_port,
            is_unused: history_end.zxid == Zxid::ZERO
                || self.verification.digests.unused_upto == Some(history_end.zxid),
            copy_of: self.recovered.copy_of,
            health: self.own_health(),
        }
    }

    /// Where this server's history ends now, including writes in flight.
    pub(super) fn history_end(&self, history: &dyn History) -> HistoryEnd {
        let known = self.recovered.position.history_end();
        match self.role {
            Role::Looking | Role::Draining => known,
            _ => HistoryEnd { zxid: history.floor(Zxid(i64::MAX)).unwrap_or(known.zxid), ..known },
        }
    }
}
