//! Members that have given way, or have left a leader that made no progress.

use crate::evidence::{Evidence, Server};
use crate::finding::{Problem, Severity};

const READ_EVENTS: &str = "The log and `oxkeeper events` give the time and the cause.";

/// Members whose process stands still for over a third of the time.
pub(super) fn starved(evidence: &Evidence) -> Vec<Problem> {
    const WHAT: &str = "its process often stands still";
    const FIX: &str = "Raise its CPU limit, stop its swapping, or take load off its host.";
    let servers = evidence.servers.iter().filter(|server| count(server, "is_starved").is_some());
    servers.map(|server| problem(evidence, server, Severity::Risk, WHAT).fix(FIX)).collect()
}

/// The decisions since each server has started.
pub(super) fn gave_way(evidence: &Evidence) -> Vec<Problem> {
    let decisions = [
        ("gave_way_count", "it has given way because it made no progress or was starved"),
        ("stalled_leaders_count", "it has left a leader that made no progress"),
    ];
    let mut found = Vec::new();
    for server in &evidence.servers {
        for (metric, what) in decisions {
            if let Some(count) = count(server, metric) {
                let what = format!("{what} (times since its start: {count})");
                found.push(problem(evidence, server, Severity::Hint, &what).fix(READ_EVENTS));
            }
        }
    }
    found
}

fn count(server: &Server, metric: &str) -> Option<f64> {
    server.metric(metric).filter(|count| *count > 0.0)
}

fn problem(evidence: &Evidence, server: &Server, severity: Severity, what: &str) -> Problem {
    Problem::new(severity, server.address(), what, evidence.installation.query(server, "mntr"))
}
