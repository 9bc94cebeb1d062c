//! `cargo xtask bench-commands`: the time of each command and API route that touches many nodes.

mod jobs;
mod link;
mod site;

use std::fmt::Write as _;
use std::process::ExitCode;

use anyhow::Result;

use jobs::{JOBS, Job};
use site::{Cost, Shape, Site};

/// Options of `cargo xtask bench-commands`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: OXKEEPER_BIN=target/release/oxkeeper cargo xtask bench-commands")]
pub struct Args {
    /// The usual size of the tree. Ten times that is measured too.
    #[arg(long, default_value_t = 2200)]
    nodes: usize,
    /// Only the jobs whose name contains this.
    #[arg(long)]
    only: Option<String>,
}

/// The trees and distances, each at both sizes.
const COLUMNS: [(&str, Shape, bool); 5] = [
    ("flat", Shape::Flat, false),
    ("bushy", Shape::Bushy, false),
    ("old", Shape::Old, false),
    ("flat, far", Shape::Flat, true),
    ("bushy, far", Shape::Bushy, true),
];
const BUSHY: usize = 1;
const BUSHY_FAR: usize = 4;

/// The costs of one job: by column, and by size.
#[derive(Default)]
struct Row {
    ours: [[Option<Cost>; 2]; COLUMNS.len()],
    /// Java's shell on the bushy tree: near at the larger size, and far at the usual one.
    java: [Option<Cost>; 2],
}

pub fn bench(args: &Args) -> Result<ExitCode> {
    let is_wanted = |job: &&Job| args.only.as_ref().is_none_or(|only| job.name().contains(only));
    let mut rows = Vec::from_iter(JOBS.iter().filter(is_wanted).map(|job| (job, Row::default())));
    for (column, (title, shape, is_far)) in COLUMNS.into_iter().enumerate() {
        for (size, nodes) in [args.nodes, 10 * args.nodes].into_iter().enumerate() {
            eprintln!("{title}, {nodes} nodes");
            let mut site = Site::new(shape, nodes)?;
            for (job, row) in &mut rows {
                // The cost of a question to the history must not depend on the jobs before it.
                if job.reads_history() {
                    site = Site::new(shape, nodes)?;
                }
                row.ours[column][size] = site.run(job, is_far)?;
                if matches!((column, size), (BUSHY, 1) | (BUSHY_FAR, 0)) {
                    row.java[usize::from(is_far)] = site.run_java(job, is_far)?;
                }
            }
        }
    }
    print!("{}", page(args.nodes, &rows)?);
    Ok(ExitCode::SUCCESS)
}

fn page(nodes: usize, rows: &[(&Job, Row)]) -> Result<String> {
    let mut page = format!(
        "# Commands and the API\n\n\
         `cargo xtask bench-commands`\n\n\
         Each cell is one run, in ms, with {nodes} and with {} nodes of 100 bytes. *Flat* has them below one parent, and *bushy* in Kafka's\n\
         `TOPIC/partitions/N/state`. *Old* is the bushy tree in a data directory with a snapshot and a log for each 22 nodes. *Far* is a round trip of\n\
         10 ms. There is a waiter, a lock, a service and a line of the script for each 22 nodes. The memory is the command's, on the bushy tree.\n\n",
        10 * nodes
    );
    let titles = COLUMNS.map(|(title, ..)| title).join(" | ");
    writeln!(page, "| Job | {titles} | MiB |\n| --- |{}", " --: |".repeat(COLUMNS.len() + 1))?;
    for (job, row) in rows {
        let times = row.ours.map(|sizes| pair(sizes, ms)).join(" | ");
        let memory = row.ours[BUSHY].map(|cost| cost.filter(|cost| cost.peak_bytes > 0));
        let memory = pair(memory, |cost| cost.peak_bytes as f64 / f64::from(1 << 20));
        writeln!(page, "| `{}` | {times} | {memory} |", job.name())?;
    }
    page += "\n## Against Java's shell\n\n\
             Both use the same Oxkeeper server and the bushy tree: near with the larger size, and far with the usual one. Java's times include its start.\n\n\
             | Job | near, ms | Java | times as fast | far, ms | Java | times as fast |\n\
             | --- | --: | --: | --: | --: | --: | --: |\n";
    for (job, row) in rows.iter().filter(|(job, _)| job.java.is_some()) {
        let ours = [row.ours[BUSHY][1], row.ours[BUSHY_FAR][0]];
        let cells = ours.into_iter().zip(row.java).filter_map(|(ours, java)| {
            let (ours, java) = (ms(ours?), ms(java?));
            Some(format!("{ours:.0} | {java:.0} | {:.0}", java / ours))
        });
        writeln!(page, "| `{}` | {} |", job.name(), Vec::from_iter(cells).join(" | "))?;
    }
    Ok(page)
}

fn ms(cost: Cost) -> f64 {
    cost.time.as_secs_f64() * 1000.0
}

fn pair(sizes: [Option<Cost>; 2], value: impl Fn(Cost) -> f64) -> String {
    let [Some(usual), Some(larger)] = sizes else { return String::new() };
    format!("{:.0}; {:.0}", value(usual), value(larger))
}
