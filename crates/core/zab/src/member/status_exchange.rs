//! Sends a member's status with its notifications, receives that of the others, and asks for it.

use proto::{ServerId, Zxid};

use super::Output;
use super::machine::{Member, Role};
use super::recovery::drop_second_hand_list;
use super::voter_status::Report;
use crate::election::{self, HistoryEnd};
use crate::history::History;
use crate::integrity::EnsembleId;
use crate::wire::{Notification, Status};
use crate::{ServerState, learner};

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
        let report = Report::of(&notification);
        let ensemble = self.own_ensemble();
        let is_foreign = |report: &Report| EnsembleId::conflict(report.ensemble(), ensemble);
        let is_ignored = self.is_barred(now_ms, from, &notification)
            || (self.repairs.is_paused(now_ms) && report.state != ServerState::Looking)
            || self.is_vote_against_data(from, &report)
            || report.vote.is_some_and(|(_, end)| self.predates_recovery(end))
            || is_foreign(&report)
            || self.peers.last(notification.leader).is_some_and(is_foreign);
        // A server of another ensemble may never catch up with the round here, and each would answer
        // the other without end. Probes tell it this server's status.
        if is_foreign(&report)
            && let Some(own) = self.election.notification()
        {
            notification.round = notification.round.max(own.round);
        }
        let wants_reply = report.status.as_ref().is_some_and(|status| status.wants_reply);
        let is_isolated = report.status.as_ref().is_some_and(|status| status.is_isolated);
        let client_port = report.status.as_ref().map_or(0, |status| status.client_port);
        if client_port != 0 && (0..=255).contains(&from.0) {
            self.client_ports.insert(from, client_port);
        }
        if report.ensemble().is_some() {
            self.without_id.remove(&from);
        } else if (0..=255).contains(&from.0) || self.quorums.is_voter(from) {
            self.without_id.insert(from);
        }
        if from != self.me && self.consulted_quorums().is_voter(from) {
            let has_offered = self.peers.last(from).is_some_and(|last| self.is_offered_data(last));
            if self.is_offered_data(&report) && !has_offered {
                // The sender's former disk may have acknowledged a write since those reports.
                self.peers.expire_unused();
                self.probe.restart(now_ms);
            }
            self.peers.record(now_ms, from, report);
            if !is_ignored {
                self.record_health(now_ms, from, &notification, history);
            }
            self.yield_to_other_leader(now_ms);
            self.review(now_ms, history);
        }
        if wants_reply {
            self.send_status(from, false, history);
        }
        // Those that still follow a rejected leader are about to leave it.
        if notification.state != ServerState::Looking
            && self.is_rejected(now_ms, notification.leader)
        {
            return;
        }
        if is_ignored {
            if notification.state != ServerState::Looking {
                return;
            }
            // The sender gets a reply, so that it learns the state here, but its vote counts as an
            // abstention.
            notification =
                Notification { zxid: Zxid(-1), proposed: None, config: None, ..notification };
        }
        self.elect(now_ms, election::Input::Notification { from, notification }, history);
        if is_isolated && matches!(self.role, Role::Learning { leader, .. } if leader == from) {
            self.stop_following(now_ms, learner::Ended::LeaderIsolated);
        }
    }

    /// When the voters have to be asked for their status.
    pub(super) fn next_probe_ms(&self) -> Option<i64> {
        let own = self.own_ensemble();
        let is_foreign = |voter| {
            self.peers
                .last(voter)
                .is_some_and(|report| EnsembleId::conflict(report.ensemble(), own))
        };
        // Only the status of the others shows whether the ensemble has to give way to that data.
        let has_offer = || self.peers.all().any(|report| self.is_offered_data(report));
        let depends_on_others = match self.role {
            Role::Draining => false,
            Role::Looking => {
                !self.is_trusted()
                    || has_offer()
                    || self.quorums.voters().into_iter().any(is_foreign)
            }
            Role::Leading(_) | Role::Learning { .. } => self.is_comparing() || has_offer(),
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
            let is_useful = matches!(self.role, Role::Looking) || !self.peers.has_no_status(voter);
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

    pub(super) fn status(&self, wants_reply: bool, history: &dyn History) -> Status {
        Status {
            integrity: self.recovered.integrity,
            digest_differs: self.verification.digests.differs,
            has_failed_check: self.verification.has_failed_check,
            is_isolated: self.election.isolated().contains(&self.me),
            wants_reply,
            accepted: self.recovered.position.accepted,
            history_end: self.history_end(history),
            ensemble: self.recovered.ensemble,
            supports_forwarding: true,
            digests: self.verification.digests.recent.clone(),
            client_port: self.settings.client_port,
            has_access_control: true,
            is_unused: !self.has_data(self.history_end(history)),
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
