//! The pages that show or quote the results.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use anyhow::{Context, Result};

use super::jobs::{self, Job, Tier};
use super::quotes;
use super::results::{self, Record, Results, Status};
use crate::failover::gray;

pub(super) const RESULTS: &str = "docs/development/test-results.md";
pub(super) const FAILOVER: &str = "docs/development/benchmarks/failover.md";
pub(super) const FEATURES: &str = "docs/development/benchmarks/features.md";
const QUOTING: [&str; 2] = ["README.md", "docs/development/testing.md"];
const GENERATED: &str =
    "<!-- Made by `cargo xtask docs` from docs/development/test-results.json. -->";

pub fn write(root: &Path) -> Result<()> {
    let pages = pages(root)?;
    let mut stale = pages.iter().filter(|(name, text)| stored(root, name) != *text);
    stale.try_for_each(|(name, text)| results::replace(&root.join(name), text))
}

/// Where the pages disagree with the results.
pub fn check(root: &Path) -> Result<Vec<String>> {
    let mut breaches = Vec::new();
    for (name, text) in pages(root)? {
        let stored = stored(root, name);
        if stored != text {
            let line = 1 + stored.lines().zip(text.lines()).take_while(|(a, b)| a == b).count();
            breaches.push(format!(
                "{name}:{line}: disagrees with the recorded results; run cargo xtask docs"
            ));
        }
        let unknown = format!("[{}]", quotes::UNKNOWN);
        for (line, _) in (1..).zip(text.lines()).filter(|(_, line)| line.contains(&unknown)) {
            breaches.push(format!("{name}:{line}: quotes a figure that {RESULTS} lacks; run its job, or correct its name"));
        }
    }
    Ok(breaches)
}

fn stored(root: &Path, name: &str) -> String {
    fs::read_to_string(root.join(name)).unwrap_or_default()
}

fn pages(root: &Path) -> Result<Vec<(&'static str, String)>> {
    let (jobs, results) = (jobs::all(root)?, results::read(root)?);
    let recorded = results.values().flat_map(|record| &record.figures);
    let figures = BTreeMap::from_iter(recorded.map(|(name, value)| (&**name, grouped(value))));
    let benchmark = |title| {
        format!(
            "# {title}\n\n{GENERATED}\n\n[The method](README.md#failover-and-features) describes each measurement.\n"
        )
    };
    let mut pages = vec![
        (RESULTS, overview(&jobs, &results)),
        (FAILOVER, benchmark("Failover")),
        (FEATURES, benchmark("Backups")),
    ];
    for (name, text) in &mut pages {
        text.extend(jobs.iter().filter_map(|job| section(name, job, results.get(&job.name))));
        if *name == FAILOVER {
            *text += &gray::table::section(root)?;
        }
    }
    for name in QUOTING {
        let text =
            fs::read_to_string(root.join(name)).with_context(|| format!("cannot read {name}"))?;
        pages.push((name, quotes::update(&text, &figures)));
    }
    Ok(pages)
}

fn overview(jobs: &[Job], results: &Results) -> String {
    let records =
        Vec::from_iter(jobs.iter().filter_map(|job| Some((job, results.get(&job.name)?))));
    let mut page = format!(
        "# Test results\n\n{GENERATED}\n\n\
         The last run of each job, with its commit. A program is named by the beginning of its SHA-256.\n\n\
         ## Release gate\n\n\
         `cargo xtask release --list` shows which results of [the gate](testing.md#the-release-gate) still hold for a checkout.\n{}\n\
         ## Recurring jobs\n\n\
         A later change does not outdate the result of a [recurring job](testing.md#recurring-jobs).\n{}\n\
         ## Figures\n\n| Figure | Value | Job |\n| --- | --: | --- |\n",
        table(jobs, Tier::Gate, results),
        table(jobs, Tier::Recurring, results),
    );
    for (job, record) in &records {
        for (name, value) in &record.figures {
            page += &format!("| {name} | {} | `{}` |\n", grouped(value), job.name);
        }
    }
    for machine in BTreeSet::from_iter(records.iter().map(|(_, record)| &record.machine)) {
        page += &format!("\nRun on {machine}.\n");
    }
    page
}

fn table(jobs: &[Job], tier: Tier, results: &Results) -> String {
    let mut statuses = Vec::new();
    let mut rows = String::new();
    for job in jobs.iter().filter(|job| job.tier == tier) {
        let record = results.get(&job.name);
        statuses.push(record.map_or(Status::NotRun, |record| Status::of(job, record)));
        let cells = record.map_or("not run | | |".to_owned(), |record| {
            let program = record.program.as_deref().unwrap_or("");
            format!("{} | {} | {program} | {}", outcome(job, record), record.commit, record.minutes)
        });
        rows += &format!("| `{}` | {cells} | `{}` |\n", job.name, job.command);
    }
    format!(
        "**{}.**\n\n| Job | Result | Commit | Program | Minutes | Command |\n\
         | --- | --- | --- | --- | --: | --- |\n{rows}",
        totals(&statuses)
    )
}

/// Such as `12 passed, 1 FAILED`.
pub(super) fn totals(statuses: &[Status]) -> String {
    let mut parts = Vec::new();
    for kind in [Status::Passed, Status::Measured, Status::Failed, Status::NotRun, Status::Outdated]
    {
        let count = statuses.iter().filter(|status| **status == kind).count();
        if count > 0 {
            parts.push(format!("{count} {kind}"));
        }
    }
    parts.join(", ")
}

fn section(page: &str, job: &Job, record: Option<&Record>) -> Option<String> {
    let (_, title) = job.section.filter(|(name, _)| *name == page)?;
    let text = match record {
        Some(Record { report: Some(report), date, commit, machine, .. }) => {
            format!(", {date}, commit {commit}: {machine}.\n\n{}", report.trim())
        }
        _ => " has no recorded result.".to_owned(),
    };
    Some(format!("\n## {title}\n\n`{}`{text}\n", job.command))
}

pub(super) fn outcome(job: &Job, record: &Record) -> String {
    match (&record.failure, record.earlier_failures) {
        (Some(why), _) => format!("FAILED ({why})"),
        (None, 0) => Status::of(job, record).to_string(),
        (None, failures) => format!("FAILED (flaky: it needed {} attempts)", failures + 1),
    }
}

/// Whole numbers get thousands separators.
fn grouped(value: &str) -> String {
    match value.parse::<u64>() {
        Ok(number @ 1000..) => {
            format!("{},{:03}", grouped(&(number / 1000).to_string()), number % 1000)
        }
        _ => value.to_owned(),
    }
}
