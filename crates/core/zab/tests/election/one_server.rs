//! One election of server 1 of 3, with scripted inputs.

use membership::quorum::{Quorums, Verifier};
use proto::{ServerId, Zxid};
use zab::ServerState;
use zab::election::{Election, Input, Output, Settings};
use zab::wire::{ConfigText, Notification};

use super::cluster::{history_end, voters};

fn server_1() -> Election {
    let config = ConfigText::new("version=0");
    let mut election = Election::new(ServerId(1), Settings::default(), voters(3), config);
    election.handle(0, Input::Start { history_end: history_end(1, 5) });
    drain(&mut election);
    election
}

fn drain(election: &mut Election) -> Vec<Output> {
    std::iter::from_fn(|| election.poll_output()).collect()
}

fn vote(state: ServerState, leader: i64, round: i64) -> Notification {
    Notification {
        state,
        leader: ServerId(leader),
        zxid: Zxid(5),
        round,
        peer_epoch: 1,
        version: 2,
        config: Some(ConfigText::new("version=0")),
        proposed: None,
        status: None,
    }
}

fn tell(election: &mut Election, from: i64, notification: Notification) -> Vec<Output> {
    election.handle(1, Input::Notification { from: ServerId(from), notification });
    drain(election)
}

fn decided(outputs: &[Output]) -> Option<(ServerState, i64, i64)> {
    outputs.iter().find_map(|output| match output {
        Output::Decided { state, vote } => Some((*state, vote.leader.0, vote.round)),
        _ => None,
    })
}

/// ZOOKEEPER-3537: a quorum that follows a server that does not report LEADING is not enough.
#[test]
fn a_dead_leader_is_not_elected_by_its_followers() {
    let mut election = server_1();
    tell(&mut election, 2, vote(ServerState::Following, 3, 1));
    let got = tell(&mut election, 3, vote(ServerState::Following, 3, 1));
    assert_eq!(decided(&got), None);
    let got = tell(&mut election, 3, vote(ServerState::Leading, 3, 1));
    assert_eq!(decided(&got), Some((ServerState::Following, 3, 1)));
}

#[test]
fn a_voter_with_a_longer_list_joins_a_leader_that_lists_it_and_has_a_quorum() {
    let joins = |own_count, leaders_list: &[i64], followers: &[i64]| {
        let config = ConfigText::new("version=0");
        let mut election =
            Election::new(ServerId(1), Settings::default(), voters(own_count), config);
        election.handle(0, Input::Start { history_end: history_end(1, 5) });
        let line = |id| format!("server.{id}=zk{id}:2888:3888:participant\n");
        let list = leaders_list.iter().map(line).collect::<String>() + "version=0";
        let config = Some(ConfigText::new(&list));
        let leading = Notification { config, ..vote(ServerState::Leading, 3, 7) };
        let mut got = tell(&mut election, 3, leading);
        for follower in followers {
            got.extend(tell(&mut election, *follower, vote(ServerState::Following, 3, 7)));
        }
        decided(&got) == Some((ServerState::Following, 3, 7))
    };
    assert!(joins(4, &[1, 2, 3], &[2]));
    assert!(joins(5, &[1, 2, 3], &[2]));
    assert!(!joins(4, &[1, 2, 3, 4], &[2]), "the leader has no quorum of its own list");
    assert!(!joins(3, &[1, 2, 3], &[]), "nobody follows the leader");
    assert!(!joins(3, &[3], &[]), "the leader does not list this server");
    assert!(!joins(7, &[1, 2, 3], &[2]), "the three are no quorum of this server's list");
}

/// ZOOKEEPER-1514: a server that others follow in an older round does not lead in that round.
#[test]
fn nobody_leads_in_a_round_that_is_over() {
    let mut election = server_1();
    for _ in 0..3 {
        election.handle(1, Input::Stop);
        election.handle(1, Input::Start { history_end: history_end(1, 5) });
    }
    drain(&mut election);
    assert_eq!(election.round(), 4);
    tell(&mut election, 2, vote(ServerState::Following, 1, 2));
    let got = tell(&mut election, 3, vote(ServerState::Following, 1, 2));
    assert_eq!(decided(&got), None);
    assert_eq!(election.round(), 4);
}

#[test]
fn a_server_never_votes_for_itself_with_a_history_that_it_lacks() {
    let mut election = server_1();
    for round in [18, 19] {
        let old = Notification { zxid: Zxid(9), ..vote(ServerState::Looking, 1, round) };
        let got = [tell(&mut election, 2, old.clone()), tell(&mut election, 3, old)].concat();
        for output in &got {
            if let Output::Send { notification, .. } = output {
                assert_eq!(notification.zxid, Zxid(5));
            }
        }
        assert_eq!((election.round(), decided(&got)), (19, None));
    }
}

#[test]
fn a_vote_of_an_older_round_is_answered_and_not_counted() {
    let mut election = server_1();
    election.handle(1, Input::Stop);
    election.handle(1, Input::Start { history_end: history_end(1, 5) });
    drain(&mut election);
    let got = tell(&mut election, 2, vote(ServerState::Looking, 3, 1));
    assert!(
        matches!(&got[..], [Output::Send { to: ServerId(2), notification }] if notification.round == 2
            && notification.leader == ServerId(1)),
        "{got:?}"
    );
}

#[test]
fn unknown_servers_are_answered_and_not_counted() {
    let mut election = server_1();
    let got = tell(&mut election, 9, vote(ServerState::Looking, 9, 7));
    assert!(matches!(&got[..], [Output::Send { to: ServerId(9), .. }]), "{got:?}");
    let got = tell(&mut election, 2, vote(ServerState::Looking, 9, 7));
    assert_eq!(got, vec![]);
    assert_eq!(election.round(), 1);
}

/// A Java server that has voted for this one leads as soon as a peer reports following it, and does
/// not announce that.
#[test]
fn a_candidate_confirms_its_votes_before_it_leads() {
    let mut election = server_1();
    let got = tell(&mut election, 2, vote(ServerState::Looking, 1, 1));
    assert_eq!(decided(&got), None);
    assert_eq!(election.poll_timeout(), Some(101));
    election.handle(101, Input::Timeout);
    let asks = |output: &Output| matches!(output, Output::Send { to: ServerId(2), .. });
    assert!(drain(&mut election).iter().any(asks));
    // The intervals between its own notifications are unchanged.
    assert_eq!(election.poll_timeout(), Some(200));
    tell(&mut election, 3, vote(ServerState::Following, 2, 1));
    let got = tell(&mut election, 2, vote(ServerState::Leading, 2, 1));
    assert_eq!(decided(&got), Some((ServerState::Following, 2, 1)));
}

/// One of them may have an older server list, by which the other one is a voter.
#[test]
fn two_observers_do_not_answer_each_other_for_ever() {
    let config = ConfigText::new("version=0");
    let mut observer = Election::new(ServerId(8), Settings::default(), voters(3), config);
    observer.handle(0, Input::Start { history_end: None });
    drain(&mut observer);
    let got = tell(&mut observer, 9, vote(ServerState::Looking, 9, 7));
    assert!(matches!(&got[..], [Output::Send { to: ServerId(9), .. }]), "{got:?}");
    assert_eq!(tell(&mut observer, 9, vote(ServerState::Looking, 9, 7)), vec![]);
    // As soon as it has a leader, it is worth asking again.
    tell(&mut observer, 2, vote(ServerState::Following, 3, 1));
    tell(&mut observer, 3, vote(ServerState::Leading, 3, 1));
    let got = tell(&mut observer, 9, vote(ServerState::Looking, 9, 7));
    assert!(matches!(&got[..], [Output::Send { to: ServerId(9), .. }]), "{got:?}");
}

/// Server 3 is to vote by a proposed configuration.
#[test]
fn a_future_voter_leads_only_with_a_later_history() {
    let mut election = server_1();
    let majority = |ids: &[i64]| Verifier::majority(ids.iter().copied().map(ServerId)).unwrap();
    let quorums = Quorums::with_proposed(majority(&[1, 2]), majority(&[1, 2, 3])).into();
    let config = ConfigText::new("version=0");
    election.handle(1, Input::Configured { quorums, config, proposed: None, observes: false });
    drain(&mut election);
    let round = election.round();
    let votes_for = |sent: &[Output]| match sent {
        [Output::Send { notification, .. }, ..] => Some(notification.leader.0),
        _ => None,
    };
    let got = tell(&mut election, 3, vote(ServerState::Looking, 3, round));
    assert_eq!(votes_for(&got), None, "it has no more than this server: {got:?}");
    let more = Notification { zxid: Zxid(6), ..vote(ServerState::Looking, 3, round) };
    let got = tell(&mut election, 3, more);
    assert_eq!(votes_for(&got), Some(3));
}

#[test]
fn votes_are_resent_with_backoff() {
    let mut election = server_1();
    drain(&mut election);
    let mut at = Vec::new();
    for _ in 0..12 {
        let due = election.poll_timeout().expect("an election always has a timeout");
        election.handle(due, Input::Timeout);
        let sent = drain(&mut election);
        assert!(matches!(sent[..], [Output::Reconnect, Output::Send { .. }, Output::Send { .. }]));
        at.push(due);
    }
    let pauses: Vec<_> = at.windows(2).map(|pair| pair[1] - pair[0]).collect();
    assert_eq!(
        pauses,
        [400, 800, 1600, 3200, 6400, 12_800, 25_600, 51_200, 60_000, 60_000, 60_000]
    );
}

#[test]
fn a_settled_server_answers_with_its_vote_and_tells_the_leader() {
    let mut election = server_1();
    tell(&mut election, 2, vote(ServerState::Looking, 1, 1));
    let got = tell(&mut election, 3, vote(ServerState::Looking, 1, 1));
    assert_eq!(decided(&got), Some((ServerState::Leading, 1, 1)));
    election.handle(2, Input::Established { epoch: zab::Epoch(9) });
    let got = tell(&mut election, 2, vote(ServerState::Looking, 2, 8));
    let [
        Output::VoterLooking { voter: ServerId(2), peer_epoch: 1 },
        Output::Send { to: ServerId(2), notification },
    ] = &got[..]
    else {
        panic!("{got:?}");
    };
    assert_eq!(notification.state, ServerState::Leading);
    assert_eq!((notification.leader, notification.round), (ServerId(1), 1));
    assert_eq!(notification.peer_epoch, 9);
    let got = tell(&mut election, 2, vote(ServerState::Following, 1, 1));
    assert_eq!(got, vec![]);
}

#[test]
fn what_comes_between_two_roles_is_kept() {
    let mut election = server_1();
    election.handle(1, Input::Stop);
    assert_eq!(tell(&mut election, 2, vote(ServerState::Looking, 3, 6)), vec![]);
    tell(&mut election, 3, vote(ServerState::Looking, 3, 6));
    election.handle(2, Input::Start { history_end: history_end(1, 5) });
    assert_eq!(decided(&drain(&mut election)), Some((ServerState::Following, 3, 6)));
}

/// An old vote belongs to an election that is over.
#[test]
fn what_a_settled_server_heard_counts_only_for_a_moment() {
    let wait_ms = Settings::default().finalize_wait_ms;
    for (pause_ms, expected) in
        [(wait_ms, Some((ServerState::Following, 2, 8))), (wait_ms + 1, None)]
    {
        let mut election = server_1();
        tell(&mut election, 2, vote(ServerState::Looking, 3, 1));
        tell(&mut election, 3, vote(ServerState::Looking, 3, 1));
        tell(&mut election, 2, vote(ServerState::Looking, 2, 8));
        election.handle(1 + pause_ms, Input::LinkDown(ServerId(3)));
        election.handle(1 + pause_ms, Input::Stop);
        election.handle(1 + pause_ms, Input::Start { history_end: history_end(1, 5) });
        assert_eq!(decided(&drain(&mut election)), expected);
    }
}

#[test]
fn a_newer_configuration_is_reported_while_looking() {
    let settings = Settings { takes_configs: true, ..Settings::default() };
    let config = ConfigText::new("version=0");
    let mut election = Election::new(ServerId(1), settings, voters(3), config);
    election.handle(0, Input::Start { history_end: history_end(1, 5) });
    drain(&mut election);
    let config = Some(ConfigText::new("version=100000001"));
    let newer = Notification { config, ..vote(ServerState::Looking, 1, 1) };
    let got = tell(&mut election, 2, newer.clone());
    let want = Output::NewerConfig { from: ServerId(2), notification: newer };
    assert_eq!(got.first(), Some(&want));
}

/// ZOOKEEPER-1807: observers sent each other their votes, and each held a connection to all others.
#[test]
fn zk1807_only_voters_are_told_without_asking() {
    let config = ConfigText::new("version=0");
    let mut observer = Election::new(ServerId(7), Settings::default(), voters(3), config);
    observer.handle(0, Input::Start { history_end: None });
    let due_ms = observer.poll_timeout().expect("an observer asks again");
    for election in [&mut observer, &mut server_1()] {
        election.handle(due_ms, Input::LinkUp(ServerId(8)));
        election.handle(due_ms, Input::Timeout);
        let sent = drain(election);
        assert!(!sent.is_empty());
        let told = sent.iter().filter_map(|output| match output {
            Output::Send { to, .. } => Some(to.0),
            _ => None,
        });
        assert!(told.into_iter().all(|to| to <= 3), "{sent:?}");
    }
}
