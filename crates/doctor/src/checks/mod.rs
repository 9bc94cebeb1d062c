//! What is judged, and by which rule. [`CHECKS`] is the list; the rules stand beside it by subject.

mod contents;
mod ensemble;
mod files;
mod folders;
mod limits;
mod lists;
mod machine;
mod members;
mod names;
mod network;
mod owners;
mod paths;
mod ports;
mod rebuild;
mod servers;
mod settings;
mod spelling;
mod table;

use crate::evidence::Evidence;
use crate::{Finding, finding::Found};

pub use table::CHECKS;

/// A rule with its name.
#[derive(Debug)]
pub struct Check {
    /// The name that findings carry.
    pub name: &'static str,
    /// Why it matters.
    pub why: &'static str,
    look: fn(&Evidence) -> Vec<Found>,
}

/// The checks of the short diagnosis that need no other server.
pub(crate) const SETUP: &[&str] = &[
    "config-refused",
    "path-variable",
    "path-relative",
    "dir-owner",
    "port-shared",
    "port-taken",
    "myid-missing",
    "myid-wrong",
    "standalone",
    "name-unknown",
    "name-loopback",
];

/// Those that are about the other members.
pub(crate) const NETWORK: &[&str] = &[
    "server-down",
    "server-silent",
    "no-quorum",
    "no-leader",
    "not-serving",
    "cut-off",
    "member-alone",
    "client-port",
    "election-port",
    "quorum-port",
];

/// What an error is about, without the advice behind it: a finding has its own.
fn cause(error: &impl ToString) -> String {
    let text = error.to_string();
    text.split("; ").next().unwrap_or_default().to_owned()
}

/// All findings, the heaviest first, and those of one weight in the order of the table.
pub(crate) fn run_all(evidence: &Evidence) -> Vec<Finding> {
    findings(evidence, CHECKS.iter())
}

/// The findings of the checks with these names.
pub(crate) fn run(evidence: &Evidence, names: &[&str]) -> Vec<Finding> {
    findings(evidence, CHECKS.iter().filter(|check| names.contains(&check.name)))
}

fn findings(evidence: &Evidence, checks: impl Iterator<Item = &'static Check>) -> Vec<Finding> {
    let named = |check: &'static Check| {
        (check.look)(evidence).into_iter().map(|found| found.named(check.name, check.why))
    };
    let mut findings: Vec<Finding> = checks.flat_map(named).collect();
    findings.sort_by_key(|finding| finding.weight);
    findings
}
