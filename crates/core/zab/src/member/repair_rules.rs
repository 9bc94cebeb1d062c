//! The rules by which a member stops relying on its history because of what the other voters
//! report. Digests are judged in `digests`, a leader's history in the learner.
//!
//! No rule deletes anything. The member abstains until it has a leader's history, and the files of
//! a damaged one are set aside before that replaces them.

use proto::{ServerId, Zxid};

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
        if let Some(server) = superseded_by(present, self.me) {
            return Some(Cause::Superseded(server));
        }
        // Once it has chosen a leader, that leader's first promise is no sign of a past.
        if self.recovered.integrity == Integrity::New && matches!(self.role, Role::Looking) {
            return self.new_server_meets_history(present, own);
        }
        None
    }

    /// A server that is empty, copied or restored finds that the ensemble has run before.
    ///
    /// No acknowledged write is lost: it gives up only its vote. It may be a member whose disk was
    /// wiped, and that vote could elect a leader without the writes that it once acknowledged. Its
    /// own history stays usable, and still competes for the best one.
    fn new_server_meets_history(&self, present: &Present<'_>, own: HistoryEnd) -> Option<Cause> {
        let own_report = present.get(self.me)?;
        let (server, _) = present.iter().find(|(server, report)| {
            *server != self.me
                && (report.shows_history_to(own) || report.outranks_data_of(own_report))
        })?;
        Some(Cause::MetHistory(server))
    }

    /// Whether this voter brings data to a leader without any, and so must not follow it. That leader
    /// may not have found yet that it is superseded, and would erase the data first.
    pub(super) fn supersedes(&self, report: &Report) -> bool {
        report.state == ServerState::Leading
            && !report.has_data()
            && matches!(self.recovered.integrity, Integrity::New | Integrity::Joining)
            && self.has_data(self.recovered.position.history_end())
            && self.quorums.may_lead(self.me)
    }

    /// Whether this server may be superseded once the other voters have answered.
    pub(super) fn is_offered_data(&self, report: &Report) -> bool {
        self.verification.digests.unused_upto.is_some()
            && self.recovered.integrity == Integrity::Intact
            && report.brings_data_to(self.own_ensemble())
    }

    /// Whether this server's history, which ends at `own`, has more than sessions.
    pub(super) fn has_data(&self, own: HistoryEnd) -> bool {
        own.zxid > Zxid::ZERO && self.verification.digests.unused_upto != Some(own.zxid)
    }
}

/// The voter to which `server` gives way: an ensemble that has never had a node meets data, such as
/// a restored backup. It goes by the reports alone, so that the other voters reach the same result.
///
/// No acknowledged write is lost: `server` has logged nothing but sessions, and no member has more.
/// It gives up its ensemble id, but not the epoch that it has accepted, so no earlier leader can
/// commit with its help.
pub(super) fn superseded_by(present: &Present<'_>, server: ServerId) -> Option<ServerId> {
    let own = present.get(server)?;
    let ensemble = own.ensemble();
    if own.has_data() || !own.integrity().has_usable_history() || Recovery::of(ensemble).is_some() {
        return None;
    }
    // An empty history may also be one that lags behind, even in a server that still has its role.
    let is_ahead = |(_, report): (_, &Report)| {
        report.is_intact() && report.has_data() && !report.brings_data_to(ensemble)
    };
    // Every quorum has a server with each acknowledged write.
    let is_unused =
        |report: &Report| report.is_intact() && !report.has_data() && report.ensemble() == ensemble;
    let have_enough_answered = present.is_quorum(is_unused) || present.absent().is_empty();
    if !have_enough_answered || present.iter().any(is_ahead) {
        return None;
    }
    // A voter of an earlier release gives way only as a member. To become one, it needs the votes
    // of the other servers that outrank the data.
    let do_all_give_way = |data| {
        let mut ahead = present.iter().filter(|(_, report)| report.outranks_data_of(data));
        ahead.all(|(_, report)| report.is_member() || !report.is_of_earlier_release())
    };
    // A member would go on without the data. Any other server matters only if it can win an election.
    let is_in_the_way =
        |data| own.is_member() || (own.outranks_data_of(data) && do_all_give_way(data));
    let (other, _) = present.iter().find(|(other, report)| {
        present.may_lead(*other) && report.brings_data_to(ensemble) && is_in_the_way(report)
    })?;
    Some(other)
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
