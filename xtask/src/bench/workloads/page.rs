//! The results of one setup, as a section of the page and as a chart.

use bench::Report;

use super::cases::Case;
use super::chart;
use super::setup::Setup;
use crate::bench::load::{Numbers, numbers};
use crate::bench::ratio::Ratio;

/// Rates are operations a second.
pub struct Row {
    pub case: &'static Case,
    /// Connections, and requests in flight on each.
    pub load: String,
    /// The baseline, then Oxkeeper.
    pub servers: [Measured; 2],
    /// Half of the baseline's highest rate.
    pub common_rate: u64,
    pub echo: f64,
    pub synced_writes: Option<f64>,
}

#[derive(Debug)]
pub struct Measured {
    pub name: String,
    /// In a closed loop.
    pub highest: Numbers,
    pub curve: Vec<Point>,
}

/// The medians of the runs at one offered load.
#[derive(Debug)]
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

pub fn chart_name(setup: Setup) -> String {
    format!("workloads-{}.svg", setup.name())
}

/// `None` if no row has a curve.
pub fn chart(rows: &[Row]) -> Option<String> {
    let curves = rows.iter().filter(|row| row.case.has_curve);
    let panels = Vec::from_iter(curves.map(|row| (row.case.name, &row.servers)));
    (!panels.is_empty()).then(|| chart::svg(&panels))
}

/// `other` is the name of the baseline.
pub fn section(setup: Setup, other: &str, rows: &[Row]) -> String {
    let mut text = format!(
        "## {}\n\n| case | {other} | ox | ratio | target | CPU | p99 of {other}; of ox, ms | \
         echo server | synced writes | errors |\n| --- |{}\n",
        setup.title(),
        " --: |".repeat(9)
    );
    for row in rows {
        text += &format!("| {} |\n", cells(setup, row).join(" | "));
    }
    if rows.iter().any(|row| row.case.has_curve) {
        text += &format!("\n![Latency against offered load]({})\n", chart_name(setup));
    }
    text
}

fn cells(setup: Setup, row: &Row) -> [String; 10] {
    let case = row.case;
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
    let mut cpu = format!("{:.2}", ours.server_cpu_us_per_op / other.server_cpu_us_per_op);
    let mut p99s = Vec::from_iter(points.map(p99)).join("; ");
    if let Some(page) = page_with_longer_runs(setup, case)
        && row.servers[0].name == "java"
    {
        other_rate.clear();
        our_rate.clear();
        cpu.clear();
        ratio = format!("[longer runs]({page})");
    }
    // With this delay a burst outlasts a run, so one server may only read and the other only write.
    if setup == Setup::Delay10 && case.name == "kafka" {
        ratio.clear();
        cpu.clear();
        p99s.clear();
    }
    // The disk sets no meaningful bound for a load that hardly writes.
    let synced_writes = match case.writes {
        Some((share, _)) if share >= 0.5 => row.synced_writes,
        _ => None,
    };
    let relative = |rate: f64| format!("{:.2}", rate / ours.ops_per_second);
    [
        format!("{} {}", case.name, row.load),
        other_rate,
        our_rate,
        ratio,
        target.map(|it| it.to_string()).unwrap_or_default(),
        cpu,
        p99s,
        relative(row.echo),
        synced_writes.map(relative).unwrap_or_default(),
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

#[cfg(test)]
mod tests {
    use super::super::cases::CASES;
    use super::*;

    fn measured(name: &str, rate: f64, p99_us: f64) -> Measured {
        let highest = Numbers {
            ops_per_second: rate,
            server_cpu_us_per_op: 1e6 / rate,
            runs: vec![rate],
            ..Numbers::default()
        };
        let curve = vec![Point { offered: 500, p50_us: 100.0, p99_us, unanswered: 0 }];
        Measured { name: name.to_owned(), highest, curve }
    }

    #[test]
    fn a_row_compares_with_the_baseline_and_with_the_limits() {
        let rows = [Row {
            case: CASES.iter().find(|case| case.name == "keeper").unwrap(),
            load: "32x64".to_owned(),
            servers: [measured("java", 1000.0, 9000.0), measured("ox", 4000.0, 1500.0)],
            common_rate: 500,
            echo: 8000.0,
            synced_writes: Some(12_000.0),
        }];
        let text = section(Setup::Tls, "java", &rows);
        let row = "| keeper 32x64 | 1000 | 4000 | 4.00 ± 0.00 |  | 0.25 | 9.0; 1.5 | 2.00 | 3.00 | 0; 0 |";
        assert!(text.contains(row) && text.contains("(workloads-tls.svg)"), "{text}");
        assert!(chart(&rows).unwrap().contains(">keeper</text>"));
    }
}
