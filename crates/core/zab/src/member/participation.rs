//! Whether a member votes in an election, abstains, or supports the best history.

use proto::ServerId;

use super::machine::Member;
use super::voter_status::Present;
use super::{Notice, Output};
use crate::election::{self, HistoryEnd};
use crate::integrity::Integrity;

/// A longer election is explained in the log: first after this delay, then at the interval below.
const LOG_WAIT_AFTER_MS: i64 = 1000;
const LOG_WAIT_INTERVAL_MS: i64 = 60_000;

/// How a member takes part in a search for a leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Participation {
    Votes,
    Abstains,
    /// The member votes for this history, or a better one.
    Supports(ServerId, HistoryEnd),
}

/// The last log line that explained why no leader is elected.
#[derive(Debug, Clone)]
pub(super) struct LoggedWait {
    notice: Notice,
    at_ms: i64,
}

impl Member {
    /// Begins the search, or goes on with it in another way.
    pub(super) fn participate(&mut self, now_ms: i64, best: Option<(ServerId, HistoryEnd)>) {
        // A proposed configuration needs a quorum too, and its new voters may all be empty.
        let may_support =
            matches!(self.recovered.integrity, Integrity::Joining | Integrity::Damaged { .. })
                && self.consulted_quorums().is_voter(self.me);
        let next = match best.filter(|_| may_support) {
            _ if self.is_trusted() => Participation::Votes,
            Some((candidate, history_end)) => Participation::Supports(candidate, history_end),
            None => Participation::Abstains,
        };
        if self.participation.replace(next) == Some(next) {
            return;
        }
        let input = match next {
            Participation::Votes => self.first_vote(),
            Participation::Abstains => election::Input::Start { history_end: None },
            Participation::Supports(candidate, history_end) => {
                let notice = Notice::Supports { candidate, zxid: history_end.zxid };
                self.outputs.push_back(Output::Notice(notice));
                election::Input::Support { candidate, history_end }
            }
        };
        self.successor = None;
        self.probe.restart(now_ms);
        self.election.handle(now_ms, input);
    }

    fn first_vote(&self) -> election::Input {
        // A newer configuration may make a voter of this server while it looks.
        let may_vote = self.quorums.committed().is_voter(self.me) || self.view.is_some();
        let history_end = may_vote.then(|| self.recovered.position.history_end());
        match self.successor.filter(|leader| *leader != self.me || may_vote) {
            Some(leader) => {
                election::Input::Appointed { leader, history_end: history_end.unwrap_or_default() }
            }
            None => election::Input::Start { history_end },
        }
    }

    pub(super) fn log_wait_reason(&mut self, now_ms: i64, waiting: Option<Notice>) {
        let Some(notice) = waiting.filter(|_| now_ms - self.role_began_ms >= LOG_WAIT_AFTER_MS)
        else {
            return;
        };
        let is_recent = |logged: &LoggedWait| {
            logged.notice == notice && now_ms - logged.at_ms < LOG_WAIT_INTERVAL_MS
        };
        if !self.logged_wait.as_ref().is_some_and(is_recent) {
            self.logged_wait = Some(LoggedWait { notice: notice.clone(), at_ms: now_ms });
            self.outputs.push_back(Output::Notice(notice));
        }
    }
}

/// Why no election succeeds, if integrity is the reason.
pub(super) fn waiting(present: &Present<'_>) -> Option<Notice> {
    let integrities = present.iter().map(|(server, report)| (server, report.integrity()));
    let abstaining: Vec<_> = integrities.filter(|(_, integrity)| !integrity.may_vote()).collect();
    let foreign = present.foreign();
    (!abstaining.is_empty() || !foreign.is_empty()).then(|| Notice::Waiting {
        absent: present.absent(),
        abstaining,
        foreign,
    })
}
