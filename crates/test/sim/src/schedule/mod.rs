//! Schedules: step-by-step scripts of what happens to an ensemble, without randomness.
//!
//! ```text
//! # Lines like this one tell the story.
//! set voters 3                knobs come first, if any
//! elect 3 1 2                 they start, 3 leads
//! client 0 at 3               it connects there and nowhere else
//! client 0 create /a
//! hold log 1                  what 1 writes from now on is not synced
//! hold NEWLEADER 3>1          this message waits, and everything behind it
//! client 0 send create /b     not to be waited for
//! run until held log 1
//! crash 1 power               or `kill`, which keeps what was written
//! expect not 1 serves
//! ```
//!
//! [`step`] has every verb and condition. After the last line all holds are released and faults
//! healed, clients act at random, power is lost everywhere, and all the rules must have held: a
//! schedule needs to script only what is special about it.

mod condition;
mod parse;
mod step;

use std::fmt;

pub(crate) use condition::{Condition, Fact};
pub(crate) use step::{ClientAction, Step};

use zab::Defect;

use crate::world::World;

/// Where and why a schedule went wrong.
#[derive(Debug, Clone)]
pub struct Failure {
    /// The line, from 1 on.
    pub line: usize,
    /// The text of the step.
    pub step: String,
    /// What was wrong with it.
    pub why: String,
    /// Everything that happened before, line by line.
    pub trace: Vec<String>,
}

/// Runs a schedule and returns the trace. No rule may be broken, during it or afterwards.
pub fn play(text: &str) -> Result<Vec<String>, Failure> {
    let (knobs, lines) = parse::parse(text)?;
    World::scripted(knobs).play(&lines, None)
}

/// As [`play`], but from the first fault on the servers have this defect.
pub fn play_with(text: &str, defect: Defect) -> Result<Vec<String>, Failure> {
    let (knobs, lines) = parse::parse(text)?;
    World::scripted(knobs).play(&lines, Some(defect))
}

/// A step and its line number.
#[derive(Debug)]
pub(crate) struct Line {
    pub(crate) number: usize,
    pub(crate) text: String,
    pub(crate) step: Step,
}

impl Line {
    pub(crate) fn failed(&self, why: String, trace: Vec<String>) -> Failure {
        Failure { line: self.number, step: self.text.clone(), why, trace }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for line in &self.trace {
            writeln!(f, "{line}")?;
        }
        write!(f, "line {}, `{}`: {}", self.line, self.step, self.why)
    }
}
