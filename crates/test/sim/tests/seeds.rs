//! The seeds that every run of the tests tries; `cargo xtask sim` tries as many as one likes.
#![cfg(not(feature = "planted"))]

use std::thread;

const SEEDS: u64 = 300;

/// Runs every seed of `first..SEEDS` that is a multiple of `step` away.
fn run(first: u64, step: usize) -> Vec<String> {
    let reports = (first..SEEDS).step_by(step).map(sim::run);
    let broken = reports.filter_map(|report| {
        let violation = report.violation?;
        Some(format!("cargo xtask sim --seed {}: {violation}", report.seed))
    });
    broken.collect()
}

#[test]
fn seeds_run_without_violation() {
    let step = thread::available_parallelism().map_or(1, usize::from);
    let threads: Vec<_> =
        (0..step as u64).map(|first| thread::spawn(move || run(first, step))).collect();
    let broken: Vec<String> =
        threads.into_iter().flat_map(|thread| thread.join().expect("no run panics")).collect();
    assert!(broken.is_empty(), "{}", broken.join("\n"));
}

#[test]
fn seeds_that_once_failed_run_without_violation() {
    for seed in
        [6951, 19_054, 19_303, 4_801_817, 4_815_555, 5_002_255, 5_003_119, 5_009_246, 5_010_616]
    {
        let violation = sim::run(seed).violation;
        assert!(violation.is_none(), "seed {seed}: {violation:?}");
    }
}

#[test]
fn seeds_keep_connections_through_elections() {
    let kept: usize = (0..20).map(|seed| sim::run(seed).kept).sum();
    assert!(kept >= 10, "{kept}");
}

#[test]
fn the_strict_check_fails_without_linearizable_reads_and_passes_with_them() {
    let broken = |seed| Some((seed, sim::run_strict(seed, false).violation?));
    let found: Vec<_> = (0..SEEDS).filter_map(broken).take(5).collect();
    assert_eq!(found.len(), 5);
    for (seed, violation) in found {
        assert_eq!(violation.rule, "C11 linearizable reads", "seed {seed}: {violation}");
        let violation = sim::run_strict(seed, true).violation;
        assert!(violation.is_none(), "seed {seed}: {violation:?}");
    }
}

#[test]
fn the_memory_check_fails_without_the_limit_and_passes_with_it() {
    let broken = |seed| Some((seed, sim::run_filling_memory(seed, false).violation?));
    let found: Vec<_> = (0..SEEDS).filter_map(broken).take(5).collect();
    assert_eq!(found.len(), 5);
    for (seed, violation) in found {
        assert_eq!(violation.rule, "B1 bounded memory", "seed {seed}: {violation}");
        let violation = sim::run_filling_memory(seed, true).violation;
        assert!(violation.is_none(), "seed {seed}: {violation:?}");
    }
}

#[test]
fn the_same_seed_gives_the_same_trace() {
    for seed in [3, 8] {
        let (first, second) = (sim::run(seed), sim::replay(seed));
        assert_eq!(first.trace_hash, second.trace_hash);
        assert_eq!(first.events, second.events);
        assert!(first.trace.is_empty() && !second.trace.is_empty());
    }
    assert_ne!(sim::run(3).trace_hash, sim::run(4).trace_hash);
}
