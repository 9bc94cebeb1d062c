//! The results of all runs so far, as JSON and as Markdown.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::rows::{ROWS, Row};

/// What one server did in one row.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Outcome {
    /// The cell of the table.
    pub summary: String,
    pub figures: BTreeMap<String, f64>,
}

impl Outcome {
    pub fn new(summary: impl Into<String>) -> Self {
        Outcome { summary: summary.into(), figures: BTreeMap::new() }
    }

    /// Keeps the first line of the error; the rest is a server's output.
    pub fn failed(error: &anyhow::Error) -> Self {
        let text = format!("{error:#}");
        let (first, output) = text.split_once('\n').unwrap_or((&text, ""));
        if !output.is_empty() {
            eprintln!("{text}");
        }
        Outcome::new(format!("failed: {}", first.trim_end_matches("; its output:")))
    }

    /// Whether the server, or the client that measures it, has failed.
    pub fn is_failure(&self) -> bool {
        self.summary.starts_with("failed: ") || self.summary.contains("the other client fails")
    }

    /// Appends to the summary.
    pub fn and(mut self, text: impl AsRef<str>) -> Self {
        self.summary = format!("{}; {}", self.summary, text.as_ref());
        self
    }

    pub fn figure(mut self, name: &str, value: f64) -> Self {
        // JSON has no infinity.
        if value.is_finite() {
            self.figures.insert(name.to_owned(), (value * 1000.0).round() / 1000.0);
        }
        self
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Measurement {
    #[serde(flatten)]
    pub outcome: Outcome,
    /// The share of the full size.
    pub scale: f64,
    /// Command, date, commit and hardware.
    pub run: String,
}

/// Measurements by row and server.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Report {
    rows: BTreeMap<String, BTreeMap<String, Measurement>>,
}

impl Report {
    pub fn insert(&mut self, row: &Row, server: &str, measurement: Measurement) {
        self.rows.entry(row.name.to_owned()).or_default().insert(server.to_owned(), measurement);
    }

    pub fn markdown(&self) -> String {
        let mut servers: Vec<&str> =
            self.rows.values().flatten().map(|(name, _)| &**name).collect();
        servers.sort_unstable();
        servers.dedup();
        let mut runs: Vec<&str> = Vec::new();
        let mut out = format!(
            "# Isolation\n\nWaits and p99 are those of another client that writes one small znode. \
             [The method](README.md#isolation) describes each row.\n\n\
             | row | situation | target | {} |\n| --- | --- | --- |{}\n",
            servers.join(" | "),
            " --- |".repeat(servers.len()),
        );
        // Writing to a string cannot fail.
        for row in ROWS {
            let Some(by_server) = self.rows.get(row.name) else { continue };
            let _ = write!(out, "| `{}` | {} | {} |", row.name, row.situation, row.target);
            for server in &servers {
                let cell = by_server.get(*server).map(|measurement| cell(measurement, &mut runs));
                let _ = write!(out, " {} |", cell.as_deref().unwrap_or("not measured"));
            }
            out.push('\n');
        }
        out += "\nThe number in parentheses names the run:\n\n";
        for (number, run) in (1..).zip(runs) {
            let _ = writeln!(out, "{number}. {run}");
        }
        out
    }
}

/// Adds the measurement's run to `runs` if it is new.
fn cell<'a>(measurement: &'a Measurement, runs: &mut Vec<&'a str>) -> String {
    let Measurement { outcome, scale, run } = measurement;
    let index = runs.iter().position(|known| known == run).unwrap_or_else(|| {
        runs.push(run);
        runs.len() - 1
    });
    let size = if *scale < 1.0 { format!("at {scale} of the size: ") } else { String::new() };
    format!("{size}{} ({})", outcome.summary.replace('|', "\\|"), index + 1)
}

pub fn ms(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1000.0
}

pub fn mb(bytes: u64) -> f64 {
    bytes as f64 / 1e6
}

/// A duration with two or three significant digits.
pub fn time(duration: Duration) -> String {
    match ms(duration) {
        ms if ms < 1.0 => format!("{ms:.2} ms"),
        ms if ms < 10.0 => format!("{ms:.1} ms"),
        ms if ms < 1000.0 => format!("{ms:.0} ms"),
        ms => format!("{:.1} s", ms / 1000.0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn measured(summary: &str, run: &str) -> Measurement {
        let outcome = Outcome::new(summary).figure("wait_ms", 1.5).figure("ratio", f64::NAN);
        Measurement { outcome, scale: 1.0, run: run.to_owned() }
    }

    #[test]
    fn a_later_run_replaces_only_its_own_cells() {
        let mut first = Report::default();
        first.insert(&ROWS[0], "java", measured("20 s", "Monday"));
        first.insert(&ROWS[0], "ox", measured("3 s", "Monday"));
        let mut report: Report =
            serde_json::from_str(&serde_json::to_string(&first).unwrap()).unwrap();
        assert_eq!(report, first);
        report.insert(&ROWS[0], "ox", measured("50 ms", "Tuesday"));
        report.insert(&ROWS[1], "ox", Measurement { scale: 0.5, ..measured("9 ms", "Tuesday") });
        let text = report.markdown();
        assert!(text.contains("| 20 s (1) | 50 ms (2) |\n"), "{text}");
        assert!(text.contains("| not measured | at 0.5 of the size: 9 ms (2) |\n"), "{text}");
        assert!(text.ends_with("1. Monday\n2. Tuesday\n"), "{text}");
    }
}
