//! `cargo xtask bench`: two servers, started the same way with fsync on, measured in turn with
//! `oxkeeper bench`.

mod disk;
mod document;
pub mod ensemble;
mod isolation;
pub mod load;
pub mod ratio;
mod start;
mod stream;
mod workloads;

use std::env;
use std::path::{self, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Result, ensure};
use testkit::java::{ServerKind, ServerOptions};
use xshell::{Shell, cmd};

use crate::process::cargo;
use crate::{dist, open_files};
use ensemble::Recovery;
use load::{Case, CaseResult};
use start::{Big, Idle};
use stream::{BusyStream, Stream};

/// Options of `cargo xtask bench`.
#[derive(Debug, Clone, clap::Args)]
pub struct Args {
    /// The server to compare with.
    #[arg(long, default_value = "java")]
    against: ServerKind,
    /// Compare with this Oxkeeper program, such as an earlier release.
    #[arg(long, value_name = "PROGRAM", conflicts_with = "against")]
    baseline: Option<PathBuf>,
    /// The I/O threads of every Oxkeeper server; by default each chooses by the number of cores.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    io_threads: Option<u16>,
    /// Runs per case and server; more give a smaller error.
    #[arg(long, value_parser = clap::value_parser!(u8).range(1..))]
    rounds: Option<u8>,
    /// How many servers of each kind; with several, losing and gaining one is measured, too.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=9))]
    servers: u8,
    /// Short runs of a program without PGO: enough to see a trend, not for the record.
    #[arg(long)]
    quick: bool,
    /// Build the program without profile-guided optimization.
    #[arg(long)]
    no_pgo: bool,
    /// Only cases whose name contains this, such as `get` or `32x16`.
    #[arg(long)]
    only: Option<String>,
    /// Leave out start time, idle memory and the large tree.
    #[arg(long)]
    load_only: bool,
    /// Only measure leader failover and recovery of Oxkeeper servers.
    #[arg(long, requires = "servers")]
    recovery_only: bool,
    /// Only measure the transfer of a large tree to a new Oxkeeper server.
    #[arg(long, requires = "servers")]
    stream_only: bool,
    #[command(flatten)]
    isolation: isolation::Args,
    #[command(flatten)]
    workloads: workloads::Args,
}

/// One of the two sides of a comparison.
#[derive(Debug, Clone)]
pub struct Side {
    /// Its name in tables.
    name: String,
    kind: ServerKind,
    options: ServerOptions,
}

impl Args {
    /// The baseline, then Oxkeeper.
    fn sides(&self) -> Result<[Side; 2]> {
        let options = match self.io_threads {
            Some(count) => options().io_threads(count),
            None => options(),
        };
        let side =
            |kind: ServerKind| Side { name: kind.to_string(), kind, options: options.clone() };
        let other = match &self.baseline {
            None => side(self.against),
            Some(program) => {
                ensure!(program.is_file(), "--baseline {}: no such file", program.display());
                let options = options.clone().program(path::absolute(program)?);
                Side { name: "baseline".to_owned(), kind: ServerKind::Ox, options }
            }
        };
        Ok([other, side(ServerKind::Ox)])
    }
}

/// How much is measured.
#[derive(Debug, Clone, Copy)]
pub struct Plan {
    /// Runs per case and server.
    pub rounds: usize,
    /// Seconds of load, of all cases in turn, in which a JVM compiles its code before anything
    /// counts.
    pub compiling_seconds: f64,
    /// Seconds of load before the first run of a case.
    pub warmup_seconds: f64,
    /// Seconds of measuring.
    pub seconds: f64,
    /// Starts per server.
    pub starts: usize,
    /// Nodes of the large tree.
    pub big_nodes: usize,
    /// How often a leader is killed, and stopped.
    pub failures: usize,
    /// What a follower misses.
    pub missed_writes: u32,
    /// How many nodes of 1 KiB go to a new Oxkeeper server.
    pub streamed_nodes: usize,
}

const FULL: Plan = Plan {
    rounds: 12,
    compiling_seconds: 60.0,
    warmup_seconds: 3.0,
    seconds: 1.0,
    starts: 5,
    big_nodes: 1_000_000,
    failures: 20,
    missed_writes: 100_000,
    streamed_nodes: 1_000_000,
};
const QUICK: Plan = Plan {
    rounds: 3,
    compiling_seconds: 10.0,
    warmup_seconds: 1.5,
    seconds: 0.7,
    starts: 3,
    big_nodes: 100_000,
    failures: 5,
    missed_writes: 20_000,
    streamed_nodes: 100_000,
};

/// Everything that was measured.
#[derive(Debug)]
pub struct Results {
    /// The command line.
    pub command: String,
    /// How much.
    pub plan: Plan,
    /// The servers: the baseline, then Oxkeeper.
    pub servers: [String; 2],
    /// Throughput, latency and CPU.
    pub cases: Vec<CaseResult>,
    /// Start and memory with an empty tree.
    pub idle: Option<[Idle; 2]>,
    /// The large tree.
    pub big: Option<[Big; 2]>,
    /// How many servers of each kind there were.
    pub members: u8,
    /// What happens when one of several goes.
    pub recovery: Option<[Recovery; 2]>,
    /// The transfer of a large tree to a new Oxkeeper server, run by run.
    pub streams: Vec<Stream>,
    /// The same under load.
    pub busy_stream: Option<BusyStream>,
}

/// Measures the program of the distribution, or the one in `OXKEEPER_BIN`, and prints the
/// results as a page of `docs/development/benchmarks`.
pub fn run(args: &Args) -> Result<ExitCode> {
    let sides = args.sides()?;
    let [other, ours] = &sides;
    open_files::raise_limit()?;
    let needs_program = args.isolation.side != Some(ServerKind::Java);
    if needs_program && env::var_os("OXKEEPER_BIN").is_none() {
        let program = dist::release(!(args.no_pgo || args.quick))?;
        let (sh, xtask, words) = (Shell::new()?, env::current_exe()?, env::args_os().skip(1));
        cmd!(sh, "{xtask} {words...}").env("OXKEEPER_BIN", program).run()?;
        return Ok(ExitCode::SUCCESS);
    }
    if cfg!(debug_assertions) && (args.isolation.isolation || args.workloads.workloads) {
        // These generate load in this process.
        cargo(&Shell::new()?, "run --release --package xtask --")
            .args(env::args_os().skip(1))
            .run()?;
        return Ok(ExitCode::SUCCESS);
    }
    disk::print_sync_time()?;
    if args.workloads.workloads {
        return workloads::run(args, &sides).map(|()| ExitCode::SUCCESS);
    }
    if args.isolation.isolation {
        isolation::run(args, &sides)?;
        return Ok(ExitCode::SUCCESS);
    }
    let plan = if args.quick { QUICK } else { FULL };
    let plan = Plan { rounds: args.rounds.map_or(plan.rounds, usize::from), ..plan };
    if args.recovery_only {
        ensemble::recovery(ours, args.servers, plan)?;
        return Ok(ExitCode::SUCCESS);
    }
    if args.stream_only {
        stream::measure(ours, args.servers, plan)?;
        return Ok(ExitCode::SUCCESS);
    }
    let cases: Vec<Case> = Case::all(args.servers)
        .into_iter()
        .filter(|case| args.only.as_ref().is_none_or(|only| case.to_string().contains(only)))
        .collect();
    ensure!(!cases.is_empty(), "no case has '{}' in its name", args.only.as_deref().unwrap_or(""));
    let mut results = Results {
        command: command_line(),
        plan,
        servers: [other.name.clone(), ours.name.clone()],
        cases: load::measure(&cases, &sides, args.servers, plan)?,
        idle: None,
        big: None,
        members: args.servers,
        recovery: None,
        streams: Vec::new(),
        busy_stream: None,
    };
    if args.servers > 1 && !args.load_only {
        let recovery = |side| ensemble::recovery(side, args.servers, plan);
        results.recovery = Some([recovery(other)?, recovery(ours)?]);
        let (quiet, busy) = stream::measure(ours, args.servers, plan)?;
        (results.streams, results.busy_stream) = (quiet, Some(busy));
    } else if !args.load_only {
        results.idle = Some([start::idle(other, plan)?, start::idle(ours, plan)?]);
        results.big = Some([start::big(other, plan)?, start::big(ours, plan)?]);
    }
    print!("{}", document::markdown(&results));
    for CaseResult { case, numbers: [_, ours], .. } in &results.cases {
        ensure!(ours.errors == 0, "{case}: Oxkeeper had {} errors", ours.errors);
    }
    Ok(ExitCode::SUCCESS)
}

/// How a server is started for a measurement: defaults, and any number of connections.
pub fn options() -> ServerOptions {
    ServerOptions::new()
        .full_speed()
        .config("tickTime", 2000)
        .config("maxClientCnxns", 0)
        .start_timeout(Duration::from_secs(180))
}

fn command_line() -> String {
    let words = env::args().skip(1).collect::<Vec<_>>();
    format!("cargo xtask {}", words.join(" "))
}

/// The median of the values; 0 if there are none.
pub fn median(values: impl IntoIterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.into_iter().collect();
    values.sort_by(f64::total_cmp);
    match values.len() {
        0 => 0.0,
        odd if odd % 2 == 1 => values[odd / 2],
        even => (values[even / 2 - 1] + values[even / 2]) / 2.0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_is_in_the_middle() {
        assert_eq!(median([3.0, 1.0, 2.0]), 2.0);
        assert_eq!(median([4.0, 1.0, 2.0, 3.0]), 2.5);
        assert_eq!(median([]), 0.0);
    }
}
