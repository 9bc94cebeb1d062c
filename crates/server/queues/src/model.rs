//! Runs a concurrent test under many schedules.

use shuttle::scheduler::{PctScheduler, RandomScheduler};
use shuttle::{Config, Runner};

const SCHEDULES: usize = 1000;
/// Fixed, so that every run explores the same schedules.
const SEED: u64 = 1;
/// PCT finds bugs that need up to this many ordering constraints.
const BUG_DEPTH: usize = 3;

/// Panics if `model` panics or deadlocks under any schedule.
pub(crate) fn check(model: fn()) {
    Runner::new(RandomScheduler::new_from_seed(SEED, SCHEDULES), Config::default()).run(model);
    let pct = PctScheduler::new_from_seed(SEED, BUG_DEPTH, SCHEDULES);
    Runner::new(pct, Config::default()).run(model);
}
