//! Elections of two, of which an oracle may let one lead alone.

use zab::election::Input;

use super::cluster::{Cluster, history_end, voters};

/// The oracle repeats its answer five times a second, and each grant holds for two.
fn pass_with_oracle(cluster: &mut Cluster, server: i64, grants: bool, ms: i64) {
    for _ in 0..ms / 200 {
        let until_ms = cluster.now_ms + if grants { 2000 } else { 0 };
        cluster.feed(server, Input::Oracle { until_ms });
        cluster.pass(200);
    }
}

#[test]
fn one_of_two_leads_alone_only_if_the_oracle_says_so() {
    let mut cluster = Cluster::new(voters(2));
    cluster.start(1, history_end(1, 7));
    pass_with_oracle(&mut cluster, 1, false, 10_000);
    assert_eq!(cluster.roles(), "1 looks");
    pass_with_oracle(&mut cluster, 1, true, 1000);
    assert_eq!(cluster.roles(), "1 leads");
}

#[test]
fn of_three_none_leads_alone_whatever_the_oracle_says() {
    let mut cluster = Cluster::new(voters(3));
    cluster.start(1, history_end(1, 7));
    pass_with_oracle(&mut cluster, 1, true, 10_000);
    assert_eq!(cluster.roles(), "1 looks");
}

/// Java's server elects itself after 200 ms, and what only the other one had is lost.
#[test]
fn a_reachable_voter_counts_before_the_oracle() {
    let mut cluster = Cluster::new(voters(2));
    cluster.start(1, history_end(1, 7));
    pass_with_oracle(&mut cluster, 1, true, 800);
    assert_eq!(cluster.roles(), "1 looks");
    cluster.start(2, history_end(1, 9));
    cluster.pass(1000);
    assert_eq!(cluster.roles(), "1 follows 2, 2 leads");
}

#[test]
fn an_expired_oracle_grant_elects_nobody() {
    let mut cluster = Cluster::new(voters(2));
    cluster.start(1, history_end(1, 7));
    cluster.feed(1, Input::Oracle { until_ms: 900 });
    cluster.pass(60_000);
    assert_eq!(cluster.roles(), "1 looks");
}

#[test]
fn whoever_comes_back_joins_the_one_that_leads_alone() {
    let mut cluster = Cluster::new(voters(2));
    cluster.start(1, history_end(1, 7));
    pass_with_oracle(&mut cluster, 1, true, 2000);
    cluster.start(2, history_end(1, 9));
    pass_with_oracle(&mut cluster, 2, false, 1000);
    assert_eq!(cluster.roles(), "1 leads, 2 follows 1");
}
