//! Quorum SASL authentication.

use std::collections::BTreeMap;
use std::sync::Arc;

use credentials::Authenticator;
use proto::{ServerId, Zxid};
use quorum_net::{LeaderEvent, LearnerEvent, QuorumSasl};
use sasl::{Credentials, LoginConfig, Users};
use zab::leader::Item;
use zab::wire::FromLearner;

use crate::common::*;
use crate::learners::{commit, connected, follow_with, lead_with};

/// A server that accepts the user zk, and authenticates with this password, if any.
pub fn sasl(is_required: bool, password: Option<&str>) -> QuorumSasl {
    let logins =
        "S { org.apache.zookeeper.server.auth.DigestLoginModule required user_zk=secret; };";
    let users = Users::of_section(&LoginConfig::parse(logins, |_| None).unwrap(), "S").unwrap();
    let authenticator = Authenticator::Passwords(Arc::new(users));
    let identity = password
        .map(|password| Credentials { user: "zk".into(), password: password.into() }.into());
    QuorumSasl { authenticator, hosts: Arc::default(), is_required, identity }
}

/// Votes go both ways between two servers.
#[track_caller]
fn vote_with_each_other(first: QuorumSasl, second: QuorumSasl) {
    let slots: BTreeMap<i64, _> = (1..=2).map(|id| (id, endpoint())).collect();
    let (one, from_two) = start_with(1, &slots, |one| one.sasl = Some(Arc::new(first)));
    let (two, from_one) = start_with(2, &slots, |two| two.sasl = Some(Arc::new(second)));
    one.notify(ServerId(2), vote(7));
    two.notify(ServerId(1), vote(8));
    wait_for_vote(&from_one, 1, 7);
    wait_for_vote(&from_two, 2, 8);
}

#[test]
fn authenticated_servers_exchange_votes() {
    vote_with_each_other(sasl(true, Some("secret")), sasl(true, Some("secret")));
}

#[test]
fn authentication_is_optional_during_a_rolling_upgrade() {
    vote_with_each_other(sasl(false, None), sasl(false, Some("secret")));
    vote_with_each_other(sasl(false, Some("secret")), sasl(false, None));
}

#[test]
fn unauthenticated_servers_are_rejected() {
    let slots: BTreeMap<i64, _> = (1..=2).map(|id| (id, endpoint())).collect();
    let required = sasl(true, Some("secret"));
    let (_one, _events) = start_with(1, &slots, |one| one.sasl = Some(Arc::new(required.clone())));
    let unknown_peer = connect(&slots[&1]);
    say(&unknown_peer, &initial_message(2, &slots[&2]));
    say(&unknown_peer, &framed(&vote(7)));
    expect_end(&unknown_peer);

    let endpoint = endpoint();
    let (_leader, from_learners) = lead_with(&endpoint, Some(required));
    let unknown_peer = connect(&endpoint);
    say(&unknown_peer, &[0; 40]);
    expect_end(&unknown_peer);
    let (_link, from_leader) = follow_with(&endpoint, Some(sasl(true, Some("other"))));
    let why = wait_for(&from_leader, |event| match event {
        LeaderEvent::Disconnected(why) => Some(why),
        _ => None,
    });
    assert!(why.contains("authentication rejected"), "{why}");
    assert!(from_learners.try_recv().is_err(), "nobody has become a learner");
}

/// Covers a learner that authenticates, and one whose first bytes are only peeked at.
#[test]
fn packets_flow_with_and_without_authentication() {
    for (is_required, password) in [(true, Some("secret")), (false, None)] {
        let endpoint = endpoint();
        let (leader, from_learners) = lead_with(&endpoint, Some(sasl(is_required, None)));
        let (link, from_leader) = follow_with(&endpoint, Some(sasl(is_required, password)));
        link.send(vec![FromLearner::Ack { zxid: Zxid::new(1, 1) }]);
        let learner = connected(&from_learners);
        leader.send(learner, vec![Item::Packet(commit(1))]);
        wait_for(&from_learners, |event| match event {
            LearnerEvent::Packets(_, packets) => {
                assert_eq!(packets, [FromLearner::Ack { zxid: Zxid::new(1, 1) }]);
                Some(())
            }
            _ => None,
        });
        wait_for(&from_leader, |event| match event {
            LeaderEvent::Packets(packets) => {
                assert_eq!(packets, [commit(1)]);
                Some(())
            }
            _ => None,
        });
    }
}
