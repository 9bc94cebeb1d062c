use std::collections::BTreeSet;

use crate::{Report, run_without};

/// Removes faults from a failing seed as long as it breaks the same rule, and returns those that
/// can go. The shorter run is easier to read.
///
/// Halves are tried first, then ever smaller parts (Zeller's delta debugging). It stops after
/// `runs_max` runs. `None` when the seed breaks no rule.
pub fn shrink(seed: u64, runs_max: usize) -> Option<BTreeSet<u32>> {
    let rule = run_without(seed, &BTreeSet::new());
    let mut left: Vec<u32> = (0..rule.faults).collect();
    let rule = rule.violation?.rule;
    let is_broken = |report: Report| report.violation.is_some_and(|broken| broken.rule == rule);
    let mut without = BTreeSet::new();
    let (mut runs, mut part) = (0, left.len().div_ceil(2));
    while part > 0 && runs < runs_max {
        let before = left.len();
        let mut at = 0;
        while at < left.len() && runs < runs_max {
            let end = (at + part).min(left.len());
            let mut less = without.clone();
            less.extend(&left[at..end]);
            runs += 1;
            if is_broken(run_without(seed, &less)) {
                without = less;
                left.drain(at..end);
            } else {
                at = end;
            }
        }
        // What could not go alone may go after others.
        part = if part == 1 && left.len() < before { 1 } else { part / 2 };
    }
    Some(without)
}
