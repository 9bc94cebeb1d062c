//! Bugs of the past, as schedules: how each came about, and that it does not here. The texts are in
//! `schedules/`; `docs/development/regressions.md` has a row for every bug.
#![cfg(not(feature = "planted"))]

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// A path below the root of the workspace.
fn at(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").join(path)
}

fn read(path: &str) -> String {
    fs::read_to_string(at(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

#[track_caller]
fn play(name: &str) {
    let path = format!("crates/test/sim/schedules/{name}.txt");
    if let Err(failure) = sim::play(&read(&path)) {
        panic!("{failure}\n{path}:{}", failure.line);
    }
}

/// Whether `test` is `path::function` and that function is a test there.
fn is_test(test: &str) -> bool {
    let Some((path, function)) = test.split_once("::") else { return false };
    let text = read(path);
    let Some((before, _)) = text.split_once(&format!("fn {function}(")) else { return false };
    let attributes = before.rsplit("\n\n").next().unwrap_or_default();
    ["#[test]", "#[tokio::test]"].iter().any(|mark| attributes.contains(mark))
        || before.contains("proptest! {")
}

#[test]
fn every_known_bug_has_a_test() {
    let page = read("docs/development/regressions.md");
    let is_row = |line: &&str| line.starts_with("| ") && !line.contains("shown by");
    let rows: Vec<_> = page.lines().filter(is_row).filter(|row| !row.contains("---")).collect();
    assert!(rows.len() > 50, "the tables are read");
    let mut named = BTreeSet::new();
    for row in rows {
        let shown_by = row.split('|').nth(3).expect("three columns");
        let tests: Vec<_> = shown_by.split('`').skip(1).step_by(2).collect();
        assert!(!tests.is_empty(), "nothing shows it: {row}");
        for test in tests {
            assert!(NAMES.contains(&test) || is_test(test), "there is no test {test}: {row}");
            named.insert(test);
        }
    }
    let unnamed: Vec<_> = NAMES.iter().filter(|name| !named.contains(*name)).collect();
    assert!(
        unnamed.is_empty(),
        "docs/development/regressions.md does not say what these show: {unnamed:?}"
    );
}

#[test]
fn every_schedule_is_played() {
    let files = fs::read_dir(at("crates/test/sim/schedules")).expect("the schedules can be listed");
    let mut names: Vec<_> = files
        .map(|file| file.expect("a file").path().with_extension(""))
        .filter_map(|path| Some(path.file_name()?.to_str()?.to_owned()))
        .collect();
    names.sort();
    assert_eq!(names, NAMES, "this file lists them all, in order");
}

#[test]
fn reads_are_stale_without_the_setting() {
    for name in ["deposed", "lagging"] {
        let text = read(&format!("crates/test/sim/schedules/linearizable_{name}.txt"));
        let text = text.replace("set linearizable_reads", "set strict_reads");
        let failure = sim::play(&text).expect_err(name);
        assert!(failure.why.contains("C11 linearizable reads"), "{name}: {}", failure.why);
    }
}

macro_rules! schedules {
    ($($name:ident)*) => {
        const NAMES: &[&str] = &[$(stringify!($name),)*];
        $(#[test] fn $name() { play(stringify!($name)); })*
    };
}

schedules! {
    access_java_candidate
    access_java_follower
    access_java_leader
    client_ahead
    copy_moved
    copy_no_vote
    damage_current_epoch
    damage_epoch_end
    damage_log_bit
    damage_log_tail
    damage_log_volume
    damage_majority
    damage_other_ensemble
    damage_other_ensemble_leader
    damage_restore_then_log
    damage_state_file_follower
    damage_state_files
    damage_state_files_observer
    damage_state_then_log
    diverged_copy
    diverged_follower
    diverged_leader
    diverged_leader_restart
    diverged_leader_snapshot
    diverged_no_snapshot
    diverged_tie
    diverged_twice
    early_commit_answers
    early_commit_down
    early_commit_five
    early_commit_java
    early_commit_lost_ack
    early_commit_lost_twice
    early_commit_observer
    early_commit_promoted
    early_commit_reads
    early_commit_reconfig
    early_commit_silent
    early_commit_unlogged
    early_commit_unseen
    early_commit_weights
    early_commit_wiped
    election_voter_leaves
    empty_first_start
    empty_interrupted_start
    empty_majority
    empty_needs_all_voters
    empty_not_new
    epoch_crash_accepted_kill
    epoch_crash_accepted_power
    epoch_crash_current_kill
    epoch_crash_current_power
    epoch_crash_leader
    epoch_dirsync
    expiry_closed_in_reconnect
    expiry_slow_election
    expiry_slow_reconnect
    gray_accused_returns
    gray_all_have_given_way
    gray_blocked_port
    gray_deserted_leader
    gray_detection_off
    gray_failed_election
    gray_frozen_follower
    gray_healed_links
    gray_hung_leader
    gray_hung_leader_at_once
    gray_last_choice_votes
    gray_last_follower_dies
    gray_leader_dies_in_sync
    gray_lone_follower
    gray_needed_last_choice
    gray_new_leader
    gray_no_false_alarm
    gray_overload_ends
    gray_short_epoch_wait
    gray_short_init_limit
    gray_shut_in_voter
    gray_slow_epochs
    gray_small_mtu
    gray_stalled_leader_stuck_voter
    gray_starved
    gray_stuck_voter
    gray_two_have_given_way
    gray_unheard_follower
    gray_unrelated_faults
    gray_voter_fails_in_election
    gray_voter_restarts_in_election
    heartbeat_deaf_leader
    heartbeat_silent_leader
    heartbeat_slow_disks
    keep_blip
    keep_cut_off_leader
    keep_disabled
    keep_full_disk
    keep_held_at_leader
    keep_held_from_follower
    keep_java_leader
    keep_killed
    keep_minority
    keep_minority_with_leader
    keep_minority_with_master
    keep_move_lost
    keep_move_uncommitted
    keep_moved
    keep_moved_to_leader
    keep_moved_to_master
    keep_moved_to_master_java
    keep_no_quorum
    keep_observer_master
    keep_reconnect_overtakes
    keep_same_leader
    keep_second_failure
    keep_sessions
    keep_slow_join
    keep_snapshot
    keep_truncated
    linearizable_deposed
    linearizable_java_leader
    linearizable_lagging
    linearizable_old_ping
    linearizable_oracle
    linearizable_read_only
    linearizable_reconfig
    linearizable_transfer
    local_late
    local_sync
    old_votes
    oracle_alone
    oracle_denies
    partial_bridge
    partial_ring
    partial_star
    partial_star_last_choice
    read_only_ahead
    read_only_refuses
    reconfig_ahead
    reconfig_crash
    reconfig_empty_in_force
    reconfig_empty_joiners
    reconfig_empty_stale
    reconfig_empty_unheard
    reconfig_newleader
    reconfig_rumored
    reconfig_undecided
    reconfig_zombies
    reconnect_follows_own_write
    reconnect_without_disks
    recover_old_majority
    recover_tie
    session_closed_by_operator
    slow_disk
    sync_before_early_commit
    sync_beside_reconnect
    sync_holds_no_write
    transfer_keeps_clients
    transfer_leaving
    transfer_mixed
    transfer_target_dies
    transfer_target_lags
    trunc_power
    xid_reused_at_observer
    xid_reused_before_move
    xid_reused_behind_sync
    xid_reused_in_failover
    zabspec_1
    zabspec_2
    zabspec_3
    zk1154
    zk1277
    zk1343
    zk1419
    zk1489
    zk1549
    zk1675
    zk1699
    zk1818
    zk2247
    zk2310
    zk2355
    zk2418
    zk261
    zk2789
    zk2845
    zk2846
    zk2959
    zk3023
    zk3104
    zk3109
    zk335
    zk3526
    zk3642
    zk3701
    zk3911
    zk4352
    zk4394
    zk4643
    zk4646
    zk4685
    zk4712
    zk4785
    zk4837
    zk4882
    zk4925
    zk5094
    zk569
    zk582
    zk769
    zk790
}
