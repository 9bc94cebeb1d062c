//! `cargo xtask procedures`: an operator's steps must not end worse on Oxkeeper than on Java.

mod clients;
mod disks;
mod execute;
mod generate;
mod model;
mod observation;
mod shrink;
mod steps;
mod verdict;

use std::process::ExitCode;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Instant;

use anyhow::{Context, Result};
use testkit::java::{ServerKind, java_class_path};

use crate::test::PEER_MISSING;
use observation::Observation;
use steps::Procedure;
use verdict::{Harm, Incident};

/// Elections race on both sides, so a procedure fails only if it does so this often again.
const REPEATS: usize = 2;

/// Options of `cargo xtask procedures`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// How many procedures to draw; each runs on Oxkeeper and on a mixed ensemble [default: 10, or
    /// none with --kept or --run].
    #[arg(long)]
    seeds: Option<u64>,
    /// The first seed.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Run the procedures of xtask/src/procedures/kept.txt.
    #[arg(long)]
    kept: bool,
    /// Run this procedure, such as 'ox ox java: start 1 2 3; write; kill 2'; may be repeated.
    #[arg(long, value_name = "PROCEDURE")]
    run: Vec<Procedure>,
    /// Run all steps on Java, also where that cannot change the verdict.
    #[arg(long)]
    always_java: bool,
    /// Report a failing procedure as it is.
    #[arg(long)]
    no_shrink: bool,
    /// Show what each server does after each step.
    #[arg(long)]
    verbose: bool,
    /// How many procedures run at a time.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..))]
    jobs: u8,
}

/// Runs all procedures; exit code 1 if any has failed.
pub fn run(args: &Args) -> Result<ExitCode> {
    if let Err(missing) = java_class_path() {
        eprintln!("{missing}");
        return Ok(ExitCode::from(PEER_MISSING));
    }
    let procedures = selected(args)?;
    let (next, failed) = (AtomicUsize::new(0), AtomicUsize::new(0));
    let work = || {
        while let Some((name, procedure)) = procedures.get(next.fetch_add(1, Ordering::Relaxed)) {
            let outcome = judge(args, name, procedure);
            if !outcome.inspect_err(|error| println!("{name}: FAILED: {error:#}")).unwrap_or(false)
            {
                failed.fetch_add(1, Ordering::Relaxed);
            }
        }
    };
    thread::scope(|scope| (0..args.jobs).for_each(|_| drop(scope.spawn(work))));
    let failed = failed.into_inner();
    println!("{} procedures, {failed} failed", procedures.len());
    Ok(if failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Each with its name.
fn selected(args: &Args) -> Result<Vec<(String, Procedure)>> {
    let mut procedures = if args.kept { kept()? } else { Vec::new() };
    procedures.extend((1..).zip(&args.run).map(|(n, it)| (format!("procedure {n}"), it.clone())));
    let seeds = args.seeds.unwrap_or(if procedures.is_empty() { 10 } else { 0 });
    for seed in args.seed..args.seed.saturating_add(seeds) {
        let mixed = generate::generate(seed);
        procedures.push((format!("seed {seed}"), mixed.on(ServerKind::Ox)));
        procedures.push((format!("seed {seed}, mixed"), mixed));
    }
    Ok(procedures)
}

/// A paragraph of the file is a name and a procedure.
fn kept() -> Result<Vec<(String, Procedure)>> {
    let parse = |paragraph: &str| {
        let (name, text) = paragraph.split_once('\n').unwrap_or((paragraph, ""));
        Ok((name.to_owned(), text.parse().with_context(|| format!("kept.txt: {name}"))?))
    };
    include_str!("kept.txt").split("\n\n").map(parse).collect()
}

/// Prints the result, and returns whether the procedure has passed.
fn judge(args: &Args, name: &str, procedure: &Procedure) -> Result<bool> {
    let begun = Instant::now();
    let Some(mut fault) = compare(args, procedure)? else {
        println!("{name}: passed in {} s", begun.elapsed().as_secs());
        return Ok(true);
    };
    let mut failing = procedure.up_to(fault.step);
    let command = |procedure: &Procedure| format!("cargo xtask procedures --run '{procedure}'");
    for _ in 0..REPEATS {
        // Any fault counts, so that one that comes and goes does not hide an earlier one.
        let Some(again) = compare(args, &failing)? else {
            println!("{name}: passed; this did not repeat: {fault}\n  {}", command(&failing));
            return Ok(true);
        };
        (failing, fault) = (failing.up_to(again.step), again);
    }
    println!("{name}: FAILED: after the last step, {fault}\n  {}", command(&failing));
    if !args.no_shrink {
        failing = shrink::shrink(failing, |shorter| repeats(args, shorter, fault.harm))?;
        println!("{name}: the shortest form that fails is\n  {}", command(&failing));
    }
    Ok(false)
}

fn repeats(args: &Args, procedure: &Procedure, harm: Harm) -> Result<bool> {
    for _ in 0..REPEATS {
        if compare(args, procedure)?.is_none_or(|fault| fault.harm != harm) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Runs the procedure, and then on Java as far as its last incident.
fn compare(args: &Args, procedure: &Procedure) -> Result<Option<Incident>> {
    let ours = execute(args, procedure)?;
    let mut on_java = procedure.on(ServerKind::Java);
    if !args.always_java {
        let incidents = verdict::incidents(procedure, &ours);
        let Some(last) = incidents.iter().map(|it| it.step).max() else { return Ok(None) };
        on_java = on_java.up_to(last);
    }
    Ok(verdict::fault(procedure, &ours, &execute(args, &on_java)?))
}

fn execute(args: &Args, procedure: &Procedure) -> Result<Vec<Observation>> {
    let begun = Instant::now();
    if args.verbose {
        println!("{procedure}");
    }
    execute::execute(procedure, |step, observation| {
        if args.verbose {
            println!("{:6.1} s  {step}:{observation}", begun.elapsed().as_secs_f32());
        }
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_kept_procedures_are_possible() {
        assert!(!super::kept().unwrap().is_empty());
    }
}
