//! One rule for all damage: a member that cannot trust its history abstains, and takes the
//! history of a leader that a quorum of intact servers has elected.
//!
//! If the intact ones are too few, the others may vote only when every voter is present, and only
//! for the best history among them (`participation`). `repair_rules` says when a repair begins.

use proto::ServerId;

use super::comparison::Comparison;
use super::digests::Verification;
use super::machine::{Member, Role};
use super::newcomer::superseded_by;
use super::participation::waiting;
use super::voter_status::Report;
use super::{Notice, Output};
use crate::disk::DiskCommand;
use crate::election::HistoryEnd;
use crate::history::History;
use crate::integrity::{Cause, Integrity, RepairReason};
use crate::{leader, learner};

/// What a member concludes from the servers that are present.
struct Assessment {
    cause: Option<Cause>,
    comparison: Comparison,
    /// Whether the other voters have, or can elect, a leader.
    is_dispensable: bool,
    /// Set if the intact voters are too few and all voters are present, or for a newcomer beside Java.
    best: Option<(ServerId, HistoryEnd)>,
    waiting: Option<Notice>,
    needs_id: bool,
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
        let assessment = self.assess(now_ms, history);
        let Assessment { mut cause, best, .. } = assessment;
        if cause.is_none() && self.recovered.integrity == Integrity::Intact {
            cause = self.verify(now_ms, &assessment.comparison);
            self.update_doubts();
        }
        // Giving up the tree sooner would stop the ensemble, and nobody could repair it.
        if self.verification.has_failed_check && (assessment.is_dispensable || best.is_some()) {
            cause = cause.or(Some(Cause::FailedCheck));
        }
        if let Some(cause) = cause {
            return self.begin_repair(now_ms, cause, history);
        }
        if assessment.needs_id {
            return self.stop_leading(now_ms, leader::Ended::NeedsEnsembleId);
        }
        if matches!(self.role, Role::Looking) {
            self.participate(now_ms, best);
            self.log_wait_reason(now_ms, assessment.waiting);
        }
    }

    fn assess(&self, now_ms: i64, history: &dyn History) -> Assessment {
        let status = self.status(false, history);
        let own = Report { state: self.state(), vote: None, status: Some(status) };
        let quorums = self.consulted_quorums();
        let present = self.peers.present(now_ms, &quorums, self.me, &own);
        let has_intact_quorum = present.has_intact_quorum();
        let has_oracle = self.election.oracle().is_configured();
        let best = present.chosen_history().or_else(|| present.best_history(has_oracle));
        // A superseded server is about to give up its history. Elected first, it would erase the data.
        let best = best.filter(|(candidate, end)| {
            !self.predates_recovery(*end)
                && superseded_by(&present, *candidate).is_none()
                && !present.get(*candidate).is_some_and(|report| self.keeps_data_from(report))
        });
        let candidacy = self
            .stands_against_java(&present)
            .then(|| (self.me, self.recovered.position.history_end()));
        let waiting = match self.leader_that_stays(&present) {
            Some(leader) => Some(Notice::KeepsData { leader }),
            None if !has_intact_quorum && best.is_none() => waiting(&present),
            None => None,
        };
        // Java does not answer a request for its status, so it counts while it is connected.
        let is_intact = |voter| {
            present.get(voter).is_some_and(Report::is_intact)
                || (self.peers.has_no_status(voter) && !self.election.is_down(voter))
        };
        Assessment {
            cause: self.find_cause(&present, self.history_end(history)),
            comparison: Comparison::of(&self.verification.digests, self.own_ensemble(), &present),
            is_dispensable: quorums.is_quorum(|voter| voter != self.me && is_intact(voter)),
            best: best.filter(|_| !has_intact_quorum).or(candidacy),
            waiting,
            needs_id: self.needs_id_to_give_way(&present),
        }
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
}
