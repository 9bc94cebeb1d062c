//! The one table of what each voter has reported last.

use std::collections::BTreeMap;

use proto::{ServerId, Zxid};

use crate::election::HistoryEnd;
use crate::integrity::{EnsembleId, Integrity};
use crate::wire::{Health, Notification, Status};
use crate::{Epoch, Recovery, ServerState};
use membership::quorum::Quorums;

/// A status expires after this time. A server that depends on it polls more often.
const STATUS_MAX_AGE_MS: i64 = 3000;

/// The last notification of a voter.
#[derive(Debug, Clone)]
pub(super) struct Report {
    pub(super) at_ms: i64,
    pub(super) state: ServerState,
    /// Whom the voter votes for or follows, and that server's history; `None` if it abstains.
    pub(super) vote: Option<(ServerId, HistoryEnd)>,
    /// The voter's status; `None` from Java.
    pub(super) status: Option<Status>,
}

impl Report {
    pub(super) fn of(at_ms: i64, notification: &Notification) -> Self {
        let Notification { state, leader, zxid, peer_epoch, .. } = *notification;
        let vote = (zxid >= Zxid::ZERO).then_some((leader, HistoryEnd { peer_epoch, zxid }));
        Report { at_ms, state, vote, status: notification.status.as_deref().cloned() }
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

    /// Where the voter's history ends. Java shows only the best one that it knows.
    pub(super) fn history_end(&self) -> HistoryEnd {
        match &self.status {
            Some(status) => status.history_end,
            None => self.vote.map(|(_, end)| end).unwrap_or_default(),
        }
    }

    /// The usable history that the report of `server` stands for, and who has it.
    pub(super) fn history(&self, server: ServerId) -> Option<(ServerId, HistoryEnd)> {
        match &self.status {
            Some(status) => {
                self.integrity().has_usable_history().then_some((server, status.history_end))
            }
            None => self.vote,
        }
    }

    /// The ensemble id of a damaged server is ignored.
    pub(super) fn ensemble(&self) -> Option<EnsembleId> {
        let status = self.status.as_ref().filter(|status| status.integrity.has_usable_history());
        status?.ensemble
    }

    /// Whether the voter has ever had a node or may have, or an operator has chosen its history.
    pub(super) fn has_data(&self) -> bool {
        let is_unused = self.status.as_ref().is_some_and(|status| status.is_unused);
        // Java with a role repeats the vote of its election, however much it has written since.
        let is_java_with_role = self.status.is_none() && self.state != ServerState::Looking;
        (self.history_end().zxid > Zxid::ZERO && !is_unused)
            || is_java_with_role
            || Recovery::of(self.ensemble()).is_some()
    }

    /// Whether the voter has restored data, and has not had a leader since.
    pub(super) fn is_restored(&self) -> bool {
        self.integrity().is_restored(self.ensemble())
    }

    pub(super) fn copy_of(&self) -> Option<ServerId> {
        self.status.as_ref()?.copy_of
    }

    /// Java and a server without heartbeats never complain.
    pub(super) fn health(&self) -> Health {
        self.status.as_ref().and_then(|status| status.health).unwrap_or_default()
    }

    /// The highest epoch that the voter is known to have promised.
    pub(super) fn accepted(&self) -> Epoch {
        match &self.status {
            Some(status) => status.accepted,
            None => Epoch(self.history_end().peer_epoch.try_into().unwrap_or(0)),
        }
    }
}

/// The reports of the other voters.
#[derive(Debug, Clone, Default)]
pub(super) struct Reports {
    reports: BTreeMap<ServerId, Received>,
}

#[derive(Debug, Clone)]
struct Received {
    report: Report,
    /// Until when the report shows that its sender is present.
    until_ms: i64,
}

impl Reports {
    pub(super) fn record(&mut self, from: ServerId, report: Report) {
        // Java does not answer a request for its status, and repeats its vote once a minute.
        let until_ms =
            if report.status.is_some() { report.at_ms + STATUS_MAX_AGE_MS } else { i64::MAX };
        self.reports.insert(from, Received { report, until_ms });
    }

    pub(super) fn expire(&mut self, server: ServerId) {
        if let Some(received) = self.reports.get_mut(&server) {
            received.until_ms = i64::MIN;
        }
    }

    /// Discards the votes of Java servers, which are stale once a leader is established.
    pub(super) fn expire_votes(&mut self) {
        for received in self.reports.values_mut().filter(|it| it.report.status.is_none()) {
            received.until_ms = i64::MIN;
        }
    }

    /// The last report of each voter, however old.
    pub(super) fn all(&self) -> impl Iterator<Item = (ServerId, &Report)> {
        self.reports.iter().map(|(server, received)| (*server, &received.report))
    }

    /// The last report of `server`, however old.
    pub(super) fn last(&self, server: ServerId) -> Option<&Report> {
        self.reports.get(&server).map(|received| &received.report)
    }

    /// Whether `server` is known as a server that sends no status, as Java is.
    pub(super) fn has_no_status(&self, server: ServerId) -> bool {
        self.last(server).is_some_and(|report| report.status.is_none())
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
        let reports = self.all().map(|(_, report)| report);
        let members = reports.filter(|report| !EnsembleId::conflict(report.ensemble(), ensemble));
        members.map(Report::accepted).max().unwrap_or_default().min(Epoch::MAX)
    }

    /// The voters that are present at the time of `own`, the report of this server.
    pub(super) fn voters<'a>(
        &'a self,
        quorums: &'a Quorums,
        me: ServerId,
        own: &'a Report,
    ) -> Voters<'a> {
        let counts = |(server, Received { report, until_ms }): (&ServerId, &'a Received)| {
            (own.at_ms <= *until_ms && quorums.is_voter(*server)).then_some((*server, report))
        };
        let reports = self.reports.iter().filter_map(counts).chain([(me, own)]).collect();
        Voters { me, own, quorums, reports }
    }
}

/// This server, and the voters that answer.
#[derive(Debug, Clone)]
pub(super) struct Voters<'a> {
    pub(super) me: ServerId,
    pub(super) own: &'a Report,
    pub(super) quorums: &'a Quorums,
    reports: BTreeMap<ServerId, &'a Report>,
}

impl<'a> Voters<'a> {
    pub(super) fn iter(&self) -> impl Iterator<Item = (ServerId, &'a Report)> {
        self.reports.iter().map(|(server, report)| (*server, *report))
    }

    pub(super) fn others(&self) -> impl Iterator<Item = (ServerId, &'a Report)> {
        self.iter().filter(|(server, _)| *server != self.me)
    }

    pub(super) fn get(&self, server: ServerId) -> Option<&'a Report> {
        self.reports.get(&server).copied()
    }

    /// Whether the voters for which `has` holds are a quorum of the server list in force.
    pub(super) fn is_quorum(&self, has: impl Fn(&Report) -> bool) -> bool {
        self.quorums.committed().is_quorum(|server| self.get(server).is_some_and(&has))
    }

    pub(super) fn absent(&self) -> Vec<ServerId> {
        self.quorums.voters().into_iter().filter(|voter| self.get(*voter).is_none()).collect()
    }
}
