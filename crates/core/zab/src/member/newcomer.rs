//! A newcomer brings data, such as a restored backup, to an ensemble that has never had a node.
//!
//! The servers without data give way, and the newcomer stays out until they have. Java never gives way,
//! so beside a Java voter the data has to win an election with its later history.

use proto::ServerId;

use super::machine::Member;
use super::voter_status::{Present, Report};
use crate::integrity::Integrity;
use crate::{ServerState, ZabState};

impl Member {
    /// Whether this voter has data that it would lose to `candidate`, which has none.
    ///
    /// It follows no such leader. It withholds its vote only if the others are a quorum without it,
    /// because an earlier release may not give way, and there would then be no leader at all.
    pub(super) fn keeps_data_from(&self, candidate: &Report) -> bool {
        let withholds_vote = |report: &Report| {
            report.integrity() == Integrity::Uninitialized
                || report.brings_data_to(candidate.ensemble())
        };
        let may_elect =
            |voter| voter != self.me && !self.peers.last(voter).is_some_and(withholds_vote);
        self.is_newcomer()
            && candidate.should_give_way()
            && (candidate.state == ServerState::Leading || self.quorums.is_quorum(may_elect))
    }

    /// Whether this newcomer stands for election, because the ensemble has no data and Java cannot give way.
    ///
    /// A quorum without it must have shown earlier histories. Every quorum has a server with each
    /// acknowledged write, so this one has forgotten none.
    pub(super) fn stands_against_java(&self, present: &Present<'_>) -> bool {
        let own = self.recovered.position.history_end();
        // Only the vote of a server that looks for a leader covers its latest writes.
        let is_behind = |report: &Report| {
            let is_looking = report.state == ServerState::Looking;
            report.is_intact()
                && report.vote.is_some_and(|(candidate, end)| {
                    (candidate, end) == (self.me, own)
                        || end.peer_epoch < own.peer_epoch
                        || (is_looking && end < own)
                })
        };
        let members = || {
            let reports = present.iter().map(|(_, report)| report);
            reports.filter(|report| report.status.is_some() && report.is_intact())
        };
        self.is_newcomer()
            && self.has_java_voter()
            && members().next().is_some()
            && members().all(Report::should_give_way)
            && self.quorums.is_quorum(|voter| self.peers.last(voter).is_some_and(is_behind))
    }

    /// The leader without data that this newcomer may wait for in vain, because of Java or an
    /// earlier release.
    pub(super) fn leader_that_stays(&self, present: &Present<'_>) -> Option<ServerId> {
        let (leader, _) = present.iter().find(|(_, report)| {
            report.state == ServerState::Leading && self.keeps_data_from(report)
        })?;
        let has_earlier_release = present.iter().any(|(_, report)| report.is_of_earlier_release());
        (has_earlier_release || self.has_java_voter()).then_some(leader)
    }

    /// Whether `report` votes for or follows a server to which this one would lose its data.
    pub(super) fn is_vote_against_data(&self, from: ServerId, report: &Report) -> bool {
        let Some((candidate, end)) = report.vote else { return false };
        // A lower vote loses anyway, and its round has to count.
        let can_win =
            report.state != ServerState::Looking || end > self.recovered.position.history_end();
        let candidate = if candidate == from { Some(report) } else { self.peers.last(candidate) };
        can_win && candidate.is_some_and(|candidate| self.keeps_data_from(candidate))
    }

    /// Whether this server may be superseded once the other voters have answered.
    pub(super) fn is_offered_data(&self, report: &Report) -> bool {
        self.verification.digests.unused_upto.is_some()
            && self.recovered.integrity == Integrity::Intact
            && report.brings_data_to(self.own_ensemble())
    }

    /// Whether this server, which has no data, would win an election against the data of `server`. A
    /// newcomer abstains then, but one of an earlier release would vote for this server.
    pub(super) fn would_outvote_data_of(&self, present: &Present<'_>, server: ServerId) -> bool {
        let Some((own, report)) = present.get(self.me).zip(present.get(server)) else {
            return false;
        };
        report.is_of_earlier_release()
            && report.brings_data_to(own.ensemble())
            && present.may_lead(server)
            && own.outranks_data_of(report)
            && !self.has_java_voter()
    }

    /// Whether this leader has to be elected again, so that its ensemble can give way to data. A voter
    /// of an earlier release gives way only with an ensemble id, and only a new leader assigns one.
    pub(super) fn needs_id_to_give_way(&self, present: &Present<'_>) -> bool {
        let is_offered_data =
            |(server, report)| present.may_lead(server) && self.is_offered_data(report);
        let needs_id =
            |(_, report): (_, &Report)| report.is_of_earlier_release() && !report.has_data();
        // The next leader must get an id, and the one after it needs every voter.
        let can_succeed =
            || self.new_ensemble_id() != 0 && !self.has_java_voter() && present.absent().is_empty();
        self.leader().is_some_and(|leader| leader.ensemble().is_none())
            && self.zab_state() == ZabState::Broadcast
            && present.iter().any(is_offered_data)
            && present.iter().any(needs_id)
            && can_succeed()
    }

    /// The newcomer to which this server gives way. It does not if a member may have data, however old
    /// that news is: the next election would have to wait for that member, which would then win it.
    pub(super) fn gives_way_to(&self, present: &Present<'_>) -> Option<ServerId> {
        let newcomer = superseded_by(present, self.me)?;
        let mut reports =
            self.quorums.voters().into_iter().filter_map(|voter| self.peers.last(voter));
        (!reports.any(|report| report.has_data_of(self.own_ensemble()))).then_some(newcomer)
    }

    fn is_newcomer(&self) -> bool {
        matches!(self.recovered.integrity, Integrity::New | Integrity::Joining)
            && self.has_data(self.recovered.position.history_end())
            && self.quorums.may_lead(self.me)
    }

    fn has_java_voter(&self) -> bool {
        self.quorums.voters().into_iter().any(|voter| self.peers.has_no_status(voter))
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
    if !own.should_give_way() || !own.integrity().has_usable_history() {
        return None;
    }
    // An empty history may also be one that lags behind, even in a server that still has its role.
    let is_ahead = |(_, report): (_, &Report)| report.has_data_of(ensemble);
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
