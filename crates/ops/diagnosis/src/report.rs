//! The findings of one diagnosis, and its exit code.

use std::collections::BTreeSet;
use std::fmt;

use admin_types::members::Role;
use serde::Serialize;

use crate::evidence::{Evidence, Server};
use crate::{Finding, Severity, checks};

/// The exit code of a diagnosis that could not run.
pub const EXIT_CANNOT_DIAGNOSE: u8 = 2;

/// The result of a diagnosis.
#[derive(Debug, Clone, Serialize)]
pub struct Report {
    /// The files and servers that were examined.
    pub looked_at: Vec<String>,
    /// What was skipped or timed out.
    pub not_seen: Vec<String>,
    /// The findings, the most severe first.
    pub findings: Vec<Finding>,
    /// Whether the only check that was asked for had to be skipped, wholly or in part.
    #[serde(skip)]
    is_incomplete: bool,
}

impl Report {
    /// Runs all checks on the evidence.
    pub fn new(evidence: &Evidence) -> Self {
        let mut looked_at: Vec<String> = Vec::new();
        looked_at.extend(evidence.configs.iter().map(|config| config.path.display().to_string()));
        looked_at.extend(evidence.data.iter().map(|data| data.dirs.data_dir.display().to_string()));
        looked_at.extend(evidence.servers.iter().map(described));
        let mut not_seen: Vec<String> = evidence.missed.clone();
        let reported = evidence.only_reported();
        looked_at.extend(reported.iter().map(|member| {
            format!("server {} ({})", member.id, ops::escape_controls(member.role.name()))
        }));
        let may_serve = |role: &Role| role.has_leader() || *role == Role::Unknown;
        for member in reported.iter().filter(|it| may_serve(&it.role) && !it.is_silent) {
            if let Some(problem) = &member.problem {
                not_seen.push(format!("server {}: {}", member.id, ops::escape_controls(problem)));
            }
        }
        for server in evidence.servers.iter().filter(|server| server.is_cut_short) {
            not_seen.push(format!("some reports of {}; raise --seconds", server.address()));
        }
        if evidence.has_unknown_members() {
            let advice = "name them all, or one with --servers and an administrator's login";
            not_seen.push(format!("whether the other members serve; {advice}"));
        }
        for data in &evidence.data {
            if let crate::evidence::History::Unknown(reason) = &data.history {
                not_seen.push(format!("the history in {}: {reason}", data.dirs.data_dir.display()));
            }
        }
        // That no server answers is a finding of its own.
        if evidence.servers.iter().any(Server::is_zookeeper) {
            not_seen.extend(evidence.unchecked_certificates.clone());
            not_seen.extend(skipped(evidence));
        }
        Report { looked_at, not_seen, findings: checks::run_all(evidence), is_incomplete: false }
    }

    /// The report with the findings of one check.
    pub fn of_check(evidence: &Evidence, name: &str) -> Self {
        let mut report = Report::new(evidence);
        report.findings.retain(|finding| finding.check == name);
        if name == "certificate-host" {
            let unchecked = &evidence.unchecked_certificates;
            report.not_seen.retain(|missed| !unchecked.contains(missed));
            report.not_seen.extend(unchecked.clone());
            report.is_incomplete = !unchecked.is_empty();
        }
        report
    }

    /// 1 if more than hints was found, else 2 if the only check is incomplete, else 0.
    pub fn exit_code(&self) -> u8 {
        if self.is_incomplete && self.findings.is_empty() {
            return EXIT_CANNOT_DIAGNOSE;
        }
        u8::from(self.findings.iter().any(|finding| finding.weight != Severity::Hint))
    }

    /// The report as JSON.
    pub fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).unwrap_or_default()
    }
}

fn described(server: &Server) -> String {
    match (server.id().filter(|_| server.is_relayed), &server.aliases[..]) {
        (Some(id), _) => format!("server {id} ({})", server.mode().unwrap_or("looking")),
        (None, []) => server.address(),
        (None, aliases) => format!("{} (also at {})", server.address(), aliases.join(", ")),
    }
}

/// The checks of running servers that had nothing to go by.
fn skipped(evidence: &Evidence) -> Vec<String> {
    const LOGIN: &str = "Oxkeeper tells an administrator (--auth)";
    let mut skipped = Vec::new();
    if evidence.protection().is_none_or(|protection| protection.is_root_open.is_none()) {
        skipped.push(format!("whether / is open; {LOGIN}"));
    }
    let unknown = evidence.unknown_settings().into_iter();
    let causes = unknown.map(|(name, cause)| (name, cause.unwrap_or(LOGIN).to_owned()));
    for (names, cause) in ops::grouped(causes) {
        skipped.push(format!("the settings of {names}; {}", ops::escape_controls(&cause)));
    }
    if evidence.data.is_empty() {
        let what = "the files, the disks and the large nodes";
        skipped.push(format!("{what}; run `oxkeeper doctor` on each server's host"));
    }
    skipped
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let groups = groups(&self.findings);
        let (security, others): (Vec<_>, Vec<_>) =
            groups.iter().partition(|group| checks::SECURITY.contains(&group[0].check));
        others.iter().try_for_each(|group| write_group(f, group))?;
        if !security.is_empty() {
            writeln!(f, "Security:\n")?;
        }
        security.iter().try_for_each(|group| write_group(f, group))?;
        let count = |weight| groups.iter().filter(|group| group[0].weight == weight).count();
        writeln!(f, "Looked at {}.", self.looked_at.join(", "))?;
        for missed in &self.not_seen {
            writeln!(f, "Not checked: {missed}.")?;
        }
        let hints = match count(Severity::Hint) {
            1 => "1 hint".to_owned(),
            hints => format!("{hints} hints"),
        };
        match (count(Severity::Broken), count(Severity::Risk)) {
            (0, 0) if self.is_incomplete => write!(f, "No result: the check is incomplete."),
            _ if self.findings.is_empty() => write!(f, "Healthy."),
            (0, 0) => write!(f, "Healthy, {hints}."),
            (broken, risks) => write!(f, "{broken} broken, {risks} at risk, {hints}."),
        }
    }
}

/// Puts together the findings that say the same about different places. No group is empty.
fn groups(findings: &[Finding]) -> Vec<Vec<&Finding>> {
    let mut groups: Vec<Vec<&Finding>> = Vec::new();
    for finding in findings {
        match groups.iter_mut().find(|group| group[0].is_like(finding)) {
            Some(group) => group.push(finding),
            None => groups.push(vec![finding]),
        }
    }
    groups
}

fn write_group(f: &mut fmt::Formatter<'_>, group: &[&Finding]) -> fmt::Result {
    let first = group[0];
    let weight = match first.weight {
        Severity::Broken => "BROKEN",
        Severity::Risk => "RISK  ",
        Severity::Hint => "HINT  ",
    };
    let places = distinct(group.iter().map(|finding| finding.place.as_str()));
    writeln!(f, "{weight}  {}  {}", first.check, places.join(", "))?;
    for observation in distinct(group.iter().map(|finding| finding.observation())) {
        writeln!(f, "        {observation}")?;
    }
    if let Some(causes) = first.possible_causes() {
        writeln!(f, "        possible causes: {causes}")?;
    }
    writeln!(f, "        why:  {}", first.why)?;
    for fix in distinct(group.iter().filter_map(|finding| finding.fix.as_deref())) {
        writeln!(f, "        fix:  {fix}")?;
    }
    for next in distinct(group.iter().map(|finding| finding.next.as_str())) {
        writeln!(f, "        next: {next}")?;
    }
    writeln!(f)
}

fn distinct<'a>(texts: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let mut seen = BTreeSet::new();
    texts.filter(|text| seen.insert(*text)).collect()
}
