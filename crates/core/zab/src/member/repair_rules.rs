//! The rules by which a member stops relying on its history because of what the other voters
//! report. Digests are judged in `digests`, a leader's history in the learner.
//!
//! No rule deletes anything. The member abstains until it has a leader's history, and the files of
//! a damaged one are set aside before that replaces them.

use proto::Zxid;

use super::machine::{Member, Role};
use super::voter_status::{Present, Report};
use crate::election::HistoryEnd;
use crate::integrity::{Cause, EnsembleId, Integrity};
use crate::{Recovery, ServerState};

impl Member {
    /// Applies the one rule that fits this server and the ensemble ids that are present.
    pub(super) fn find_cause(&self, present: &Present<'_>, own: HistoryEnd) -> Option<Cause> {
        // An operator has chosen a recovered history, so no other ensemble outweighs it.
        let is_recovered = Recovery::of(self.own_ensemble()).is_some();
        let own_id = EnsembleId::confirmed(self.own_ensemble()).filter(|_| !is_recovered);
        if let Some((own_id, other_id)) = own_id.zip(present.quorums_ensemble())
            && own_id != other_id
        {
            return quorum_is_other_ensemble(present, self.has_data(own), own_id, other_id);
        }
        let is_looking = matches!(self.role, Role::Looking);
        match self.recovered.integrity {
            // Once it has chosen a leader, that leader's first promise is no sign of a past.
            Integrity::New if is_looking => self.new_server_meets_history(present, own),
            // With a role but no id yet, it may be about to get that very data from its leader.
            Integrity::Intact if !is_recovered && (own_id.is_some() || is_looking) => {
                self.empty_ensemble_meets_data(present, own)
            }
            _ => None,
        }
    }

    /// A server that is empty, copied or restored finds that the ensemble has run before.
    ///
    /// No acknowledged write is lost: it gives up only its vote. It may be a member whose disk was
    /// wiped, and that vote could elect a leader without the writes that it once acknowledged. Its
    /// own history stays usable, and still competes for the best one.
    fn new_server_meets_history(&self, present: &Present<'_>, own: HistoryEnd) -> Option<Cause> {
        let (server, _) = present
            .iter()
            .find(|(server, report)| *server != self.me && report.shows_history_to(own))?;
        Some(Cause::MetHistory(server))
    }

    /// An ensemble that has never had a node meets a voter that brings data, such as a restored backup.
    ///
    /// No acknowledged write is lost: this server has logged nothing but sessions,
    /// and a server that has more never applies this rule. It gives up its ensemble id, but not
    /// the epoch that it has accepted, so no earlier leader can commit with its help.
    fn empty_ensemble_meets_data(&self, present: &Present<'_>, own: HistoryEnd) -> Option<Cause> {
        // An empty history may also be one that lags behind, even in a server that still has its role.
        let is_ahead = |(_, report): (_, &Report)| {
            report.is_intact() && report.has_data() && !self.brings_data(report)
        };
        // Every quorum has a server with each acknowledged write.
        let is_unused = |report: &Report| {
            report.is_intact() && !report.has_data() && report.ensemble() == self.own_ensemble()
        };
        let have_enough_answered = present.is_quorum(is_unused) || present.absent().is_empty();
        let is_nobody_ahead = have_enough_answered && !present.iter().any(is_ahead);
        if self.has_data(own) || !is_nobody_ahead {
            return None;
        }
        let (server, _) = present
            .iter()
            .find(|(server, report)| *server != self.me && self.brings_data(report))?;
        Some(Cause::Superseded(server))
    }

    /// Whether this voter brings data to a leader without any, and so must not follow it. That leader
    /// applies `empty_ensemble_meets_data` only once it is established, and would erase the data first.
    pub(super) fn supersedes(&self, report: &Report) -> bool {
        report.state == ServerState::Leading
            && !report.has_data()
            && matches!(self.recovered.integrity, Integrity::New | Integrity::Joining)
            && self.has_data(self.recovered.position.history_end())
            && self.quorums.is_voter(self.me)
    }

    /// Whether `empty_ensemble_meets_data` may apply once the other voters have answered.
    pub(super) fn is_offered_data(&self, report: &Report) -> bool {
        self.verification.digests.unused_upto.is_some()
            && self.recovered.integrity == Integrity::Intact
            && self.brings_data(report)
    }

    /// Whether a voter has transactions that did not come from this server's ensemble.
    fn brings_data(&self, report: &Report) -> bool {
        let Some(status) = &report.status else { return false };
        let is_outsider = match status.integrity {
            Integrity::Intact => EnsembleId::conflict(status.ensemble, self.own_ensemble()),
            Integrity::New | Integrity::Joining => report.state == ServerState::Looking,
            Integrity::Uninitialized | Integrity::Damaged { .. } => false,
        };
        is_outsider && report.has_data()
    }

    /// Whether this server's history, which ends at `own`, has more than sessions.
    pub(super) fn has_data(&self, own: HistoryEnd) -> bool {
        own.zxid > Zxid::ZERO && self.verification.digests.unused_upto != Some(own.zxid)
    }
}

/// A quorum has confirmed another ensemble id: this data directory is from elsewhere.
///
/// No acknowledged write is lost: an ensemble confirms only one id, and its leader refuses a learner
/// with another, so this disk has acknowledged nothing for that quorum. What it holds for its own
/// ensemble counts as damaged, and so is set aside.
fn quorum_is_other_ensemble(
    present: &Present<'_>,
    has_data: bool,
    own_id: u64,
    other_id: u64,
) -> Option<Cause> {
    let members = || {
        let reports = present.iter().map(|(_, report)| report);
        reports.filter(|report| EnsembleId::confirmed(report.ensemble()) == Some(other_id))
    };
    // An intact member without data may win the next election, and truncate the first write.
    let is_in_use = members().any(Report::has_data)
        && members().all(|report| report.has_data() || !report.is_intact());
    // An ensemble without data does not outweigh this server: it is about to be superseded.
    if has_data && !is_in_use {
        return None;
    }
    Some(Cause::OtherEnsemble { own: own_id, others: other_id })
}
