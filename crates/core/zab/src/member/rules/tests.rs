//! Tries the rules on every combination of three voters of some kinds.

use membership::quorum::{Quorums, Verifier};

use super::*;
use crate::member::voters::Reports;
use crate::wire::{Health, Status};

const RESTORED_EPOCH: u32 = 3 << 16;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Absent,
    /// These five end at the transaction with this number.
    Sure(u32),
    Unsure(u32),
    Damaged(u32),
    GivenWay(u32),
    Java(u32),
    EmptyJava,
    Empty,
    Standalone,
    Restored,
    OtherEnsemble,
    NeverUsed,
}

const KINDS: [Kind; 16] = {
    use Kind::*;
    [
        Absent,
        Sure(1),
        Sure(2),
        Unsure(1),
        Unsure(3),
        Damaged(1),
        Damaged(3),
        GivenWay(1),
        GivenWay(3),
        Java(2),
        EmptyJava,
        Empty,
        Standalone,
        Restored,
        OtherEnsemble,
        NeverUsed,
    ]
};

fn end(counter: u32) -> HistoryEnd {
    HistoryEnd::of_record(Zxid::new(4, counter))
}

fn search(has_waited: bool) -> Search {
    Search { has_waited, ..Search::default() }
}

fn report(server: ServerId, kind: Kind) -> Option<Report> {
    let id = |value| Some(EnsembleId { value, is_confirmed: true });
    let status = |integrity, history_end, ensemble| {
        let is_unused = kind == Kind::Empty || kind == Kind::NeverUsed;
        let has_given_way = matches!(kind, Kind::GivenWay(_));
        let health = Some(Health { has_given_way, ..Health::default() });
        Some(Status { integrity, history_end, ensemble, is_unused, health, ..Status::default() })
    };
    let restored = HistoryEnd::of_record(Zxid::new(RESTORED_EPOCH, 0));
    let (status, vote) = match kind {
        Kind::Absent => return None,
        Kind::Sure(at) | Kind::GivenWay(at) => {
            (status(Integrity::Intact, end(at), id(1)), Some((server, end(at))))
        }
        Kind::Unsure(at) => (status(Integrity::Unsure, end(at), id(1)), None),
        Kind::Damaged(at) => {
            (status(Integrity::Damaged { had: Some(end(at)) }, end(0), id(1)), None)
        }
        Kind::Java(at) => (None, Some((server, end(at)))),
        Kind::EmptyJava => (None, Some((server, HistoryEnd::default()))),
        Kind::Empty => (status(Integrity::New, HistoryEnd::default(), None), None),
        Kind::Standalone => (status(Integrity::New, HistoryEnd::of_record(Zxid(9)), None), None),
        Kind::Restored => (status(Integrity::New, restored, id(2)), None),
        Kind::OtherEnsemble => (status(Integrity::Intact, end(9), id(3)), None),
        Kind::NeverUsed => (status(Integrity::Intact, end(9), id(server.0 as u64 + 10)), None),
    };
    Some(Report { at_ms: 0, state: ServerState::Looking, vote, status })
}

fn with_reports<T>(all: [Option<Report>; 3], check: impl FnOnce(&Voters<'_>) -> T) -> T {
    let quorums = Quorums::new(Verifier::majority((1..=3).map(ServerId)).unwrap());
    let mut reports = Reports::default();
    let [own, others @ ..] = all;
    for (server, report) in (2..).map(ServerId).zip(others) {
        report.into_iter().for_each(|report| reports.record(server, report));
    }
    check(&reports.voters(&quorums, ServerId(1), &own.unwrap()))
}

/// Shows the voters as the first of them sees them.
fn with_voters<T>(kinds: [Kind; 3], check: impl FnOnce(&Voters<'_>) -> T) -> T {
    with_reports([0, 1, 2].map(|at| report(ServerId(at as i64 + 1), kinds[at])), check)
}

/// Calls `check` for each table whose first voter is a running Oxkeeper server.
fn for_each_table(mut check: impl FnMut([Kind; 3], &Voters<'_>)) {
    let is_oxkeeper = |kind: &Kind| !matches!(kind, Kind::Absent | Kind::Java(_) | Kind::EmptyJava);
    for own in KINDS.into_iter().filter(is_oxkeeper) {
        for others in KINDS.into_iter().flat_map(|second| KINDS.map(|third| [second, third])) {
            let kinds = [own, others[0], others[1]];
            with_voters(kinds, |voters| check(kinds, voters));
        }
    }
}

#[test]
fn a_sure_server_with_data_stands_and_gives_up_nothing() {
    for_each_table(|kinds, voters| {
        if let Kind::Sure(_) | Kind::OtherEnsemble = kinds[0] {
            let decided = (stance(voters, search(false)), distrust(voters));
            assert_eq!(decided, (Stance::Stand, None), "{kinds:?}");
        }
    });
}

#[test]
fn an_unsure_server_votes_only_with_all_present_and_only_for_the_best_history() {
    let mut votes = 0;
    for_each_table(|kinds, voters| {
        let (Kind::Unsure(_) | Kind::Damaged(_)) = kinds[0] else { return };
        match stance(voters, search(true)) {
            Stance::Abstain => {}
            Stance::Second(_, end) => {
                let histories = voters.iter().filter_map(|(server, it)| it.history(server));
                assert_eq!(histories.map(|(_, end)| end).max(), Some(end), "{kinds:?}");
                assert!(!kinds.contains(&Kind::Absent), "{kinds:?}");
                votes += 1;
            }
            other => panic!("{kinds:?}: {other:?}"),
        }
    });
    assert!(votes > 0);
}

#[test]
fn an_unsure_server_with_data_does_not_leave_the_election_to_a_java_quorum_with_less() {
    let quorums = Quorums::new(Verifier::majority((1..=5).map(ServerId)).unwrap());
    let own = report(ServerId(1), Kind::Unsure(3)).unwrap();
    let beside = |java: Report, count| {
        let mut reports = Reports::default();
        (2..).take(count).for_each(|server| reports.record(ServerId(server), java.clone()));
        stance(&reports.voters(&quorums, ServerId(1), &own), search(true))
    };
    let empty = report(ServerId(2), Kind::EmptyJava).unwrap();
    let repeats = Report { vote: Some((ServerId(1), end(3))), ..empty.clone() };
    assert_eq!(beside(empty.clone(), 2), Stance::Abstain);
    assert_eq!(beside(empty, 3), Stance::Second(ServerId(1), end(3)));
    let follows = Report { state: ServerState::Following, ..repeats.clone() };
    for java in [repeats, follows, report(ServerId(2), Kind::Java(2)).unwrap()] {
        assert_eq!(beside(java, 3), Stance::Second(ServerId(1), end(3)));
    }
    assert_eq!(beside(report(ServerId(2), Kind::Java(4)).unwrap(), 3), Stance::Abstain);
}

#[test]
fn an_unsure_server_stands_against_a_quorum_with_less_only_if_a_java_voter_is_among_them() {
    use Kind::{EmptyJava, Sure};
    let quorums = Quorums::new(Verifier::majority((1..=5).map(ServerId)).unwrap());
    let own = report(ServerId(1), Kind::Unsure(3)).unwrap();
    let beside = |kinds: [Kind; 3]| {
        let mut reports = Reports::default();
        for (server, kind) in (2..).map(ServerId).zip(kinds) {
            reports.record(server, report(server, kind).unwrap());
        }
        stance(&reports.voters(&quorums, ServerId(1), &own), search(true))
    };
    assert_eq!(beside([Sure(1), EmptyJava, EmptyJava]), Stance::Second(ServerId(1), end(3)));
    assert_eq!(beside([Sure(1), Sure(1), Sure(1)]), Stance::Abstain);
}

#[test]
fn with_all_present_the_best_readable_history_of_the_ensemble_gets_a_quorum() {
    let counter = |kind| match kind {
        Kind::Sure(at) | Kind::Unsure(at) | Kind::Java(at) => Some(at),
        Kind::Damaged(1) => Some(0),
        _ => None,
    };
    for_each_table(|kinds, voters| {
        let Some(counters) = kinds.map(counter).into_iter().collect::<Option<Vec<u32>>>() else {
            return;
        };
        let best = counters.iter().copied().max().filter(|best| *best > 0);
        let is_needed =
            kinds.iter().filter(|it| matches!(it, Kind::Sure(_) | Kind::Java(_))).count() < 2;
        let is_best = counters[1..].iter().all(|other| *other < counters[0]);
        if let (Kind::Unsure(_) | Kind::Damaged(_), Some(best)) = (kinds[0], best)
            && (is_needed || is_best)
        {
            let seconds_it =
                matches!(stance(voters, search(true)), Stance::Second(_, it) if it == end(best));
            assert!(seconds_it, "{kinds:?}");
        }
    });
}

#[test]
fn a_commit_that_only_damaged_files_may_have_waits_for_an_operator() {
    with_voters([Kind::Unsure(1), Kind::Damaged(3), Kind::Sure(2)], |voters| {
        assert_eq!(stance(voters, search(true)), Stance::Abstain);
        assert!(matches!(wait_reason(voters, search(true)), Some(Notice::Waiting { .. })));
    });
}

#[test]
fn a_server_that_has_given_way_votes_for_no_shorter_history_and_stands_in_the_end() {
    for_each_table(|kinds, voters| {
        let Kind::GivenWay(at) = kinds[0] else { return };
        match [false, true].map(|has_waited| stance(voters, search(has_waited))) {
            [Stance::StandBack, Stance::Stand] => {
                assert!(at > 2 || !kinds.contains(&Kind::Sure(2)), "{kinds:?}");
            }
            [Stance::Second(candidate, its), later] => {
                assert!(its >= end(at) && later == Stance::Second(candidate, its), "{kinds:?}");
                let kind = kinds[candidate.0 as usize - 1];
                assert!(!matches!(kind, Kind::OtherEnsemble | Kind::GivenWay(_)), "{kinds:?}");
            }
            other => panic!("{kinds:?}: {other:?}"),
        }
    });
}

#[test]
fn a_server_that_has_given_way_does_not_vote_for_one_that_stands_back() {
    let [own, better, equal] = [(1, Kind::GivenWay(1)), (2, Kind::Sure(2)), (3, Kind::Sure(1))]
        .map(|(id, kind)| report(ServerId(id), kind));
    let stands_back = better.map(|report| Report { vote: None, ..report });
    let beside = |third| {
        with_reports([own.clone(), stands_back.clone(), third], |it| stance(it, search(true)))
    };
    assert_eq!(beside(equal), Stance::Second(ServerId(3), end(1)));
    let java_that_votes_for_it = report(ServerId(2), Kind::Java(2));
    assert_eq!(beside(java_that_votes_for_it), Stance::Stand);
}

#[test]
fn a_server_that_has_given_way_keeps_its_vote_for_a_voter_that_has_chosen_it() {
    let [me, other] = [1, 2].map(ServerId);
    let stance_after_voting_for = |candidate| {
        let own =
            Report { vote: Some((candidate, end(1))), ..report(me, Kind::GivenWay(1)).unwrap() };
        let (state, vote) = (ServerState::Following, Some((me, end(1))));
        let follower = Report { state, vote, ..report(other, Kind::Sure(1)).unwrap() };
        with_reports([Some(own), Some(follower), None], |voters| stance(voters, search(true)))
    };
    assert_eq!(stance_after_voting_for(other), Stance::Second(other, end(1)));
    assert_eq!(stance_after_voting_for(me), Stance::Stand);
}

/// Java answers nobody in its own round, so a server that stood back for its silence would never stand again.
#[test]
fn an_old_vote_of_a_java_server_still_counts_towards_a_quorum() {
    let own = Report { at_ms: 600_000, ..report(ServerId(1), Kind::Sure(1)).unwrap() };
    let all = [Some(own), report(ServerId(2), Kind::Java(1)), None];
    assert_eq!(with_reports(all, |voters| stance(voters, search(true))), Stance::Stand);
}

#[test]
fn data_and_a_server_that_has_never_had_a_node_name_the_voter_that_they_wait_for() {
    use Kind::{Absent, NeverUsed, Sure};
    for kinds in [[Sure(1), NeverUsed, Absent], [NeverUsed, Sure(1), Absent]] {
        let reason = with_voters(kinds, |voters| wait_reason(voters, search(true)));
        assert!(matches!(reason, Some(Notice::Waiting { absent, .. }) if absent == [ServerId(3)]));
    }
}

#[test]
fn both_sides_of_a_conflict_know_why_they_wait() {
    let restored = report(ServerId(2), Kind::Restored);
    let mut without_id = report(ServerId(1), Kind::Sure(1)).unwrap();
    without_id.status.as_mut().unwrap().ensemble = None;
    for all in
        [[Some(without_id.clone()), restored.clone(), None], [restored, Some(without_id), None]]
    {
        let reason = with_reports(all, |voters| wait_reason(voters, search(true)));
        assert!(matches!(reason, Some(Notice::StaysOut { .. })), "{reason:?}");
    }
}

#[test]
fn restored_data_never_stands_against_a_java_voter_with_data() {
    for_each_table(|kinds, voters| {
        if kinds[0] == Kind::Restored && kinds.contains(&Kind::Java(2)) {
            assert_eq!(stance(voters, search(true)), Stance::StandBack, "{kinds:?}");
            assert!(matches!(wait_reason(voters, search(true)), Some(Notice::StaysOut { .. })));
        }
    });
    let beside =
        |other| with_voters([Kind::Restored, other, Kind::Absent], |it| stance(it, search(true)));
    assert_eq!([Kind::Absent, Kind::EmptyJava].map(beside), [Stance::StandBack, Stance::Stand]);
    for other in [Kind::Sure(1), Kind::Damaged(1)] {
        let mut all = [(1, Kind::Restored), (2, other), (3, Kind::Absent)]
            .map(|(id, kind)| report(ServerId(id), kind));
        let status = all[1].as_mut().unwrap().status.as_mut().unwrap();
        status.ensemble.take_if(|_| other == Kind::Damaged(1));
        let found = with_reports(all, |it| stance(it, search(true)));
        assert_eq!(found, Stance::StandBack, "the absent voter may be Java");
    }
}

#[test]
fn restored_data_that_has_met_java_data_does_not_replace_it_with_the_vote_of_an_empty_server() {
    let search = Search { was_opposed: true, ..search(true) };
    with_voters([Kind::Restored, Kind::EmptyJava, Kind::Absent], |voters| {
        assert_eq!(stance(voters, search), Stance::StandBack);
        assert!(matches!(wait_reason(voters, search), Some(Notice::Waiting { .. })));
    });
    let mut all = [Kind::Restored, Kind::EmptyJava, Kind::Absent].map(|it| report(ServerId(2), it));
    let restored = all[0].as_ref().unwrap().history_end();
    all[1].as_mut().unwrap().vote = Some((ServerId(3), restored));
    let found = with_reports(all, |voters| stance(voters, search));
    assert_eq!(found, Stance::StandBack, "Java may only repeat the vote of a restored server");
    for others in [[Kind::EmptyJava, Kind::EmptyJava], [Kind::Restored, Kind::Absent]] {
        let found = with_voters([Kind::Restored, others[0], others[1]], |it| stance(it, search));
        assert_eq!(found, Stance::Stand, "{others:?}");
    }
}

#[test]
fn restored_data_does_not_shut_out_a_voter_with_data_by_the_vote_of_java() {
    use Kind::{EmptyJava, Restored, Sure};
    with_voters([Restored, EmptyJava, Sure(1)], |voters| {
        assert!(is_opposed(voters));
        assert_eq!(stance(voters, search(true)), Stance::StandBack);
    });
    let of_quorum = with_voters([Restored, Restored, Sure(1)], |it| stance(it, search(true)));
    assert_eq!(of_quorum, Stance::Stand);
}

#[test]
fn restored_data_that_was_opposed_votes_for_a_java_voter_with_the_same_restore() {
    for third in [Kind::Sure(1), Kind::Absent] {
        let mut all = [(1, Kind::Restored), (2, Kind::EmptyJava), (3, third)]
            .map(|(id, kind)| report(ServerId(id), kind));
        let restored = all[0].as_ref().unwrap().history_end();
        all[1].as_mut().unwrap().vote = Some((ServerId(2), restored));
        let search = Search { was_opposed: true, ..search(true) };
        let found = with_reports(all, |voters| stance(voters, search));
        assert_eq!(found, Stance::Second(ServerId(2), restored), "{third:?}");
    }
}

#[test]
fn an_ensemble_that_lacks_a_sure_voter_names_the_absent_one_beside_a_foreign_one() {
    let quorums = Quorums::new(Verifier::majority((1..=5).map(ServerId)).unwrap());
    let mut reports = Reports::default();
    for (server, kind) in [(2, Kind::Sure(1)), (3, Kind::Unsure(1)), (4, Kind::OtherEnsemble)] {
        reports.record(ServerId(server), report(ServerId(server), kind).unwrap());
    }
    let own = report(ServerId(1), Kind::Sure(1)).unwrap();
    let reason = wait_reason(&reports.voters(&quorums, ServerId(1), &own), search(true));
    assert!(matches!(reason, Some(Notice::Waiting { absent, .. }) if absent == [ServerId(5)]));
}

#[test]
fn restored_data_stays_out_of_a_java_ensemble_that_was_empty_at_its_election() {
    let java =
        Report { state: ServerState::Leading, ..report(ServerId(2), Kind::EmptyJava).unwrap() };
    with_reports([report(ServerId(1), Kind::Restored), Some(java), None], |voters| {
        assert_eq!(stance(voters, search(true)), Stance::StandBack);
        assert!(matches!(wait_reason(voters, search(true)), Some(Notice::StaysOut { .. })));
    });
}

#[test]
fn standalone_data_stays_out_of_an_ensemble_without_nodes_also_once_it_is_unsure() {
    let unused = report(ServerId(2), Kind::NeverUsed).unwrap();
    for integrity in [Integrity::New, Integrity::Unsure] {
        let mut own = report(ServerId(1), Kind::Standalone).unwrap();
        own.status.as_mut().unwrap().integrity = integrity;
        assert!(is_foreign(&unused, &own), "{integrity:?}");
    }
}

#[test]
fn a_member_without_nodes_does_not_give_way_to_an_emptied_one_that_is_being_filled() {
    let mut filled = report(ServerId(2), Kind::Standalone).unwrap();
    let status = filled.status.as_mut().unwrap();
    (status.integrity, status.accepted) = (Integrity::Unsure, Epoch(4));
    filled.state = ServerState::Following;
    let all = [report(ServerId(1), Kind::NeverUsed), Some(filled), None];
    assert_eq!(with_reports(all, distrust), None);
}

#[test]
fn only_a_server_without_nodes_or_a_leader_gives_up_its_vote_and_only_beside_history() {
    use Kind::{Absent, Empty, EmptyJava, NeverUsed, OtherEnsemble, Restored, Standalone};
    for_each_table(|kinds, voters| {
        let others = &kinds[1..];
        let expected = match kinds[0] {
            Empty => others.iter().any(|it| ![Absent, Empty, EmptyJava, Standalone].contains(it)),
            Standalone => others.iter().any(|it| {
                matches!(it, Kind::Sure(_) | Kind::GivenWay(_) | Kind::Java(_) | OtherEnsemble)
            }),
            NeverUsed if others.contains(&Absent) => false,
            NeverUsed => others.iter().any(|it| {
                matches!(it, Kind::Sure(_) | Kind::Unsure(_) | Kind::GivenWay(_))
                    || [Standalone, Restored, OtherEnsemble].contains(it)
            }),
            _ => false,
        };
        assert_eq!(distrust(voters).is_some(), expected, "{kinds:?}");
        if kinds[0] == Standalone && !expected {
            assert_eq!(stance(voters, search(false)), Stance::Stand, "{kinds:?}");
        }
    });
}

#[test]
fn a_member_without_nodes_leaves_its_ensemble_for_a_leader_but_not_for_a_wrong_volume() {
    let leaves = |state, third: Option<Report>| {
        let mut own = report(ServerId(1), Kind::NeverUsed).unwrap();
        own.status.as_mut().unwrap().ensemble = Some(EnsembleId { value: 1, is_confirmed: true });
        let other = Report { state, ..report(ServerId(2), Kind::OtherEnsemble).unwrap() };
        assert!(is_foreign(&other, &own), "it takes no vote from there meanwhile");
        with_reports([Some(own), Some(other), third], distrust).is_some()
    };
    assert!(!leaves(ServerState::Looking, None));
    assert!(!leaves(ServerState::Looking, report(ServerId(3), Kind::Sure(1))));
    assert!(leaves(ServerState::Leading, None));
}

#[test]
fn a_promise_alone_is_no_history() {
    let [own, mut other] = [1, 2].map(|id| report(ServerId(id), Kind::Empty).unwrap());
    let status = other.status.as_mut().unwrap();
    (status.integrity, status.accepted) = (Integrity::Intact, Epoch(1));
    assert_eq!(with_reports([Some(own), Some(other), None], distrust), None);
}

#[test]
fn a_java_vote_for_a_lost_history_is_not_the_best_history() {
    let best_if_java_votes_for = |candidate| {
        let mut java = report(ServerId(3), Kind::Java(2)).unwrap();
        java.vote = Some((ServerId(candidate), end(2)));
        let [own, other] = [1, 2].map(|id| report(ServerId(id), Kind::Unsure(1)));
        with_reports([own, other, Some(java)], |voters| best_history(voters, false))
    };
    assert_eq!([1, 3].map(best_if_java_votes_for), [None, Some((ServerId(3), end(2)))]);
}

#[test]
fn a_leader_is_deserted_only_by_a_quorum_that_waits_now() {
    let leader = ServerId(3);
    let voter = |state, waits: bool, at_ms| {
        let mut report = report(ServerId(1), Kind::Sure(1)).unwrap();
        let health = Health { waits_for: waits.then_some(leader), ..Health::default() };
        report.status.as_mut().unwrap().health = Some(health);
        let vote = (state == ServerState::Following).then_some((leader, end(1)));
        Some(Report { state, at_ms, vote, ..report })
    };
    for state in [ServerState::Following, ServerState::Looking] {
        for [waits_here, waits_there, is_old] in
            (0..8).map(|bits| [1, 2, 4].map(|bit| bits & bit != 0))
        {
            let own = voter(ServerState::Following, waits_here, 1000);
            let other = voter(state, waits_there, if is_old { 299 } else { 300 });
            let [found, if_cut_off] = with_reports([own, other, None], |voters| {
                [false, true].map(|was_cut_off| is_deserted(voters, leader, 700, was_cut_off, true))
            });
            let expected = waits_here && !is_old && (waits_there || state == ServerState::Looking);
            assert_eq!(found, expected, "{state:?} {waits_here} {waits_there} {is_old}");
            assert_eq!(if_cut_off, expected && state == ServerState::Looking);
        }
    }
    for (kind, can_elect) in [(Kind::Sure(1), true), (Kind::OtherEnsemble, false)] {
        let all = [voter(ServerState::Following, true, 0), report(ServerId(2), kind), None];
        let found = with_reports(all, |voters| is_deserted(voters, leader, 700, false, true));
        assert_eq!(found, can_elect, "{kind:?}");
    }
    for complains in [false, true] {
        let mut unproven = voter(ServerState::Looking, complains, 0).unwrap();
        unproven.status.as_mut().unwrap().health.as_mut().unwrap().is_unproven = true;
        let all = [voter(ServerState::Following, true, 0), Some(unproven), None];
        let found = with_reports(all, |voters| {
            [false, true].map(|needs_proof| is_deserted(voters, leader, 700, false, needs_proof))
        });
        assert_eq!(found, [true, false], "{complains}");
    }
    let mut complaining = voter(ServerState::Looking, true, 0).unwrap();
    complaining.status.as_mut().unwrap().ensemble =
        Some(EnsembleId { value: 3, is_confirmed: true });
    let all = [voter(ServerState::Following, true, 0), Some(complaining), None];
    assert!(!with_reports(all, |voters| is_deserted(voters, leader, 700, false, true)));
}
