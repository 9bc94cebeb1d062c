//! Makes a failing procedure shorter.

use anyhow::Result;

use super::steps::Procedure;

/// Leaves out steps, first many at a time and then single ones, as long as the procedure fails.
pub fn shrink(
    mut procedure: Procedure,
    mut fails: impl FnMut(&Procedure) -> Result<bool>,
) -> Result<Procedure> {
    // A run takes many seconds, and different omissions often leave the same possible steps.
    let mut passed = Vec::new();
    let mut count = procedure.steps.len().div_ceil(2);
    while count > 0 {
        let length = procedure.steps.len();
        let mut end = length;
        while end > 0 {
            let begin = end.saturating_sub(count);
            let steps = [&procedure.steps[..begin], &procedure.steps[end..]].concat();
            let shorter = procedure.with_steps(steps);
            if !passed.contains(&shorter) && fails(&shorter)? {
                procedure = shorter;
            } else {
                passed.push(shorter);
            }
            end = begin;
        }
        // One omission can make another possible, so single steps are tried until none goes.
        if count > 1 || procedure.steps.len() == length {
            count /= 2;
        }
    }
    Ok(procedure)
}

#[cfg(test)]
mod tests {
    use super::super::steps::Action;
    use super::*;

    #[test]
    fn what_the_failure_needs_is_left_and_nothing_runs_twice() {
        let text =
            "ox: start 1 2 3; write; save 2; cut 1; stop 2; return 2; start 2; kill 1; write";
        let mut tried = Vec::new();
        let fails = |procedure: &Procedure| {
            assert!(!tried.contains(procedure), "{procedure}");
            tried.push(procedure.clone());
            Ok(procedure.has(Action::Return) && procedure.has(Action::Kill))
        };
        let shrunk = shrink(text.parse().unwrap(), fails).unwrap();
        assert_eq!(shrunk.to_string(), "ox: start 1; save 2; return 2; kill 1");
    }
}
