//! Load, and everything that can happen to servers, disks and links meanwhile.
//!
//! `OXKEEPER_FAULTS_SEED` and `OXKEEPER_FAULTS_ROUNDS` choose which faults and how many,
//! `OXKEEPER_FAULTS_ONLY` names them, with commas.

use conformance::faults::{Fault, Options, run};

fn number(name: &str, default: u64) -> u64 {
    std::env::var(name).ok().and_then(|text| text.parse().ok()).unwrap_or(default)
}

#[test]
fn histories_stay_consistent_through_every_fault() {
    let defaults = Options::default();
    let only = std::env::var("OXKEEPER_FAULTS_ONLY").ok();
    let is_wanted = |fault: &Fault| {
        only.as_ref().is_none_or(|only| only.split(',').any(|name| name == format!("{fault:?}")))
    };
    let options = Options {
        faults: Fault::ALL.iter().copied().filter(is_wanted).collect(),
        seed: number("OXKEEPER_FAULTS_SEED", defaults.seed),
        rounds: number("OXKEEPER_FAULTS_ROUNDS", defaults.rounds as u64) as usize,
        ..defaults
    };
    assert_consistent(&options);
}

/// The default rounds of the test above end before the gray faults.
#[test]
fn histories_stay_consistent_under_a_gray_leader() {
    let faults = vec![
        Fault::HangLeaderDisk,
        Fault::StarveLeader,
        Fault::SmallMtuLeader,
        Fault::BlockQuorumPort,
    ];
    assert_consistent(&Options { rounds: faults.len(), faults, ..Options::default() });
}

fn assert_consistent(options: &Options) {
    let report = run(options, |line| println!("{line}")).unwrap();
    println!("{report:#?}");
    let workload = report.workload;
    assert!(workload.findings.is_empty(), "seed {}: {:#?}", options.seed, workload.findings);
    assert!(workload.answered > 0 && workload.events > 0 && workload.session_moves > 0);
}
