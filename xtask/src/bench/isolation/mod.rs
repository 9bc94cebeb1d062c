//! `cargo xtask bench --isolation`: how long one client, or one large task, makes another client
//! wait. `docs/development/benchmarks/README.md` describes each row.

mod connections;
mod large_tree;
mod lists;
mod memory;
mod probe;
mod real_tree;
mod report;
mod rows;
mod seed;
mod server;
mod sessions;
mod tenant;
mod users;
mod wire;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use testkit::java::{ServerKind, java_class_path, ox_binary};

use super::Side;
use report::Outcome;
use rows::{ROWS, Row};
use server::Server;

/// Options of `cargo xtask bench --isolation`.
#[derive(Debug, Clone, clap::Args)]
#[group(id = "isolation_options")]
pub struct Args {
    /// Measure how long one client can make another wait, instead of throughput.
    #[arg(long, conflicts_with_all = [
        "servers", "rounds", "only", "load_only", "recovery_only", "stream_only", "against",
    ])]
    pub isolation: bool,
    /// With --isolation: only these rows.
    #[arg(long, requires = "isolation", value_delimiter = ',', value_parser = rows::names())]
    rows: Vec<String>,
    /// With --isolation: only this server, `ox` or `java`.
    #[arg(long, requires = "isolation", conflicts_with = "baseline")]
    pub side: Option<ServerKind>,
    /// With --isolation: the share of each size and duration, such as 0.01.
    #[arg(long, requires = "isolation", value_parser = parse_scale)]
    scale: Option<f64>,
}

fn parse_scale(text: &str) -> Result<f64, &'static str> {
    match text.parse() {
        Ok(scale) if scale > 0.0 && scale <= 1.0 => Ok(scale),
        _ => Err("expected a number above 0 and at most 1, such as 0.01"),
    }
}

/// The scale of `--quick`.
const QUICK_SCALE: f64 = 0.1;

/// One server's pass through the rows.
struct Run<'a> {
    side: &'a Side,
    scale: f64,
    /// The server with the large tree, which two rows share because Java needs minutes to load it.
    large: Option<Server>,
}

impl Run<'_> {
    fn count(&self, full: usize) -> usize {
        ((full as f64 * self.scale).round() as usize).max(1)
    }

    fn duration(&self, full: Duration) -> Duration {
        full.mul_f64(self.scale.max(0.1))
    }

    /// A server that dies, hangs or refuses is a result.
    fn measure(&mut self, row: &Row) -> Outcome {
        match row.java_lacks {
            Some(what) if self.side.kind == ServerKind::Java => {
                Outcome::new(format!("has no {what}"))
            }
            _ => (row.measure)(self).unwrap_or_else(|error| Outcome::failed(&error)),
        }
    }
}

/// Measures the selected rows, and prints their table.
pub fn run(args: &super::Args, [other, ours]: &[Side; 2]) -> Result<()> {
    let Args { rows, side, scale, .. } = &args.isolation;
    let scale = scale.unwrap_or(if args.quick { QUICK_SCALE } else { 1.0 });
    let sides: Vec<&Side> =
        [ours, other].into_iter().filter(|it| side.is_none_or(|kind| kind == it.kind)).collect();
    // A missing program is no result of a server.
    ensure!(cfg!(target_os = "linux"), "--isolation reads /proc, so it needs Linux");
    for side in &sides {
        match side.kind {
            ServerKind::Java => drop(java_class_path()?),
            ServerKind::Ox => drop(ox_binary()?),
        }
    }
    let is_wanted = |row: &&Row| rows.is_empty() || rows.iter().any(|name| name == row.name);
    let rows = Vec::from_iter(ROWS.iter().filter(is_wanted));
    let mut columns = BTreeMap::<&str, Vec<Outcome>>::new();
    let mut failed = Vec::new();
    for side in sides {
        let mut run = Run { side, scale, large: None };
        for row in &rows {
            let start = Instant::now();
            let outcome = run.measure(row);
            let took = start.elapsed().as_secs_f64();
            eprintln!("{} {} ({took:.0} s): {}", side.name, row.name, outcome.summary);
            if side.name == ours.name && outcome.is_failure() {
                failed.push(row.name);
            }
            columns.entry(&side.name).or_default().push(outcome);
        }
    }
    if scale < 1.0 {
        println!("At {scale} of each size:\n");
    }
    print!("{}", report::markdown(&rows, &columns));
    ensure!(failed.is_empty(), "Oxkeeper failed in the rows {failed:?}");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ox() -> Side {
        Side { name: "ox".into(), kind: ServerKind::Ox, options: super::super::options() }
    }

    fn measure(side: &Side, name: &str) -> Outcome {
        let row = ROWS.iter().find(|row| row.name == name).unwrap();
        Run { side, scale: 0.002, large: None }.measure(row)
    }

    #[test]
    fn small_rows_give_figures() {
        let ox = ox();
        for (name, expected) in [
            ("fan-out", "all events in"),
            ("event", "s"),
            ("real-tree", "bytes a znode"),
            ("acl", "longest wait"),
            ("restart", "of a tenth"),
        ] {
            let outcome = measure(&ox, name);
            let has_figure = !outcome.is_failure() && outcome.summary.contains(expected);
            assert!(has_figure, "{name}: {outcome:?}");
        }
    }

    #[test]
    fn a_server_that_dies_is_a_result() {
        let dying = Side { options: ox().options.program("false"), ..ox() };
        let outcome = measure(&dying, "lists");
        assert!(outcome.summary.starts_with("failed: false ended with"), "{outcome:?}");
        assert!(outcome.is_failure());
    }
}
