//! The last reported status of each voter, and the conclusions drawn from all of them.

use std::collections::BTreeMap;

use proto::{ServerId, Zxid};

use crate::election::HistoryEnd;
use crate::integrity::{EnsembleId, Integrity};
use crate::wire::{Notification, Status};
use crate::{Epoch, Recovery, ServerState};
use membership::quorum::Quorums;

/// A status expires after this time. A server that depends on it polls more often.
const STATUS_MAX_AGE_MS: i64 = 3000;

/// The last notification of a voter.
#[derive(Debug, Clone)]
pub(super) struct Report {
    pub(super) state: ServerState,
    /// Whom the voter votes for or follows, and that server's history; `None` if it abstains.
    pub(super) vote: Option<(ServerId, HistoryEnd)>,
    /// The voter's status; `None` from Java, and from releases that do not send it.
    pub(super) status: Option<Status>,
}

impl Report {
    pub(super) fn of(notification: &Notification) -> Self {
        let Notification { state, leader, zxid, peer_epoch, .. } = *notification;
        let vote = (zxid >= Zxid::ZERO).then_some((leader, HistoryEnd { peer_epoch, zxid }));
        Report { state, vote, status: notification.status.as_deref().cloned() }
    }

    /// Without a status, a server's integrity is inferred from its vote.
    pub(super) fn integrity(&self) -> Integrity {
        match (&self.status, self.vote) {
            (Some(status), _) if status.has_failed_check => {
                Integrity::Damaged { had: Some(status.history_end) }
            }
            (Some(status), _) => status.integrity,
            (None, Some(_)) => Integrity::Intact,
            (None, None) => Integrity::Uninitialized,
        }
    }

    pub(super) fn is_intact(&self) -> bool {
        self.integrity() == Integrity::Intact
    }

    /// Whether the voter has ever had a node, or may have.
    pub(super) fn has_data(&self) -> bool {
        self.status
            .as_ref()
            .is_none_or(|status| status.history_end.zxid > Zxid::ZERO && !status.is_unused)
    }

    /// Whether the voter has never had a node, and no operator has chosen its history.
    pub(super) fn should_give_way(&self) -> bool {
        !self.has_data() && Recovery::of(self.ensemble()).is_none()
    }

    /// The ensemble id of a damaged server is ignored.
    pub(super) fn ensemble(&self) -> Option<EnsembleId> {
        let status = self.status.as_ref().filter(|status| status.integrity.has_usable_history());
        status?.ensemble
    }

    pub(super) fn copy_of(&self) -> Option<ServerId> {
        self.status.as_ref()?.copy_of
    }

    /// The highest epoch that the voter is known to have promised.
    fn accepted(&self) -> Epoch {
        match (&self.status, self.vote) {
            (Some(status), _) => status.accepted,
            (None, Some((_, history_end))) => Epoch(history_end.peer_epoch.try_into().unwrap_or(0)),
            (None, None) => Epoch::ZERO,
        }
    }

    /// The usable history that the report stands for, and who has it.
    fn history(&self, server: ServerId) -> Option<(ServerId, HistoryEnd)> {
        match &self.status {
            Some(status) => {
                self.integrity().has_usable_history().then_some((server, status.history_end))
            }
            None => self.vote,
        }
    }

    /// Whether the voter is intact, and has the confirmed id of an ensemble.
    pub(super) fn is_member(&self) -> bool {
        self.is_intact() && EnsembleId::confirmed(self.ensemble()).is_some()
    }

    /// Whether the voter sends the shorter status of 0.2.0 or an earlier release.
    pub(super) fn is_of_earlier_release(&self) -> bool {
        self.status.as_ref().is_some_and(|status| !status.supports_forwarding)
    }

    /// Whether the voter has no data, and yet has a later history than `other`, which has some.
    pub(super) fn outranks_data_of(&self, other: &Report) -> bool {
        !self.has_data() && other.has_data() && self.history_end() > other.history_end()
    }

    /// Where the voter's own history ends; `None` without a status.
    pub(super) fn history_end(&self) -> Option<HistoryEnd> {
        self.status.as_ref().map(|status| status.history_end)
    }

    /// Whether the voter is intact, and may have data of the ensemble with this id.
    pub(super) fn has_data_of(&self, ensemble: Option<EnsembleId>) -> bool {
        self.is_intact() && self.has_data() && !self.brings_data_to(ensemble)
    }

    /// Whether the voter has data that did not come from the ensemble with this id.
    pub(super) fn brings_data_to(&self, ensemble: Option<EnsembleId>) -> bool {
        let Some(status) = &self.status else { return false };
        let is_outsider = match status.integrity {
            Integrity::Intact => EnsembleId::conflict(status.ensemble, ensemble),
            Integrity::New | Integrity::Joining => self.state == ServerState::Looking,
            Integrity::Uninitialized | Integrity::Damaged { .. } => false,
        };
        is_outsider && self.has_data()
    }

    /// Whether the report shows a new server, whose history ends at `own`, that an ensemble has
    /// run.
    pub(super) fn shows_history_to(&self, own: HistoryEnd) -> bool {
        let is_empty = own == HistoryEnd::default();
        match (&self.status, self.vote) {
            // Copies of one backup are new to each other.
            (Some(status), _) => match status.integrity {
                Integrity::Intact => status.accepted > Epoch::ZERO,
                Integrity::New => is_empty && status.accepted > Epoch::ZERO,
                Integrity::Joining => is_empty,
                Integrity::Uninitialized => false,
                Integrity::Damaged { .. } => true,
            },
            (None, Some((_, theirs))) => theirs > own && theirs.peer_epoch > 0,
            (None, None) => false,
        }
    }
}

/// The reports of the other voters.
#[derive(Debug, Clone, Default)]
pub(super) struct VoterReports {
    reports: BTreeMap<ServerId, Received>,
}

#[derive(Debug, Clone)]
struct Received {
    report: Report,
    /// Until when the report shows that its sender is present.
    until_ms: i64,
}

impl Received {
    fn expire(&mut self) {
        self.until_ms = i64::MIN;
    }
}

impl VoterReports {
    pub(super) fn record(&mut self, now_ms: i64, from: ServerId, report: Report) {
        // Java does not answer a request for its status, and repeats its vote once a minute.
        let until_ms = if report.status.is_some() { now_ms + STATUS_MAX_AGE_MS } else { i64::MAX };
        self.reports.insert(from, Received { report, until_ms });
    }

    pub(super) fn expire(&mut self, server: ServerId) {
        if let Some(received) = self.reports.get_mut(&server) {
            received.expire();
        }
    }

    /// Discards earlier votes, which are stale once a leader is established.
    pub(super) fn expire_votes(&mut self) {
        let votes = self.reports.values_mut().filter(|received| received.report.status.is_none());
        votes.for_each(Received::expire);
    }

    /// Discards the reports of voters that had no data.
    pub(super) fn expire_unused(&mut self) {
        let unused = self.reports.values_mut().filter(|received| !received.report.has_data());
        unused.for_each(Received::expire);
    }

    /// The last report of each voter, however old.
    pub(super) fn all(&self) -> impl Iterator<Item = &Report> {
        self.reports.values().map(|received| &received.report)
    }

    /// The last report of `server`, however old.
    pub(super) fn last(&self, server: ServerId) -> Option<&Report> {
        self.reports.get(&server).map(|received| &received.report)
    }

    /// Whether `server` is known as a server that sends no status, as Java is.
    pub(super) fn has_no_status(&self, server: ServerId) -> bool {
        self.last(server).is_some_and(|report| report.status.is_none())
    }

    /// The voters that last reported an unconfirmed copy.
    pub(super) fn copies(&self) -> impl Iterator<Item = ServerId> {
        self.reports
            .iter()
            .filter_map(|(server, received)| received.report.copy_of().map(|_| *server))
    }

    /// The leader that a quorum has last reported for an epoch after `current`.
    pub(super) fn later_leader(&self, quorums: &Quorums, current: Epoch) -> Option<ServerId> {
        let leader_of = |server| {
            let report = self.last(server)?;
            let (leader, history_end) = report.vote?;
            let has_role = matches!(report.state, ServerState::Following | ServerState::Leading);
            (has_role && history_end.peer_epoch > current.0.into()).then_some(leader)
        };
        let mut leaders = self.reports.keys().filter_map(|server| leader_of(*server));
        leaders.find(|leader| {
            quorums.committed().is_quorum(|server| leader_of(server) == Some(*leader))
        })
    }

    /// The highest epoch that a server without a disk can have promised to a voter of `ensemble`: a
    /// candidate promises an epoch itself before it asks other servers.
    pub(super) fn promise_floor(&self, ensemble: Option<EnsembleId>) -> Epoch {
        let reports = self.reports.values().map(|received| &received.report);
        let members = reports.filter(|report| !EnsembleId::conflict(report.ensemble(), ensemble));
        members.map(Report::accepted).max().unwrap_or_default().min(Epoch::MAX)
    }

    /// The voters that are present, and this server.
    pub(super) fn present<'a>(
        &'a self,
        now_ms: i64,
        quorums: &'a Quorums,
        me: ServerId,
        own: &'a Report,
    ) -> Present<'a> {
        let counts = |(server, Received { report, until_ms }): (&ServerId, &'a Received)| {
            (now_ms <= *until_ms && quorums.is_voter(*server)).then_some((*server, report))
        };
        Present {
            quorums,
            reports: self.reports.iter().filter_map(counts).chain([(me, own)]).collect(),
        }
    }
}

/// The servers that answer.
#[derive(Debug, Clone)]
pub(super) struct Present<'a> {
    quorums: &'a Quorums,
    reports: BTreeMap<ServerId, &'a Report>,
}

impl<'a> Present<'a> {
    pub(super) fn iter(&self) -> impl Iterator<Item = (ServerId, &'a Report)> {
        self.reports.iter().map(|(server, report)| (*server, *report))
    }

    pub(super) fn get(&self, server: ServerId) -> Option<&'a Report> {
        self.reports.get(&server).copied()
    }

    /// Whether the voters for which `has` holds are a quorum of the server list in force.
    pub(super) fn is_quorum(&self, has: impl Fn(&Report) -> bool) -> bool {
        self.is_quorum_of(|server| self.get(server).is_some_and(&has))
    }

    pub(super) fn is_quorum_of(&self, has: impl Fn(ServerId) -> bool) -> bool {
        self.quorums.committed().is_quorum(has)
    }

    pub(super) fn may_lead(&self, server: ServerId) -> bool {
        self.quorums.may_lead(server)
    }

    /// Whether the intact voters can elect a leader without help.
    pub(super) fn has_intact_quorum(&self) -> bool {
        let intact_in = |id, report: &Report| {
            report.is_intact() && !EnsembleId::conflict(report.ensemble(), id)
        };
        self.iter().any(|(_, one)| {
            let is_intact =
                |server| self.get(server).is_some_and(|report| intact_in(one.ensemble(), report));
            (one.ensemble().is_some() || self.foreign().is_empty())
                && self.quorums.is_quorum(is_intact)
        })
    }

    pub(super) fn absent(&self) -> Vec<ServerId> {
        self.quorums.voters().into_iter().filter(|voter| self.get(*voter).is_none()).collect()
    }

    /// The servers whose ensemble id conflicts with that of another one.
    pub(super) fn foreign(&self) -> Vec<ServerId> {
        let conflicts = |one: &Report| {
            self.iter().any(|(_, other)| EnsembleId::conflict(one.ensemble(), other.ensemble()))
        };
        self.iter().filter(|(_, report)| conflicts(report)).map(|(server, _)| server).collect()
    }

    /// The ensemble of a quorum. Followers that name none belong to that of their leader.
    pub(super) fn quorums_ensemble(&self) -> Option<u64> {
        let id_of = |report: &Report| {
            let leader = report.vote.filter(|_| report.state == ServerState::Following);
            // A server that no longer leads may have come back with another disk.
            let leader = leader.and_then(|(leader, _)| self.get(leader));
            let leader = leader.filter(|leader| leader.state == ServerState::Leading);
            let of_leader = || EnsembleId::confirmed(leader?.ensemble());
            EnsembleId::confirmed(report.ensemble()).or_else(of_leader)
        };
        let mut ids = self.iter().filter_map(|(_, report)| id_of(report));
        ids.find(|id| self.is_quorum(|report| id_of(report) == Some(*id)))
    }

    /// The history that an operator has chosen, until it has had a leader. No absent voter can have a
    /// better one.
    pub(super) fn chosen_history(&self) -> Option<(ServerId, HistoryEnd)> {
        let chosen = self.iter().filter_map(|(server, report)| {
            let epoch = Recovery::of(report.ensemble()).filter(|_| report.is_intact())?.epoch();
            report.history(server).filter(|(_, end)| end.peer_epoch == i64::from(epoch.0))
        });
        chosen.max_by_key(|(_, end)| *end)
    }

    /// The best history, if every voter is present and nothing committed is known to be missing in
    /// it. A commit is on a quorum of disks, or on one where an oracle may let it decide alone.
    pub(super) fn best_history(&self, has_oracle: bool) -> Option<(ServerId, HistoryEnd)> {
        if !self.absent().is_empty() || !self.foreign().is_empty() {
            return None;
        }
        let histories = self.iter().filter_map(|(server, report)| {
            let (candidate, history_end) = report.history(server)?;
            self.quorums.may_lead(candidate).then_some((history_end, report.is_intact(), candidate))
        });
        let (best, _, candidate) = histories.max()?;
        // An old vote for a history that is lost since then hides what its sender has.
        let of_candidate = self.get(candidate).filter(|report| report.status.is_some());
        if of_candidate.is_some_and(|report| report.history(candidate) < Some((candidate, best))) {
            return None;
        }
        let had_more = |report: &Report| match report.integrity() {
            Integrity::Damaged { had } => had.is_none_or(|had| had > best),
            _ => false,
        };
        let may_have_had_more = |report: &Report| match report.integrity() {
            Integrity::Intact => false,
            Integrity::Damaged { .. } => had_more(report),
            Integrity::New | Integrity::Joining | Integrity::Uninitialized => true,
        };
        let in_proposed = self.quorums.proposed().is_some_and(|proposed| {
            proposed.is_quorum(|server| self.get(server).is_some_and(may_have_had_more))
        });
        let is_at_risk = self.iter().any(|(_, report)| had_more(report))
            && (has_oracle || in_proposed || self.is_quorum(may_have_had_more));
        (!is_at_risk).then_some((candidate, best))
    }
}

#[cfg(test)]
mod tests {
    use membership::quorum::Verifier;

    use super::*;

    #[test]
    fn a_java_vote_for_a_lost_history_is_not_the_best_history() {
        let quorums = Quorums::new(Verifier::majority((1..=3).map(ServerId)).unwrap());
        let end = HistoryEnd { peer_epoch: 1, zxid: Zxid(9) };
        let state = ServerState::Looking;
        for integrity in [Integrity::Joining, Integrity::Damaged { had: Some(end) }] {
            let status = Some(Status { integrity, ..Status::default() });
            let empty = Report { state, vote: None, status };
            let best_if_java_votes_for = |candidate| {
                let java = Report { state, vote: Some((ServerId(candidate), end)), status: None };
                let reports = (1..).map(ServerId).zip([&empty, &empty, &java]).collect();
                Present { quorums: &quorums, reports }.best_history(false)
            };
            assert_eq!(best_if_java_votes_for(1), None);
            assert_eq!(best_if_java_votes_for(3), Some((ServerId(3), end)));
        }
    }
}
