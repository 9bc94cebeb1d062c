//! `cargo xtask faults`: ensembles under load and faults for a given time.

mod pauses;

use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use conformance::faults::{Fault, Options, run as run_faults};
use conformance::workload::Reads;
use testkit::java::ServerKind;

/// Options of `cargo xtask faults`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// How long; the last ensemble may take a little more.
    #[arg(long, default_value_t = 10)]
    minutes: u64,
    /// The first seed; every ensemble has the next one.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// The voters: ox or java for each.
    #[arg(long, value_delimiter = ',', default_value = "ox,ox,ox")]
    voters: Vec<ServerKind>,
    /// The observers likewise.
    #[arg(long, value_delimiter = ',')]
    observers: Vec<ServerKind>,
    /// How many clients write and read.
    #[arg(long, default_value_t = 8)]
    clients: usize,
    /// How many faults an ensemble goes through.
    #[arg(long, default_value_t = 4 * Fault::ALL.len())]
    faults: usize,
    /// Set oxkeeper.linearizableReads=true; implies --strict.
    #[arg(long)]
    linearizable: bool,
    /// Count a stale read as a finding. Without --linearizable, this shows the check fail.
    #[arg(long)]
    strict: bool,
    /// Check nothing; inject each kind of fault once, and print how long it pauses the writes.
    #[arg(long, conflicts_with_all = ["minutes", "clients", "faults", "linearizable", "strict"])]
    pauses: bool,
}

/// Runs one ensemble after the other; exit code 1 at the first finding.
pub fn run(args: &Args) -> Result<ExitCode> {
    if args.pauses {
        pauses::run(&args.voters, &args.observers, args.seed)?;
        return Ok(ExitCode::SUCCESS);
    }
    let is_strict = args.strict || args.linearizable;
    let has_ours = args.voters.iter().chain(&args.observers).any(|kind| *kind == ServerKind::Ox);
    ensure!(has_ours || !is_strict, "the strict check needs an ox among --voters or --observers");
    let begun = Instant::now();
    let time = Duration::from_secs(60 * args.minutes);
    let (mut faults, mut answered) = (0, 0);
    for seed in args.seed.. {
        let Some(left) = time.checked_sub(begun.elapsed()) else { break };
        let options = Options {
            seed,
            rounds: args.faults,
            time_max: left,
            voters: args.voters.clone(),
            observers: args.observers.clone(),
            clients: args.clients,
            linearizable_reads: args.linearizable,
            reads: if is_strict { Reads::Strict } else { Reads::Ordinary },
            ..Options::default()
        };
        println!("seed {seed}");
        let report = run_faults(&options, |line| println!("  {line}"))?;
        println!("{report:#?}");
        faults += report.faults.values().sum::<usize>();
        answered += report.workload.answered;
        if !report.workload.findings.is_empty() {
            return Ok(ExitCode::FAILURE);
        }
    }
    println!("{faults} faults, {answered} requests answered, nothing lost, nothing wrong");
    Ok(ExitCode::SUCCESS)
}
