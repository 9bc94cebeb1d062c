//! Members that are not healthy, have given way, or have left a leader that made no progress.

use admin_types::members::{Health, Member};

use crate::evidence::{Evidence, Server, name_of};
use crate::finding::{Problem, Severity};

const READ_EVENTS: &str = "The log and `oxkeeper events` give the time and the cause.";

/// Members that serve, but that the survey does not call healthy. The others have their own findings.
pub(super) fn unhealthy(evidence: &Evidence) -> Vec<Problem> {
    let found = |member: &Member| {
        let is_sick = member.health == Health::Unhealthy && member.role.has_leader();
        let reason = member.reason.as_ref().filter(|_| is_sick && member.problem.is_none())?;
        let next = evidence.installation.oxkeeper("member list");
        let what = ops::escape_controls(reason);
        let found = Problem::new(Severity::Risk, name_of(member.id), what, next);
        Some(
            found
                .fix("Look at its disk, its load and its network. Stop no other member meanwhile."),
        )
    };
    evidence.reported.list.members.iter().filter_map(found).collect()
}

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
