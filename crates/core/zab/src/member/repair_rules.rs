//! The rules by which a member stops relying on its history because of what the other voters
//! report. Digests are judged in `digests`, a leader's history in the learner.
//!
//! No rule deletes anything. The member abstains until it has a leader's history, and the files of
//! a damaged one are set aside before that replaces them.

use proto::Zxid;

use super::machine::{Member, Role};
use super::voter_status::{Present, Report};
use crate::Recovery;
use crate::election::HistoryEnd;
use crate::integrity::{Cause, EnsembleId, Integrity};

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
        if let Some(server) = self.gives_way_to(present) {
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
                && (report.shows_history_to(own)
                    || report.outranks_data_of(own_report)
                    || self.would_outvote_data_of(present, *server))
        })?;
        Some(Cause::MetHistory(server))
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
