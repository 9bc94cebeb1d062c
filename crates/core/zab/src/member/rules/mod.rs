//! What a server decides about itself from the reports of the voters (`docs/reference/repair.md`).
//!
//! It may hold back its candidacy, its vote or its role. It never ranks or deposes another server.
//! Java is a voter that is always sure, has no ensemble id and never complains.

use proto::{ServerId, Zxid};

use super::Notice;
use super::voters::{Report, Voters};
use crate::election::HistoryEnd;
use crate::integrity::{Cause, EnsembleId, Integrity};
use crate::{Epoch, Recovery, ServerState};

#[cfg(test)]
mod tests;

/// How a server takes part in a search for a leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stance {
    /// It is a candidate.
    Stand,
    /// It votes for this history, or a better one.
    Second(ServerId, HistoryEnd),
    /// It casts no vote, and follows the leader that the others elect.
    StandBack,
    /// It casts no vote, and counts for no leader until it has that leader's history.
    Abstain,
}

/// A server's search for a leader.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Search {
    pub(super) began_ms: i64,
    /// Whether the others have had time to answer, and to elect a leader without this server.
    pub(super) has_waited: bool,
    pub(super) has_oracle: bool,
    /// Whether this server has ever been [opposed](is_opposed).
    pub(super) was_opposed: bool,
}

pub(super) fn stance(voters: &Voters<'_>, search: Search) -> Stance {
    let Search { began_ms, has_waited, has_oracle, was_opposed } = search;
    let own = voters.own;
    let has_answered = |report: &Report| report.at_ms >= began_ms;
    let reaches_quorum = voters.is_quorum(has_answered);
    let reaches_any = voters.others().any(|(_, other)| has_answered(other));
    match own.integrity() {
        // Java would take the restored history for the newest, so that history needs a quorum that
        // is sure to be with it, or the answers of all voters and no other data among them.
        Integrity::New if own.is_restored() => {
            let is_opposed = is_opposed(voters);
            let trusts_java = !is_opposed && !was_opposed;
            let is_with_it = |report: &Report| {
                has_answered(report)
                    && report.integrity().may_vote()
                    && !is_foreign(report, own)
                    && (trusts_java || report.status.is_some())
            };
            let has_support =
                voters.is_quorum(is_with_it) || (voters.absent().is_empty() && !is_opposed);
            let would_replace = voters.others().any(|(_, other)| predates_restore(other, own));
            match (would_replace, has_support, restored_java(voters)) {
                (false, true, _) => Stance::Stand,
                (false, false, Some((candidate, end))) => Stance::Second(candidate, end),
                _ => Stance::StandBack,
            }
        }
        // The few that it reaches would pass its vote on, and elect a server that cannot lead.
        Integrity::Intact if has_waited && reaches_any && !reaches_quorum => Stance::StandBack,
        Integrity::Intact if own.health().has_given_way => match other_candidate(voters) {
            Some((candidate, end)) => Stance::Second(candidate, end),
            None if has_waited => Stance::Stand,
            None => Stance::StandBack,
        },
        Integrity::Intact | Integrity::New => Stance::Stand,
        Integrity::Uninitialized => Stance::Abstain,
        Integrity::Unsure | Integrity::Damaged { .. } | Integrity::Replaced { .. } => {
            let best = chosen_history(voters).or_else(|| best_history(voters, has_oracle));
            match best.filter(|_| voters.quorums.is_voter(voters.me)) {
                Some((_, end)) if predates_recovery(own, end) => Stance::Abstain,
                Some((candidate, end)) if candidate == voters.me || !has_sure_quorum(voters) => {
                    Stance::Second(candidate, end)
                }
                _ => Stance::Abstain,
            }
        }
    }
}

/// Whether this server has restored data, and a voter has other data, which may be newer. From then on
/// no Java voter is sure: it may have lost that data, and would not say so.
pub(super) fn is_opposed(voters: &Voters<'_>) -> bool {
    let has_other_data =
        |(_, other): (_, &Report)| other.has_data() && is_foreign(other, voters.own);
    voters.own.is_restored() && voters.others().any(has_other_data)
}

/// A Java voter that votes for itself, with all that this restored server has. A vote for another
/// server would show nothing, because an empty voter repeats the best one that it hears.
fn restored_java(voters: &Voters<'_>) -> Option<(ServerId, HistoryEnd)> {
    let votes = voters.others().filter(|(_, other)| other.status.is_none()).filter_map(
        |(server, other)| {
            other.vote.filter(|(candidate, _)| {
                *candidate == server && other.state == ServerState::Looking
            })
        },
    );
    votes
        .filter(|(_, end)| *end >= voters.own.history_end())
        .max_by_key(|(server, end)| (*end, *server))
}

/// Whether this server, which looks for a leader, is empty or has only run standalone where another has
/// history.
///
/// It may be a member whose disk was replaced. Its vote could then elect a leader without the writes
/// that it once acknowledged. A member that has never had a node leaves its ensemble for one with
/// data, if that has a leader or if its own has no data anywhere.
pub(super) fn distrust(voters: &Voters<'_>) -> Option<Cause> {
    let own = voters.own;
    let has_had_no_leader = own.integrity() == Integrity::New && own.history_end().peer_epoch == 0;
    let is_empty = has_had_no_leader && own.history_end().zxid == Zxid::ZERO;
    let has_history = |other: &Report| match other.integrity() {
        Integrity::Intact | Integrity::New => other.history_end().peer_epoch > 0,
        Integrity::Unsure | Integrity::Damaged { .. } | Integrity::Replaced { .. } => true,
        Integrity::Uninitialized => false,
    };
    // Beside any other voter, a standalone server's data may still be what the ensemble begins with.
    let would_be_joined = |other: &Report| other.is_intact() && !is_foreign(other, own);
    let has_own_data = |(_, other): (_, &Report)| {
        other.has_data() && other.ensemble().is_some() && !is_foreign(own, other)
    };
    let is_own_unused = voters.absent().is_empty() && !voters.others().any(has_own_data);
    voters.others().find_map(|(server, other)| {
        let may_leave = is_own_unused || other.state != ServerState::Looking;
        if has_had_no_leader && has_history(other) && (is_empty || would_be_joined(other)) {
            Some(Cause::MetHistory(server))
        } else if !own.has_data() && is_foreign(own, other) && may_leave {
            Some(Cause::NeverUsed(server))
        } else {
            None
        }
    })
}

/// Whether `other` is of another ensemble than `own`. Directories that have never had a node are not
/// foreign to each other.
pub(super) fn is_foreign(other: &Report, own: &Report) -> bool {
    // An ensemble that has begun without a node has not grown from a standalone server's data.
    let has_had_no_leader = match own.integrity() {
        Integrity::New => true,
        // One that has accepted an epoch may be in the middle of receiving that leader's history.
        Integrity::Unsure => own.accepted() == Epoch::ZERO,
        _ => false,
    };
    let has_begun_without_it = has_had_no_leader
        && other.is_intact()
        && other.history_end().peer_epoch > 0
        && other.status.as_ref().is_some_and(|status| status.is_unused);
    let has_other_id = EnsembleId::conflict(own.ensemble(), other.ensemble());
    (has_other_id && (own.has_data() || other.has_data()))
        || (has_begun_without_it && own.has_data())
        || predates_restore(other, own)
}

/// Whether a quorum waits for `leader` in vain, and can elect a successor. Reports count for
/// `max_age_ms`. A server that was cut off itself counts only voters that have left the leader: the
/// others may wait for a link that is about to come back.
///
/// With `needs_proof`, a voter counts only if it was served until it began to wait. One that fails to
/// join may be at fault itself, and would then reach no successor either.
pub(super) fn is_deserted(
    voters: &Voters<'_>,
    leader: ServerId,
    max_age_ms: i64,
    was_cut_off: bool,
    needs_proof: bool,
) -> bool {
    let waits = |report: &Report| {
        // A voter that has found nobody better votes for that leader again.
        let votes_for_it = report.state == ServerState::Looking
            && report.vote.is_some_and(|(candidate, _)| candidate == leader);
        report.health().waits_for == Some(leader) && !votes_for_it
    };
    // A voter that looks for a leader or has another may also be about to join, so it counts only for a
    // server that waits itself.
    let is_elsewhere = |report: &Report| {
        report.integrity().may_vote()
            && (report.state == ServerState::Looking
                || report.vote.is_some_and(|(followed, _)| followed != leader))
    };
    let waits_here = voters.own.state != ServerState::Looking && waits(voters.own);
    let counts = |report: &Report| {
        !was_cut_off || report.state == ServerState::Looking || std::ptr::eq(report, voters.own)
    };
    voters.is_quorum(|report| {
        voters.own.at_ms - report.at_ms <= max_age_ms
            && !conflict(report, voters.own)
            && !(needs_proof && report.health().is_unproven)
            && (waits(report) && counts(report) || (waits_here && is_elsewhere(report)))
    })
}

/// Why this server finds no leader, if the data of the voters is the reason.
pub(super) fn wait_reason(voters: &Voters<'_>, search: Search) -> Option<Notice> {
    let own = voters.own;
    let absent = voters.absent();
    let integrities = voters.iter().map(|(server, report)| (server, report.integrity()));
    let abstaining: Vec<_> = integrities.filter(|(_, integrity)| !integrity.may_vote()).collect();
    let waiting = |abstaining| {
        Some(Notice::Waiting { absent: voters.absent(), abstaining, foreign: foreign(voters) })
    };
    let others = || voters.others().filter(|(_, other)| conflict(other, own));
    // A server that has never had a node gives way once all voters are present.
    let depends_on_absent = |(_, other): (_, &Report)| {
        other.state == ServerState::Looking && other.has_data() != own.has_data()
    };
    if others().next().is_some() {
        let is_with_it = |report: &Report| !conflict(report, own);
        let lacks_sure_voters = voters.is_quorum(is_with_it)
            && !voters.is_quorum(|report| is_with_it(report) && report.integrity().may_vote());
        return match !absent.is_empty() {
            true if others().all(depends_on_absent) => waiting(Vec::new()),
            true if lacks_sure_voters && !has_sure_quorum(voters) => waiting(abstaining),
            _ => Some(Notice::StaysOut {
                others: others().map(|(server, _)| server).collect(),
                absent,
            }),
        };
    }
    let has_java = voters.others().any(|(_, other)| other.status.is_none());
    if own.is_restored() && search.was_opposed && has_java && !absent.is_empty() {
        return waiting(Vec::new());
    }
    let best = chosen_history(voters).or_else(|| best_history(voters, search.has_oracle));
    let has_leader_soon =
        has_sure_quorum(voters) || best.is_some_and(|(_, end)| !predates_recovery(voters.own, end));
    if has_leader_soon || abstaining.is_empty() {
        return None;
    }
    waiting(abstaining)
}

/// Whether a history is from before the last recovery that `own` knows of. It goes by the epoch,
/// because Java states no id.
pub(super) fn predates_recovery(own: &Report, end: HistoryEnd) -> bool {
    let Some(status) = &own.status else { return false };
    let last = Recovery::of(status.ensemble).map(Recovery::epoch).max(status.integrity.awaited());
    last.is_some_and(|epoch| end.peer_epoch < epoch.0.into())
}

/// Whether `other` states no ensemble id, and has data from before the restore that `own` has.
fn predates_restore(other: &Report, own: &Report) -> bool {
    own.is_restored()
        && EnsembleId::confirmed(other.ensemble()).is_none()
        && other.integrity().has_usable_history()
        && other.has_data()
        && Recovery::may_separate(other.history_end().peer_epoch, Epoch::of(own.history_end().zxid))
}

/// Whether one of the two would stay out of the other's ensemble.
fn conflict(one: &Report, other: &Report) -> bool {
    is_foreign(one, other) || is_foreign(other, one)
}

/// The voters that are of another ensemble than some other one.
fn foreign(voters: &Voters<'_>) -> Vec<ServerId> {
    let conflicts = |one: &Report| voters.iter().any(|(_, other)| conflict(one, other));
    voters.iter().filter(|(_, report)| conflicts(report)).map(|(server, _)| server).collect()
}

/// Whether the intact voters of one ensemble can elect a leader without help.
fn has_sure_quorum(voters: &Voters<'_>) -> bool {
    let has_conflict = !foreign(voters).is_empty();
    voters.iter().any(|(_, one)| {
        let is_with_it = |other: &Report| other.is_intact() && !is_foreign(other, one);
        (one.has_data() && one.ensemble().is_some() || !has_conflict)
            && voters.quorums.is_quorum(|server| voters.get(server).is_some_and(is_with_it))
    })
}

/// The best other voter that stands, if it has all that this server has.
fn other_candidate(voters: &Voters<'_>) -> Option<(ServerId, HistoryEnd)> {
    let chosen = |report: &Report| report.vote.map(|(candidate, _)| candidate);
    let stands = |server, report: &Report| {
        // The two have chosen each other. That voter finds no leader here, and will look again.
        let is_crossed = chosen(report) == Some(voters.me);
        // It has counted this server's vote first, and waits to be joined.
        let has_just_won = report.state == ServerState::Leading && !report.health().serves;
        let is_still_chosen = chosen(voters.own) == Some(server) && (is_crossed || has_just_won);
        (report.state == ServerState::Looking || is_still_chosen)
            && report.is_intact()
            && !report.health().has_given_way
            && !is_foreign(report, voters.own)
    };
    // A candidate that casts no vote reaches no quorum, and would be elected in vain for ever.
    // A Java voter may still vote for it, so the candidate's own report decides.
    let stands_back = |server| voters.get(server).is_some_and(|report| report.vote.is_none());
    let histories = voters.others().filter(|(server, report)| stands(*server, report));
    histories
        .filter_map(|(server, report)| report.history(server))
        .filter(|(candidate, _)| *candidate != voters.me && voters.quorums.may_lead(*candidate))
        .filter(|(candidate, end)| !stands_back(*candidate) && *end >= voters.own.history_end())
        .max_by_key(|(candidate, end)| (*end, *candidate))
}

/// The history that an operator has chosen, until it has had a leader. No absent voter can have a
/// better one.
fn chosen_history(voters: &Voters<'_>) -> Option<(ServerId, HistoryEnd)> {
    let chosen = voters.iter().filter_map(|(server, report)| {
        let epoch = Recovery::of(report.ensemble()).filter(|_| report.is_intact())?.epoch();
        report.history(server).filter(|(_, end)| end.peer_epoch == i64::from(epoch.0))
    });
    chosen.max_by_key(|(_, end)| *end)
}

/// Whether a quorum with a Java voter is about to elect a leader, or has elected this server. Java
/// does not tell that it has lost writes, so that quorum may lack some that this server has.
fn may_elect_with_java(voters: &Voters<'_>) -> bool {
    let elects = |report: &Report| {
        let is_open =
            |(candidate, _)| report.state == ServerState::Looking || candidate == voters.me;
        report.integrity().may_vote() && report.vote.is_some_and(is_open)
    };
    voters.is_quorum(elects) && voters.others().any(|(_, it)| it.status.is_none() && elects(it))
}

/// The best history, if every voter is present and of one ensemble. If that of this server is the best
/// present one, it does not leave the election to a quorum with Java either.
fn best_history(voters: &Voters<'_>, has_oracle: bool) -> Option<(ServerId, HistoryEnd)> {
    if !foreign(voters).is_empty() {
        return None;
    }
    let histories = voters.iter().filter_map(|(server, report)| {
        let (candidate, end) = report.history(server)?;
        voters.quorums.may_lead(candidate).then_some((end, report.is_intact(), candidate))
    });
    let (best, _, candidate) = histories.max()?;
    let must_stand = candidate == voters.me && may_elect_with_java(voters);
    if !voters.absent().is_empty() && !must_stand {
        return None;
    }
    // An old vote for a history that is lost since then hides what its sender has.
    let of_candidate = voters.get(candidate).filter(|report| report.status.is_some());
    if of_candidate.is_some_and(|report| report.history(candidate) < Some((candidate, best))) {
        return None;
    }
    (!may_lose_readable_commit(voters, best, has_oracle)).then_some((candidate, best))
}

/// Whether files that fail their check can still be read beyond `best`, and may hold a commit there.
/// They are not served, so only an operator can choose them. A commit is on a quorum of disks, or on
/// one where an oracle may let it decide alone.
fn may_lose_readable_commit(voters: &Voters<'_>, best: HistoryEnd, has_oracle: bool) -> bool {
    let has_more = |report: &Report| match report.integrity() {
        Integrity::Damaged { had: Some(had) } => had.zxid > Zxid::ZERO && had > best,
        _ => false,
    };
    let is_unsure = |report: &Report| !report.is_intact();
    let in_proposed = voters.quorums.proposed().is_some_and(|proposed| {
        proposed.is_quorum(|server| voters.get(server).is_some_and(is_unsure))
    });
    voters.iter().any(|(_, report)| has_more(report))
        && (has_oracle || in_proposed || voters.is_quorum(is_unsure))
}
