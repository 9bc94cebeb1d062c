//! A leader that is elected, and that its followers do not reach.

use proto::ServerId;
use zab::member::{Input, Member, Output, Recovered, Settings};
use zab::wire::{ConfigText, Notification};
use zab::{ServerState, learner};

use super::leading::LAST;
use super::{Upto, position, three_voters};

const LEADER: ServerId = ServerId(3);

fn vote_of(from: i64) -> Input {
    vote_in_round(from, 1)
}

fn vote_in_round(from: i64, round: i64) -> Input {
    let notification = Notification {
        state: ServerState::Looking,
        leader: LEADER,
        zxid: LAST,
        round,
        peer_epoch: 1,
        version: Notification::VERSION,
        config: None,
        proposed: None,
        status: None,
    };
    Input::Notification { from: ServerId(from), notification }
}

fn drained() -> Input {
    Input::Drained(Recovered { position: position(1, 1, LAST), ..Recovered::default() })
}

/// Server 1, which receives this after the leader's own vote.
fn follower(inputs: impl IntoIterator<Item = Input>) -> Member {
    let config = ConfigText::new("version=0");
    let mut member = Member::new(ServerId(1), Settings::default(), three_voters(), config);
    for input in [drained(), vote_of(3)].into_iter().chain(inputs) {
        member.handle(0, input, &Upto(LAST));
    }
    assert_eq!(member.state(), ServerState::Following);
    member
}

/// Whether it still follows a second later.
fn follows_on(inputs: impl IntoIterator<Item = Input>) -> bool {
    let mut member = follower(inputs);
    member.handle(1000, Input::Timeout, &Upto(LAST));
    member.state() == ServerState::Following
}

#[test]
fn a_leader_that_answers_at_neither_port_is_soon_given_up() {
    assert!(!follows_on([vote_of(2), Input::LinkDown(LEADER)]));
    assert!(!follows_on([Input::LinkDown(LEADER), vote_of(2)]));
}

#[test]
fn one_that_answers_at_either_is_not() {
    let connected = || Input::Learner(learner::Input::Connected);
    assert!(follows_on([vote_of(2), Input::LinkDown(ServerId(2))]));
    assert!(follows_on([vote_of(2), Input::LinkDown(LEADER), Input::LinkUp(LEADER)]));
    assert!(follows_on([vote_of(2), Input::LinkDown(LEADER), connected()]));
    assert!(follows_on([vote_of(2), connected(), Input::LinkDown(LEADER)]));
}

#[test]
fn a_leader_that_looks_again_is_soon_given_up() {
    assert!(!follows_on([vote_of(2), vote_in_round(3, 2)]));
    assert!(follows_on([vote_of(2), vote_of(3)]), "it has not counted the votes yet");
    assert!(follows_on([vote_of(2), vote_in_round(2, 2)]));
}

#[test]
fn failed_attempts_to_follow_are_repeated_with_backoff() {
    let mut member = follower([vote_of(2)]);
    for round in 2..=4 {
        let settled =
            [(3, ServerState::Leading), (2, ServerState::Following)].map(|(from, state)| {
                let Input::Notification { from, notification } = vote_in_round(from, round) else {
                    unreachable!()
                };
                Input::Notification { from, notification: Notification { state, ..notification } }
            });
        for input in
            [Input::Learner(learner::Input::Disconnected), drained()].into_iter().chain(settled)
        {
            member.handle(0, input, &Upto(LAST));
        }
    }
    let delays = std::iter::from_fn(|| member.poll_output()).filter_map(|output| match output {
        Output::Follow { backoff_ms, .. } => Some(backoff_ms),
        _ => None,
    });
    assert_eq!(delays.collect::<Vec<_>>(), [0, 0, 50, 100]);
}

/// Server 3 after a restart, elected by votes that were sent to it before.
fn leads_on(answers: &[(i64, ServerState, i64)]) -> bool {
    let config = ConfigText::new("version=0");
    let mut member = Member::new(LEADER, Settings::default(), three_voters(), config);
    for input in [drained(), vote_of(1), vote_of(2)] {
        member.handle(0, input, &Upto(LAST));
    }
    assert_eq!(member.state(), ServerState::Leading);
    for &(from, state, peer_epoch) in answers {
        let Input::Notification { from, notification } = vote_of(from) else { unreachable!() };
        let notification = Notification { state, leader: ServerId(1), peer_epoch, ..notification };
        member.handle(1, Input::Notification { from, notification }, &Upto(LAST));
    }
    member.state() == ServerState::Leading
}

#[test]
fn a_server_elected_by_old_votes_gives_up_when_a_quorum_has_another_leader() {
    use ServerState::{Following, Leading};
    assert!(!leads_on(&[(1, Leading, 2), (2, Following, 2)]));
    assert!(leads_on(&[(1, Leading, 2)]), "server 2 may still follow it");
    assert!(leads_on(&[(1, Leading, 1), (2, Following, 1)]), "its predecessor in a transfer");
}
