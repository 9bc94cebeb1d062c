//! The results of a run as a table.

use std::collections::BTreeMap;
use std::time::Duration;

use super::rows::Row;

/// What one server did in one row.
#[derive(Debug)]
pub struct Outcome {
    /// The cell of the table.
    pub summary: String,
}

impl Outcome {
    pub fn new(summary: impl Into<String>) -> Self {
        Outcome { summary: summary.into() }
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
}

/// `columns` has the outcomes of each server, in the order of `rows`.
pub fn markdown(rows: &[&Row], columns: &BTreeMap<&str, Vec<Outcome>>) -> String {
    let servers = Vec::from_iter(columns.keys().copied()).join(" | ");
    let mut table = format!("| row | situation | target | {servers} |\n");
    table += &format!("| --- | --- | --- |{}\n", " --- |".repeat(columns.len()));
    for (index, row) in rows.iter().enumerate() {
        table += &format!("| `{}` | {} | {} |", row.name, row.situation, row.target);
        for outcomes in columns.values() {
            table += &format!(" {} |", outcomes[index].summary.replace('|', "\\|"));
        }
        table.push('\n');
    }
    table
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
    use super::super::rows::ROWS;
    use super::*;

    #[test]
    fn each_server_has_a_column() {
        let column = |summary| vec![Outcome::new(summary)];
        let columns = BTreeMap::from([("ox", column("50 ms")), ("java", column("a|b"))]);
        let table = markdown(&[&ROWS[0]], &columns);
        assert!(table.starts_with("| row | situation | target | java | ox |\n"), "{table}");
        assert!(table.ends_with("| a\\|b | 50 ms |\n"), "{table}");
    }
}
