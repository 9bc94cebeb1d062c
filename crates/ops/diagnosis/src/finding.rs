//! What a check reports: the problem, its severity and the next step.

use std::borrow::Borrow;
use std::fmt::Display;

use serde::Serialize;

use crate::repair::Repair;

/// Stands between an observation and the candidates for its cause.
const POSSIBLE_CAUSES: &str = ". Possible causes: ";

/// The severity of a finding, in report order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// Something does not work, or data is in danger now.
    Broken,
    /// It works now but is likely to cause a failure.
    Risk,
    /// For information. Hints alone leave the exit code at 0.
    Hint,
}

/// What a check has found.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// The name of the check.
    pub check: &'static str,
    /// The severity.
    pub weight: Severity,
    /// Where: a file and line, a server, a node.
    pub place: String,
    /// What was observed.
    pub what: String,
    /// Why it matters.
    pub why: &'static str,
    /// How to fix it, where the command alone is not enough.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fix: Option<String>,
    /// The next step, as a shell command.
    pub next: String,
    /// Whether that command removes the fault. Otherwise it only shows more or makes a backup.
    pub cures: bool,
    /// What `--fix` would do about it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repair: Option<Repair>,
    /// Part of normal operation, such as a stopped member: the short diagnosis leaves it out.
    #[serde(skip)]
    pub(crate) is_routine: bool,
}

impl Finding {
    /// [`Finding::what`] without the possible causes.
    pub(crate) fn observation(&self) -> &str {
        self.what.split_once(POSSIBLE_CAUSES).map_or(&self.what, |(observation, _)| observation)
    }

    /// The candidates for its cause, if that is unknown.
    pub(crate) fn possible_causes(&self) -> Option<&str> {
        self.what.split_once(POSSIBLE_CAUSES).map(|(_, causes)| causes)
    }

    /// Whether `other` says the same about another place.
    pub(crate) fn is_like(&self, other: &Finding) -> bool {
        let has_same_causes =
            self.possible_causes().is_some() && self.possible_causes() == other.possible_causes();
        self.check == other.check
            && self.weight == other.weight
            && (self.what == other.what || has_same_causes)
    }

    /// Cause and fix on one line, for a log or standard error.
    pub fn summary(&self) -> String {
        let mut line = format!("{}: {}.", self.place, self.what);
        if let Some(fix) = &self.fix {
            line += &format!(" {fix}");
        }
        if self.cures {
            line += &format!(" Run: {}", self.next);
        }
        line
    }
}

/// A finding without its check's name and explanation yet.
#[derive(Debug)]
pub struct Problem(Finding);

impl Problem {
    /// With a command that changes nothing that the server uses.
    pub(crate) fn new(
        weight: Severity,
        place: impl Display,
        what: impl Into<String>,
        next: impl Into<String>,
    ) -> Self {
        Problem(Finding {
            check: "",
            weight,
            place: place.to_string(),
            what: bounded::shorten(&what.into()).into_owned(),
            why: "",
            fix: None,
            next: next.into(),
            cures: false,
            repair: None,
            is_routine: false,
        })
    }

    /// With a command that removes the fault.
    pub(crate) fn curable(
        weight: Severity,
        place: impl Display,
        what: impl Into<String>,
        cure: impl Into<String>,
    ) -> Self {
        Problem::new(weight, place, what, "").cure(Some(cure.into()))
    }

    /// Replaces the command with one that removes the fault, if one is known.
    pub(crate) fn cure(mut self, cure: Option<String>) -> Self {
        if let Some(cure) = cure {
            self.0.next = cure;
            self.0.cures = true;
        }
        self
    }

    /// Adds the candidates for a cause that the evidence does not show.
    pub(crate) fn possible_causes(mut self, causes: &[impl Borrow<str>]) -> Self {
        self.0.what += POSSIBLE_CAUSES;
        self.0.what += &causes.join("; ");
        self
    }

    /// Adds the fix in words.
    pub(crate) fn fix(mut self, fix: impl Into<String>) -> Self {
        self.0.fix = Some(fix.into());
        self
    }

    /// Puts a sentence before the fix.
    pub(crate) fn first_step(mut self, step: &str) -> Self {
        self.0.fix =
            Some(self.0.fix.map_or_else(|| step.to_owned(), |fix| format!("{step} {fix}")));
        self
    }

    /// Adds what `--fix` may do.
    pub(crate) fn repair(mut self, repair: Option<Repair>) -> Self {
        self.0.repair = repair;
        self
    }

    /// See [`Finding::is_routine`].
    pub(crate) fn routine(mut self, is_routine: bool) -> Self {
        self.0.is_routine = is_routine;
        self
    }

    pub(crate) fn named(self, check: &'static str, why: &'static str) -> Finding {
        Finding { check, why, ..self.0 }
    }
}
