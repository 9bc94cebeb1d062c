//! Applies the [rules](super::rules) to a member: how it votes, and when it gives up its history.

use super::comparison::Comparison;
use super::digests::Verification;
use super::machine::{Member, Role};
use super::rules::{self, Search, Stance};
use super::voters::Report;
use super::{Notice, Output};
use crate::disk::DiskCommand;
use crate::history::History;
use crate::integrity::{Cause, Integrity, RepairReason};
use crate::{election, leader, learner};

/// A longer election is explained in the log: first after this delay, then at the interval below.
const LOG_WAIT_AFTER_MS: i64 = 1000;
const LOG_WAIT_INTERVAL_MS: i64 = 60_000;

/// The last log line that explained why no leader is elected.
#[derive(Debug, Clone)]
pub(super) struct LoggedWait {
    notice: Notice,
    at_ms: i64,
}

impl Member {
    /// Whether this server's history can be relied on, as far as it knows.
    pub fn integrity(&self) -> Integrity {
        self.recovered.integrity
    }

    /// Whether this server may vote with its tree, or show it to clients without a leader.
    pub fn is_trusted(&self) -> bool {
        self.recovered.integrity.may_vote() && !self.verification.has_failed_check
    }

    /// Acts on the present status of this server and of the other voters.
    pub(super) fn review(&mut self, now_ms: i64, history: &dyn History) {
        if matches!(self.role, Role::Draining) {
            return;
        }
        let own = self.own_report(now_ms, history);
        let quorums = self.consulted_quorums();
        let voters = self.reports.voters(&quorums, self.me, &own);
        let comparison = Comparison::of(&self.verification.digests, &voters);
        if self.recovered.integrity == Integrity::Intact
            && let Some(cause) = self.verify(now_ms, &comparison)
        {
            return self.begin_repair(now_ms, cause, history);
        }
        self.review_part(now_ms, history);
    }

    /// Decides how this server takes part, once its tree has been compared.
    fn review_part(&mut self, now_ms: i64, history: &dyn History) {
        self.note_followers();
        let own = self.own_report(now_ms, history);
        let quorums = self.consulted_quorums();
        let voters = self.reports.voters(&quorums, self.me, &own);
        let has_oracle = self.election.oracle().is_configured();
        let has_waited = self.has_stood_back(now_ms);
        let was_opposed = self.recovered.was_opposed;
        let search = Search { began_ms: self.role_began_ms, has_waited, has_oracle, was_opposed };
        let stance = rules::stance(&voters, search);
        // Java does not answer a request for its status, so it counts while it is connected.
        let is_dispensable = quorums.is_quorum(|voter| {
            let is_java = self.reports.has_no_status(voter) && !self.election.is_down(voter);
            voter != self.me && (is_java || voters.get(voter).is_some_and(Report::is_intact))
        });
        // Giving up the tree sooner would stop the ensemble, and nobody could repair it.
        if self.verification.has_failed_check && (is_dispensable || stance != Stance::Abstain) {
            return self.begin_repair(now_ms, Cause::FailedCheck, history);
        }
        // Once it has chosen a leader, that leader's history is no sign of a past.
        if !matches!(self.role, Role::Looking) {
            return;
        }
        if let Some(cause) = rules::distrust(&voters) {
            return self.begin_repair(now_ms, cause, history);
        }
        let wait_reason = rules::wait_reason(&voters, search);
        if rules::is_opposed(&voters) && !was_opposed {
            self.recovered.was_opposed = true;
            self.outputs.push_back(Output::Disk(DiskCommand::MarkOpposed));
        }
        self.take_stance(now_ms, stance);
        self.log_wait_reason(now_ms, wait_reason);
    }

    /// How long the others may take to answer, and to elect a leader without this server.
    pub(super) fn stand_back_ms(&self) -> i64 {
        (self.settings.limits.heartbeat_timeout_ms / 2)
            .max(2 * self.settings.election.finalize_wait_ms)
    }

    /// Gives up role and vote, durably. The files stay until a leader's history replaces them.
    pub(super) fn begin_repair(&mut self, now_ms: i64, cause: Cause, history: &dyn History) {
        let reason = RepairReason { cause, had: self.history_end(history) };
        self.outputs.push_back(Output::Disk(DiskCommand::BeginRepair(reason)));
        self.verification = Verification::default();
        if let Cause::Diverged(_) | Cause::FailedCheck = cause {
            self.repairs.begin(now_ms);
        }
        match self.role {
            Role::Leading(_) => self.stop_leading(now_ms, leader::Ended::NeedsRepair),
            Role::Learning { .. } => self.stop_following(now_ms, learner::Ended::NeedsRepair),
            Role::Looking | Role::Draining => self.drain(now_ms),
        }
    }

    /// Begins the search, or goes on with it in another way.
    fn take_stance(&mut self, now_ms: i64, stance: Stance) {
        if self.stance.replace(stance) == Some(stance) {
            return;
        }
        // A newer configuration may make a voter of this server while it looks.
        let may_vote = self.quorums.committed().is_voter(self.me) || self.view.is_some();
        let own_end = may_vote.then(|| self.recovered.position.history_end());
        let successor = self.successor.take().filter(|leader| *leader != self.me || may_vote);
        let input = match (stance, successor) {
            (_, Some(leader)) if self.is_trusted() => {
                election::Input::Appointed { leader, history_end: own_end.unwrap_or_default() }
            }
            (Stance::Stand, _) => election::Input::Start { history_end: own_end },
            (Stance::StandBack, _) => election::Input::StandBack,
            (Stance::Abstain, _) => election::Input::Start { history_end: None },
            (Stance::Second(candidate, history_end), _) => {
                if !self.is_trusted() {
                    let notice = Notice::Supports { candidate, zxid: history_end.zxid };
                    self.outputs.push_back(Output::Notice(notice));
                }
                election::Input::Support { candidate, history_end }
            }
        };
        // The votes of a candidate draw answers by themselves.
        let delay_ms = if stance == Stance::Stand { self.stand_back_ms() } else { 0 };
        self.probe.restart(now_ms + delay_ms);
        self.election.handle(now_ms, input);
    }

    fn log_wait_reason(&mut self, now_ms: i64, reason: Option<Notice>) {
        let Some(notice) = reason else { return };
        let is_recent = |logged: &LoggedWait| {
            logged.notice == notice && now_ms - logged.at_ms < LOG_WAIT_INTERVAL_MS
        };
        if now_ms - self.role_began_ms >= LOG_WAIT_AFTER_MS
            && !self.logged_wait.as_ref().is_some_and(is_recent)
        {
            self.logged_wait = Some(LoggedWait { notice: notice.clone(), at_ms: now_ms });
            self.outputs.push_back(Output::Notice(notice));
        }
    }
}
