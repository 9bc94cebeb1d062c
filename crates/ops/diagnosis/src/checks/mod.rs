//! The checks. [`CHECKS`] lists them; the modules hold their rules by subject.

mod certificates;
mod contents;
mod differences;
mod directories;
mod ensemble;
mod files;
mod health;
mod hostnames;
mod joining;
mod limits;
mod machine;
mod myid;
mod network;
mod owners;
mod paths;
mod ports;
mod repairs;
mod security;
mod server_list;
mod servers;
mod settings;
mod syntax;
mod table;

use crate::evidence::Evidence;
use crate::{Finding, finding::Problem};

pub use table::CHECKS;

/// A named rule.
#[derive(Debug)]
pub struct Check {
    /// The check id in findings.
    pub name: &'static str,
    /// Why it matters.
    pub why: &'static str,
    run: fn(&Evidence) -> Vec<Problem>,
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

/// The checks of the short diagnosis that involve the other members.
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

/// The checks in the report's section on security.
pub(crate) const SECURITY: &[&str] =
    &["root-open", "quorum-plain", "clients-plain", "tls-optional"];

/// An error's message without its advice, because a finding has its own.
fn cause(error: &impl ToString) -> String {
    let text = error.to_string();
    text.split("; ").next().unwrap_or_default().to_owned()
}

/// All findings, by severity and then in the order of the table.
pub(crate) fn run_all(evidence: &Evidence) -> Vec<Finding> {
    findings(evidence, CHECKS.iter())
}

/// The findings of the checks with these names.
pub(crate) fn run(evidence: &Evidence, names: &[&str]) -> Vec<Finding> {
    findings(evidence, CHECKS.iter().filter(|check| names.contains(&check.name)))
}

fn findings(evidence: &Evidence, checks: impl Iterator<Item = &'static Check>) -> Vec<Finding> {
    let named = |check: &'static Check| {
        (check.run)(evidence).into_iter().map(|found| found.named(check.name, check.why))
    };
    let mut findings: Vec<Finding> = checks.flat_map(named).collect();
    findings.sort_by_key(|finding| finding.weight);
    findings
}
