//! `cargo xtask bench-linearizable`: ordinary and linearizable reads on a follower, beside etcd's.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Result, ensure};
use bench::Workload;
use conformance::faults::LINEARIZABLE_READS;
use testkit::ensemble::{Ensemble, EnsembleOptions};
use testkit::java::{ServerKind, ServerOptions};

use crate::etcd::{Call, Etcd, KEYS, Load, Measured};

/// Connections, and requests in flight on each.
const CASES: [(usize, usize); 4] = [(1, 1), (32, 1), (1, 128), (32, 16)];

/// Options of `cargo xtask bench-linearizable`.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example: OXKEEPER_BIN=target/release/oxkeeper cargo run --release -p xtask \
                        -- bench-linearizable --etcd /usr/bin/etcd"
)]
pub struct Args {
    /// The etcd program to compare with.
    #[arg(long, value_name = "PROGRAM")]
    etcd: Option<PathBuf>,
    /// Runs per case and kind of read; the one with the median throughput is shown.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..))]
    rounds: u8,
    /// The length of a run, ms.
    #[arg(long, default_value_t = 2000, value_parser = clap::value_parser!(u64).range(100..))]
    run_ms: u64,
    /// The size of a value, bytes.
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u16).range(1..=8192))]
    size: u16,
}

pub fn run(args: &Args) -> Result<ExitCode> {
    let size = usize::from(args.size);
    let etcd = args.etcd.as_deref().map(|program| Etcd::start(program, 3, size)).transpose()?;
    let ensembles = [start(false)?, start(true)?];
    println!(
        "Reads of {size} bytes from {KEYS} keys at one follower of three servers; reads/s (median \
         latency, µs).\n\n| connections × in flight | server | ordinary | linearizable | ratio |\n\
         | --- | --- | ---: | ---: | ---: |"
    );
    for (connections, depth) in CASES {
        let duration = Duration::from_millis(args.run_ms);
        let load = Load { connections, depth, warmup: duration / 4, duration, size };
        compare("Oxkeeper", load, args.rounds, |on| measure(&ensembles[usize::from(on)], load))?;
        if let Some(etcd) = &etcd {
            compare(&etcd.name, load, args.rounds, |on| {
                etcd.measure(&[etcd.follower()?], load, Call::Get { is_linearizable: on })
            })?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn start(is_linearizable: bool) -> Result<Ensemble> {
    let server = ServerOptions::new().full_speed().config("initLimit", 10).config("syncLimit", 5);
    let options = EnsembleOptions::voters([ServerKind::Ox; 3]).server(server);
    Ok(options.property(LINEARIZABLE_READS, is_linearizable).alternate_io_threads(None).start()?)
}

/// Alternates between the two kinds of reads, and prints their row.
fn compare(
    name: &str,
    load: Load,
    rounds: u8,
    measure: impl Fn(bool) -> Result<Measured>,
) -> Result<()> {
    let mut runs = [Vec::new(), Vec::new()];
    for _ in 0..rounds {
        runs[0].push(measure(false)?);
        runs[1].push(measure(true)?);
    }
    let [ordinary, linearizable] = runs.map(|mut runs| {
        runs.sort_by(|a, b| a.per_second.total_cmp(&b.per_second));
        runs.swap_remove(runs.len() / 2)
    });
    let cell = |it: &Measured| format!("{:.0} ({:.0})", it.per_second, it.latency.p50_us);
    println!(
        "| {} × {} | {name} | {} | {} | {:.2} |",
        load.connections,
        load.depth,
        cell(&ordinary),
        cell(&linearizable),
        linearizable.per_second / ordinary.per_second
    );
    Ok(())
}

fn measure(ensemble: &Ensemble, load: Load) -> Result<Measured> {
    let follower = ensemble.addr(ensemble.wait_for_leader()? % 3 + 1);
    let Load { connections, depth, warmup, duration, size } = load;
    let defaults = bench::Args::new(vec![follower.to_string()], Workload::Get);
    let args = bench::Args { connections, depth, warmup, duration, size, keys: KEYS, ..defaults };
    let report = bench::run(&args)?;
    ensure!(report.errors.is_empty() && report.lost_connections.is_empty(), "{report}");
    Ok(Measured { per_second: report.ops_per_second, latency: report.latency })
}
