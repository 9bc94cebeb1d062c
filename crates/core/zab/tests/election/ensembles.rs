use membership::quorum::{Group, Quorums, Verifier};
use proptest::prelude::*;
use proto::ServerId;
use zab::Epoch;
use zab::election::Input;

use super::cluster::{Cluster, history_end, voters};

#[test]
fn five_servers_started_in_order_elect_the_third() {
    let mut cluster = Cluster::new(voters(5));
    cluster.start(1, history_end(0, 0));
    cluster.start(2, history_end(0, 0));
    cluster.pass(1000);
    assert_eq!(cluster.roles(), "1 looks, 2 looks");
    cluster.start(3, history_end(0, 0));
    cluster.pass(1000);
    assert_eq!(cluster.roles(), "1 follows 3, 2 follows 3, 3 leads");
    cluster.start(4, history_end(0, 0));
    cluster.start(5, history_end(0, 0));
    cluster.pass(1000);
    assert_eq!(cluster.roles(), "1 follows 3, 2 follows 3, 3 leads, 4 follows 3, 5 follows 3");
}

#[test]
fn of_three_servers_the_second_leads_and_then_the_third() {
    let mut cluster = Cluster::new(voters(3));
    cluster.start(1, history_end(0, 0));
    cluster.start(2, history_end(0, 0));
    cluster.pass(1000);
    cluster.start(3, history_end(0, 0));
    assert_eq!(cluster.roles(), "1 follows 2, 2 leads, 3 follows 2");
    cluster.stop(2);
    cluster.look(1, history_end(1, 7));
    cluster.look(3, history_end(1, 7));
    cluster.pass(200);
    assert_eq!(cluster.roles(), "1 follows 3, 3 leads");
}

#[test]
fn a_voter_alone_leads_at_once() {
    let mut cluster = Cluster::new(voters(1));
    cluster.start(1, history_end(0, 0));
    assert_eq!(cluster.roles(), "1 leads");
}

#[test]
fn epoch_then_zxid_then_id_decide() {
    let mut cluster = Cluster::new(voters(3));
    cluster.start(1, history_end(2, 5));
    cluster.start(2, history_end(1, 9));
    cluster.start(3, history_end(2, 4));
    cluster.pass(300);
    assert_eq!(cluster.roles(), "1 leads, 2 follows 1, 3 follows 1");
}

#[test]
fn all_votes_in_decide_without_waiting() {
    let mut cluster = Cluster::new(voters(3));
    for server in 1..=3 {
        cluster.start(server, history_end(1, 5));
    }
    assert_eq!(cluster.now_ms, 0);
    assert_eq!(cluster.roles(), "1 follows 3, 2 follows 3, 3 leads");
}

#[test]
fn a_voter_that_went_is_not_waited_for() {
    let mut cluster = Cluster::new(voters(3));
    cluster.start(1, history_end(1, 5));
    cluster.start(2, history_end(1, 5));
    for server in [1, 2] {
        cluster.feed(server, Input::LinkUp(ServerId(3)));
        cluster.feed(server, Input::LinkDown(ServerId(3)));
    }
    assert_eq!(cluster.roles(), "1 follows 2, 2 leads");
}

/// Servers that start together are not all there at once. A server that decided without the last of
/// them would follow a server that changes its mind.
#[test]
fn a_voter_that_was_never_there_may_be_about_to_start() {
    let mut cluster = Cluster::new(voters(3));
    cluster.start(1, history_end(1, 5));
    cluster.start(2, history_end(1, 5));
    cluster.feed(1, Input::LinkDown(ServerId(3)));
    cluster.feed(2, Input::LinkDown(ServerId(3)));
    assert_eq!(cluster.roles(), "1 looks, 2 looks");
    cluster.start(3, history_end(1, 5));
    assert_eq!(cluster.roles(), "1 follows 3, 2 follows 3, 3 leads");
}

/// The first to notice has sent its vote before the other one listens.
#[test]
fn the_followers_of_a_dead_leader_elect_without_waiting() {
    for order in [[1, 2], [2, 1]] {
        let mut cluster = Cluster::new(voters(3));
        (1..=3).for_each(|server| cluster.start(server, history_end(1, 5)));
        cluster.pass(60_000);
        cluster.stop(3);
        for server in order {
            cluster.feed(server, Input::LinkDown(ServerId(3)));
            cluster.look(server, history_end(1, 5));
        }
        assert_eq!(cluster.roles(), "1 follows 2, 2 leads", "{order:?}");
    }
}

#[test]
fn observers_are_never_counted() {
    let mut cluster = Cluster::new(voters(3));
    cluster.start(1, history_end(0, 0));
    cluster.start(7, None);
    cluster.start(8, None);
    cluster.pass(5000);
    assert_eq!(cluster.roles(), "1 looks, 7 looks, 8 looks");
    cluster.start(2, history_end(0, 0));
    cluster.pass(70_000);
    assert_eq!(cluster.roles(), "1 follows 2, 2 leads, 7 observes 2, 8 observes 2");
}

/// ZOOKEEPER-479: a server without weight follows and is neither elected nor counted.
#[test]
fn a_server_without_weight_is_never_elected() {
    let ids: Vec<_> = (1..=3).map(ServerId).collect();
    let groups = [Group { id: 1, members: ids.clone() }];
    let verifier = Verifier::hierarchical(ids, &groups, &[(ServerId(3), 0)]).expect("ok");
    let mut cluster = Cluster::new(Quorums::new(verifier));
    cluster.start(3, history_end(5, 99));
    cluster.start(1, history_end(1, 1));
    cluster.pass(2000);
    assert_eq!(cluster.roles(), "1 looks, 3 looks");
    cluster.start(2, history_end(1, 2));
    cluster.pass(2000);
    assert_eq!(cluster.roles(), "1 follows 2, 2 leads, 3 follows 2");
}

/// ZOOKEEPER-261: an empty disk may not elect, but follows the elected leader.
#[test]
fn a_server_with_nothing_loaded_waits_for_others() {
    let mut cluster = Cluster::new(voters(3));
    cluster.start(1, history_end(0, 0));
    cluster.start(2, None);
    cluster.pass(5000);
    assert_eq!(cluster.roles(), "1 looks, 2 looks");
    cluster.start(3, history_end(1, 5));
    cluster.pass(70_000);
    // Until it has the history, it must not be counted among the followers.
    assert_eq!(cluster.roles(), "1 follows 3, 2 observes 3, 3 leads");
}

#[test]
fn a_newcomer_with_more_history_joins_and_does_not_depose() {
    let mut cluster = Cluster::new(voters(3));
    cluster.start(1, history_end(1, 1));
    cluster.start(2, history_end(1, 1));
    cluster.pass(300);
    for server in 1..=2 {
        cluster.feed(server, Input::Established { epoch: Epoch(2) });
    }
    cluster.start(3, history_end(1, 900));
    cluster.pass(300);
    assert_eq!(cluster.roles(), "1 follows 2, 2 leads, 3 follows 2");
}

/// ZOOKEEPER-1732, 1818: members that settled in different rounds report one leader and one epoch,
/// so that a newcomer in any round finds a quorum.
#[test]
fn a_newcomer_finds_members_that_settled_in_different_rounds() {
    let mut cluster = Cluster::new(voters(5));
    for server in 1..=4 {
        cluster.start(server, history_end(1, 1));
    }
    cluster.pass(300);
    assert_eq!(cluster.roles(), "1 follows 4, 2 follows 4, 3 follows 4, 4 leads");
    for server in 1..=4 {
        cluster.feed(server, Input::Established { epoch: Epoch(2) });
    }
    // Server 1 lost its connection twice and came back in its own rounds.
    for _ in 0..2 {
        cluster.look(1, history_end(2, 8));
        cluster.feed(1, Input::Established { epoch: Epoch(2) });
    }
    cluster.stop(2);
    cluster.start(2, history_end(2, 8));
    cluster.feed(2, Input::Established { epoch: Epoch(2) });
    cluster.start(5, history_end(1, 1));
    assert_eq!(cluster.roles(), "1 follows 4, 2 follows 4, 3 follows 4, 4 leads, 5 follows 4");
}

/// Server 1 still gets the snapshot and does not know the new epoch. Its long transfer must not
/// block others from joining: without server 2 no write could commit until it ends.
#[test]
fn a_newcomer_joins_while_another_member_is_synchronized() {
    let mut cluster = Cluster::new(voters(3));
    for server in 1..=3 {
        cluster.start(server, history_end(1, 1));
    }
    for server in 1..=3 {
        cluster.feed(server, Input::Stop);
    }
    for server in 1..=3 {
        cluster.look(server, history_end(1, 1));
    }
    for server in 2..=3 {
        cluster.feed(server, Input::Established { epoch: Epoch(2) });
    }
    cluster.stop(2);
    cluster.start(2, history_end(2, 8));
    assert_eq!(cluster.roles(), "1 follows 3, 2 follows 3, 3 leads");
}

/// Reconnecting resends the vote, without waiting for the next interval.
#[test]
fn a_link_that_comes_back_carries_the_vote() {
    let mut cluster = Cluster::new(voters(3));
    cluster.cut(1, 2);
    cluster.start(1, history_end(1, 1));
    cluster.start(2, history_end(1, 1));
    cluster.pass(30_000);
    assert_eq!(cluster.roles(), "1 looks, 2 looks");
    let mut healed = Cluster::new(voters(3));
    healed.now_ms = cluster.now_ms;
    healed.running = std::mem::take(&mut cluster.running);
    healed.feed(1, Input::LinkUp(ServerId(2)));
    healed.feed(2, Input::LinkUp(ServerId(1)));
    healed.pass(200);
    assert_eq!(healed.roles(), "1 follows 2, 2 leads");
}

proptest! {
    /// For any histories and running servers, a majority elects its best, and all running servers
    /// agree (ZOOKEEPER-1419).
    #[test]
    fn a_majority_elects_its_best(
        histories in prop::collection::vec((0i64..3, 0i64..3), 5),
        order in Just((1i64..=5).collect::<Vec<_>>()).prop_shuffle(),
        running in 3usize..=5,
    ) {
        let mut cluster = Cluster::new(voters(5));
        for server in &order[..running] {
            let (epoch, zxid) = histories[*server as usize - 1];
            cluster.start(*server, history_end(epoch, zxid));
        }
        cluster.pass(1000);
        let leader = cluster.decided.values().next().expect("somebody decided").1;
        prop_assert_eq!(cluster.decided.len(), running);
        prop_assert!(cluster.decided.values().all(|(_, l)| *l == leader));
        // The first three decide in a race with those that come later only if they are enough.
        let rank = |s: &i64| (histories[*s as usize - 1], *s);
        let best_of_first = order[..3].iter().max_by_key(|s| rank(s)).expect("three");
        let best_of_all = order[..running].iter().max_by_key(|s| rank(s)).expect("three");
        prop_assert!(rank(&leader) >= rank(best_of_first) && rank(&leader) <= rank(best_of_all));
    }
}
