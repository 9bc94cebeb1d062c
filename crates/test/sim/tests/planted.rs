//! Bugs that ZooKeeper had are put back, one at a time, and the random seeds must find each. The
//! names carry the numbers of its issues.
//! `cargo test -p oxkeeper-sim --features planted planted:: -- --nocapture` shows how soon.
#![cfg(feature = "planted")]

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use sim::Defect;

/// How many seeds it may take here; 10,000 would be too many.
const SEEDS: u64 = 1500;

/// One defect at a time: it applies to the whole process.
pub static ALONE: Mutex<()> = Mutex::new(());

#[track_caller]
fn is_found(defect: Defect) {
    let _alone = ALONE.lock().unwrap_or_else(PoisonError::into_inner);
    defect.plant();
    let found = (0..SEEDS).find_map(|seed| Some((seed, sim::run(seed).violation?)));
    let Some((seed, violation)) = found else { panic!("not found with {SEEDS} seeds") };
    println!("P{:02} with seed {seed}: {violation}", defect as u32);
}

#[test]
fn zk3911_zk4646_newleader_acknowledged_before_the_history_is_durable() {
    is_found(Defect::NewLeaderAckedEarly);
}

#[test]
fn zk4643_zk4785_epoch_written_before_the_history() {
    is_found(Defect::EpochBeforeHistory);
}

#[test]
fn proposal_acknowledged_before_it_is_durable() {
    is_found(Defect::ProposalAckedEarly);
}

#[test]
fn zk4712_zk4541_a_writer_outlives_its_role() {
    is_found(Defect::WriterNotFenced);
}

#[test]
fn zk4925_zk2418_a_hole_in_what_a_leader_replays() {
    is_found(Defect::NoContiguityCheck);
}

#[test]
fn zk3642_zk5094_a_position_from_memory() {
    is_found(Defect::PositionFromMemory);
}

#[test]
fn zk1549_a_snapshot_of_what_is_not_committed() {
    is_found(Defect::SnapshotOfUncommitted);
}

#[test]
fn zk1489_a_cut_that_is_not_durable() {
    is_found(Defect::CutNotSynced);
}

#[test]
fn an_epoch_file_whose_name_is_not_durable() {
    is_found(Defect::RenameNotSynced);
}

#[test]
fn zk2872_a_snapshot_installed_before_the_log_behind_it() {
    is_found(Defect::SnapshotInPlace);
}

#[test]
fn zk3104_newleader_before_the_end_of_the_snapshot() {
    is_found(Defect::NewLeaderBeforeSnapshot);
}

#[test]
fn zk2310_zk2872_an_older_snapshot_that_the_logs_do_not_reach_from() {
    is_found(Defect::OlderSnapshot);
}

#[test]
fn a_commit_with_one_ack_less() {
    is_found(Defect::OneAckLess);
}

#[test]
fn votes_compared_without_their_epoch() {
    is_found(Defect::VoteWithoutEpoch);
}

#[test]
fn a_request_of_a_kept_client_forwarded_twice() {
    is_found(Defect::ForwardedTwice);
}

#[test]
fn an_event_that_a_kept_client_misses() {
    is_found(Defect::EventMissed);
}

#[test]
fn an_answer_before_the_log_of_the_leader_is_durable() {
    is_found(Defect::EarlyCommitUnlogged);
}

#[test]
fn a_linearizable_read_that_misses_an_early_commit() {
    is_found(Defect::EarlyCommitUnread);
}

#[test]
fn a_failing_seed_is_made_smaller() {
    let _alone = ALONE.lock().unwrap_or_else(PoisonError::into_inner);
    Defect::WriterNotFenced.plant();
    let rule = |without: &BTreeSet<u32>, seed| {
        let report = sim::run_without(seed, without);
        report.violation.map(|broken| (broken.rule, report.faults as usize))
    };
    // One that breaks late has something to leave out, and few enough faults for 100 runs.
    let is_late = |(_, faults): &(_, usize)| (8..=25).contains(faults);
    let all = |seed| Some((seed, rule(&BTreeSet::new(), seed).filter(is_late)?));
    let (seed, (broken, faults)) = (0..SEEDS).find_map(all).expect("the bug is found");
    let without = sim::shrink(seed, 100).expect("it is found again");
    println!("seed {seed}: {} of {faults} faults are not needed for {broken}", without.len());
    assert!(2 * without.len() >= faults, "{without:?} of {faults}");
    assert_eq!(rule(&without, seed).map(|(rule, _)| rule), Some(broken));
}
