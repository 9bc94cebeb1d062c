//! A leader that dies between its election and the arrival of its followers.

use proto::ServerId;
use zab::member::{Input, Member, Recovered, Settings};
use zab::wire::{ConfigText, Notification};
use zab::{Epoch, ServerState, learner};

use crate::leading::LAST;
use crate::{Upto, position, three_voters};

const LEADER: ServerId = ServerId(3);

fn vote_of(from: i64) -> Input {
    let notification = Notification {
        state: ServerState::Looking,
        leader: LEADER,
        zxid: LAST,
        round: 1,
        peer_epoch: 1,
        version: Notification::VERSION,
        config: None,
        proposed: None,
    };
    Input::Notification { from: ServerId(from), notification }
}

/// Whether server 1, which hears this behind the leader's own vote, still follows a second later.
fn follows_on(inputs: impl IntoIterator<Item = Input>) -> bool {
    let config = ConfigText::new("version=0");
    let mut member = Member::new(ServerId(1), Settings::default(), three_voters(), config);
    let recovered = Recovered { accepted: Epoch(1), position: Some(position(1, 1, LAST)) };
    for input in [Input::Drained(recovered), vote_of(3)].into_iter().chain(inputs) {
        member.handle(0, input, &Upto(LAST));
    }
    assert_eq!(member.state(), ServerState::Following);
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
