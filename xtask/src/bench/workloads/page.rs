//! The results of all runs so far, as JSON, Markdown and charts.

use std::collections::BTreeMap;
use std::fmt::Write;

use anyhow::Result;
use bench::Report;
use serde::{Deserialize, Serialize};

use super::cases::{CASES, Case};
use super::chart;
use super::setup::Setup;
use crate::bench::load::{Numbers, numbers};
use crate::bench::ratio::Ratio;
use crate::bench::results_file;

/// By the name of the case.
type Rows = BTreeMap<String, Row>;

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Page(BTreeMap<Setup, Rows>);

/// Rates are operations a second.
#[derive(Debug, Serialize, Deserialize)]
pub struct Row {
    /// Connections, and requests in flight on each.
    pub load: String,
    /// The baseline, then Oxkeeper.
    pub servers: [Measured; 2],
    /// Half of the baseline's highest rate.
    pub common_rate: u64,
    pub echo: f64,
    pub synced_writes: Option<f64>,
    /// Command, date, commit and hardware.
    pub run: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Measured {
    pub name: String,
    /// In a closed loop.
    pub highest: Numbers,
    pub curve: Vec<Point>,
}

/// The medians of the runs at one offered load.
#[derive(Debug, Serialize, Deserialize)]
pub struct Point {
    pub offered: u64,
    pub p50_us: f64,
    pub p99_us: f64,
    pub unanswered: u64,
}

impl Point {
    pub fn of(reports: &[Report]) -> Self {
        let Numbers { p50_us, p99_us, .. } = numbers(reports);
        let unanswered = reports.iter().map(|report| report.unanswered).sum();
        Point { offered: reports[0].offered_per_second.unwrap_or(0), p50_us, p99_us, unanswered }
    }
}

impl Page {
    pub fn insert(&mut self, setup: Setup, case: &Case, row: Row) {
        self.0.entry(setup).or_default().insert(case.name.to_owned(), row);
    }

    pub fn write(&self, name: &str) -> Result<()> {
        for (name, svg) in self.charts(name) {
            std::fs::write(results_file::path(&name, "svg"), svg)?;
        }
        results_file::write(name, self, &self.markdown(name))
    }

    /// The name of each file, and its content.
    pub fn charts(&self, name: &str) -> impl Iterator<Item = (String, String)> {
        self.0.iter().filter_map(move |(setup, rows)| {
            let curves = in_order(rows).filter(|(case, _)| case.has_curve);
            let panels = Vec::from_iter(curves.map(|(case, row)| (case.name, &row.servers)));
            (!panels.is_empty()).then(|| (format!("{name}-{}", setup.name()), chart::svg(&panels)))
        })
    }

    pub fn markdown(&self, name: &str) -> String {
        let mut out = "# Workloads\n\nRates are operations a second. Those of the echo \
             server and the synced writes are multiples of Oxkeeper's in the same run. \
             [The method](README.md#workloads) explains the columns.\n"
            .to_owned();
        let mut runs: Vec<&str> = Vec::new();
        // Writing to a string cannot fail.
        for (setup, rows) in &self.0 {
            let other = rows.values().next().map_or("", |row| &row.servers[0].name);
            let _ = write!(
                out,
                "\n## {}\n\n| case | {other} | ox | ratio | target | p99 of {other}; of ox, ms | \
                 echo server | synced writes | errors | run |\n| --- |{}\n",
                setup.title(),
                " --: |".repeat(9)
            );
            for (case, row) in in_order(rows) {
                let number = runs.iter().position(|it| *it == row.run).unwrap_or(runs.len());
                runs.extend((number == runs.len()).then_some(&*row.run));
                let _ =
                    writeln!(out, "| {} | {} |", cells(*setup, case, row).join(" | "), number + 1);
            }
            if in_order(rows).any(|(case, _)| case.has_curve) {
                let _ =
                    write!(out, "\n![Latency against offered load]({name}-{}.svg)\n", setup.name());
            }
        }
        out += "\n## Runs\n\n";
        (1..).zip(runs).for_each(|(number, run)| _ = writeln!(out, "{number}. {run}"));
        out
    }
}

fn in_order(rows: &Rows) -> impl Iterator<Item = (&'static Case, &Row)> {
    CASES.iter().filter_map(|case| Some((case, rows.get(case.name)?)))
}

fn cells(setup: Setup, case: &Case, row: &Row) -> [String; 9] {
    let [other, ours] = row.servers.each_ref().map(|server| &server.highest);
    let rate = |rate: f64| format!("{rate:.*}", usize::from(rate < 100.0));
    let target = case.targets.iter().find(|(it, _)| *it == setup).and_then(|(_, target)| *target);
    let points =
        row.servers.iter().flat_map(|it| &it.curve).filter(|it| it.offered == row.common_rate);
    let p99 = |it: &Point| {
        format!("{}{:.1}", if it.unanswered > 0 { "over " } else { "" }, it.p99_us / 1000.0)
    };
    let mut other_rate = rate(other.ops_per_second);
    let mut our_rate = rate(ours.ops_per_second);
    let mut ratio =
        Ratio::of(other.runs.iter().copied().zip(ours.runs.iter().copied())).to_string();
    let mut p99s = Vec::from_iter(points.map(p99)).join("; ");
    if let Some(page) = page_with_longer_runs(setup, case)
        && row.servers[0].name == "java"
    {
        other_rate.clear();
        our_rate.clear();
        ratio = format!("[longer runs]({page})");
    }
    // With this delay a burst outlasts a run, so one server may only read and the other only write.
    if setup == Setup::Delay10 && case.name == "kafka" {
        ratio.clear();
        p99s.clear();
    }
    // The disk sets no meaningful bound for a load that hardly writes.
    let writes_much = case.writes.is_some_and(|(share, _)| share >= 0.5);
    let relative = |rate: f64| format!("{:.2}", rate / ours.ops_per_second);
    [
        format!("{} {}", case.name, row.load),
        other_rate,
        our_rate,
        ratio,
        target.map(|it| it.to_string()).unwrap_or_default(),
        p99s,
        relative(row.echo),
        row.synced_writes.filter(|_| writes_much).map(relative).unwrap_or_default(),
        format!("{}; {}", other.errors, ours.errors),
    ]
}

/// The page that already compares this case with Java. The manual gives each figure only once.
fn page_with_longer_runs(setup: Setup, case: &Case) -> Option<&'static str> {
    match (setup, case.name) {
        (Setup::One, "get" | "set" | "create" | "single set") => Some("against-java.md"),
        (Setup::Three, "single set") => Some("against-java-3-servers.md"),
        _ => None,
    }
}
