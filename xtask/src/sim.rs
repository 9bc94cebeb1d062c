//! `cargo xtask sim`: runs simulator seeds and schedules.

use std::collections::BTreeSet;
use std::fs;
use std::num::ParseIntError;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use sim::Report;

/// How often the progress line is written.
const EVERY: Duration = Duration::from_secs(5);

/// Runs that may be spent on making a failure smaller.
const SHRINK_RUNS_MAX: usize = 300;

/// Options of `cargo xtask sim`.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example: cargo xtask sim --seeds 1000, then --seed N for the one that failed."
)]
pub struct Args {
    /// How many seeds to run.
    #[arg(long, default_value_t = 300)]
    seeds: u64,
    /// The first of them.
    #[arg(long, default_value_t = 0)]
    from: u64,
    /// Run only this seed and show everything that happens.
    #[arg(long)]
    seed: Option<u64>,
    /// With --seed: leave these faults out, such as `0-7,9`. A seed that fails prints which.
    #[arg(long, requires = "seed", value_name = "FAULTS", value_parser = faults, default_value = "")]
    without: Faults,
    /// Play this schedule and show everything that happens: a file of `crates/test/sim/schedules`.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["seed", "keep_going"])]
    schedule: Option<PathBuf>,
    /// Go on after a seed that failed, and show only which rule it broke.
    #[arg(long)]
    keep_going: bool,
}

/// Numbers of faults.
#[derive(Debug, Clone, Default)]
struct Faults(BTreeSet<u32>);

/// Reads `0-7,9`.
fn faults(text: &str) -> Result<Faults, ParseIntError> {
    let mut numbers = BTreeSet::new();
    for part in text.split(',').filter(|part| !part.is_empty()) {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        numbers.extend(first.parse::<u32>()?..=last.parse()?);
    }
    Ok(Faults(numbers))
}

/// Writes what [`faults`] reads.
fn text(faults: &BTreeSet<u32>) -> String {
    let mut ranges: Vec<(u32, u32)> = Vec::new();
    for fault in faults {
        match ranges.last_mut() {
            Some((_, last)) if *last + 1 == *fault => *last = *fault,
            _ => ranges.push((*fault, *fault)),
        }
    }
    let range = |(first, last): (u32, u32)| {
        if first == last { first.to_string() } else { format!("{first}-{last}") }
    };
    ranges.into_iter().map(range).collect::<Vec<_>>().join(",")
}

/// What many runs came to.
#[derive(Default)]
struct Sum {
    seeds: u64,
    failed: u64,
    events: u64,
    committed: usize,
    answers: usize,
    epochs: usize,
    crashes: u64,
    syncs: [u64; 3],
}

/// Runs the simulator; exit code 1 when a rule was broken.
pub fn run(args: &Args) -> Result<ExitCode> {
    if let Some(seed) = args.seed {
        return Ok(show(seed, &args.without.0));
    }
    if let Some(path) = &args.schedule {
        return play(path);
    }
    let (started, mut printed, mut sum) = (Instant::now(), Instant::now(), Sum::default());
    for seed in args.from..args.from.saturating_add(args.seeds) {
        let report = sim::run(seed);
        sum.add(&report);
        if let Some(violation) = &report.violation {
            sum.failed += 1;
            if !args.keep_going {
                println!("seed {seed}: {violation}\nlooking for the faults that it takes");
                let without = sim::shrink(seed, SHRINK_RUNS_MAX).unwrap_or_default();
                return Ok(show(seed, &without));
            }
            println!("seed {seed}: {violation}");
        }
        if printed.elapsed() > EVERY || sum.seeds == args.seeds {
            printed = Instant::now();
            sum.print(args.seeds, started.elapsed());
        }
    }
    Ok(if sum.failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

impl Sum {
    fn add(&mut self, report: &Report) {
        self.seeds += 1;
        self.events += report.events;
        self.committed += report.committed;
        self.answers += report.answers;
        self.epochs += report.epochs;
        self.crashes += report.crashes;
        self.syncs.iter_mut().zip(report.syncs).for_each(|(sum, more)| *sum += more);
    }

    fn print(&self, wanted: u64, took: Duration) {
        let Sum { seeds, failed, events, committed, answers, epochs, crashes, syncs } = self;
        let [diff, trunc, snap] = syncs;
        println!(
            "{seeds}/{wanted} seeds in {:.0} s, {failed} failed: {events} events, {committed} \
             commits, {answers} answers, {epochs} epochs, {crashes} crashes, DIFF {diff} TRUNC \
             {trunc} SNAP {snap}",
            took.as_secs_f64()
        );
    }
}

fn play(path: &Path) -> Result<ExitCode> {
    let text =
        fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))?;
    Ok(match sim::play(&text) {
        Ok(trace) => {
            trace.iter().for_each(|line| println!("{line}"));
            println!("{}: no rule was broken", path.display());
            ExitCode::SUCCESS
        }
        Err(failure) => {
            println!("{failure}");
            println!("{}:{}", path.display(), failure.line);
            ExitCode::FAILURE
        }
    })
}

/// Runs one seed again with its trace.
fn show(seed: u64, without: &BTreeSet<u32>) -> ExitCode {
    let report = sim::replay_without(seed, without);
    for line in &report.trace {
        println!("{line}");
    }
    println!("{:?}", report.knobs);
    match &report.violation {
        None => {
            println!("seed {seed}: no rule was broken, trace {:016x}", report.trace_hash);
            ExitCode::SUCCESS
        }
        Some(violation) => {
            println!("seed {seed}: {violation}");
            let left_out = if without.is_empty() {
                String::new()
            } else {
                format!(" --without {}", text(without))
            };
            println!("see it again with: cargo xtask sim --seed {seed}{left_out}");
            ExitCode::FAILURE
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_are_read_as_they_are_written() {
        for written in ["", "0-7,9", "3", "1,3,5-6"] {
            assert_eq!(text(&faults(written).unwrap().0), written);
        }
        assert!(faults("x").is_err());
    }
}
