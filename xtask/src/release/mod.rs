//! `cargo xtask release` and `cargo xtask recurring`: lists of jobs on the distributed program.

mod jobs;
mod program;
mod results;
mod runner;
#[cfg(test)]
mod tests;

use std::process::ExitCode;

use anyhow::{Result, ensure};
use testkit::java::{target_dir, workspace_root};

use jobs::Job;
pub use jobs::Tier;
use results::Status;
use runner::Runner;

/// Options of `cargo xtask release` and `cargo xtask recurring`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Only the jobs whose names begin with one of these, such as `long-,dist-`.
    #[arg(long, value_name = "PREFIX", value_delimiter = ',')]
    only: Vec<String>,
    /// Also run the gate's jobs that have passed on this commit, except `build`. Recurring jobs
    /// always run.
    #[arg(long)]
    again: bool,
    /// Run nothing; show the results of this commit.
    #[arg(long, conflicts_with = "again")]
    list: bool,
    /// As --list, with exit code 1 unless every job has passed or was measured.
    #[arg(long, conflicts_with_all = ["again", "list", "only"])]
    check: bool,
    /// Build the program that the other jobs test: the job `build`.
    #[arg(long, hide = true, exclusive = true)]
    build_program: bool,
}

/// Exit code 1 unless every selected job has passed or was measured.
pub fn run(args: &Args, tier: Tier) -> Result<ExitCode> {
    let runner = Runner::new(&workspace_root(), &target_dir().join("gate"))?;
    if args.build_program {
        program::build(&runner.program())?;
        return Ok(ExitCode::SUCCESS);
    }
    let all = jobs::all(&workspace_root())?;
    let jobs = select(&all, tier, &args.only)?;
    if args.check {
        runner.check_checkout()?;
    } else if !args.list {
        for job in &jobs {
            runner.run_if_due(job, args.again)?;
        }
    }
    let has_passed = report(&runner, &jobs)?;
    Ok(if has_passed || args.list { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Prints the results, and returns whether all jobs have passed.
fn report(runner: &Runner, jobs: &[&Job]) -> Result<bool> {
    println!("The results and logs are in {}", runner.folder().display());
    let mut passed = 0;
    for job in jobs {
        let attempts = runner.attempts(job)?;
        println!("{:28} {}", job.name, attempts.describe(job));
        for line in attempts.summary() {
            println!("    {line}");
        }
        passed += usize::from(attempts.status() == Status::Passed);
    }
    println!("{passed} of {} jobs have passed or were measured", jobs.len());
    Ok(passed == jobs.len())
}

/// A prefix selects jobs of `tier`, or of the other tier if only that has such jobs.
fn select<'a>(jobs: &'a [Job], tier: Tier, prefixes: &[String]) -> Result<Vec<&'a Job>> {
    if prefixes.is_empty() {
        return Ok(jobs.iter().filter(|job| job.tier == tier).collect());
    }
    let mut names = Vec::new();
    for prefix in prefixes {
        let mut found = Vec::from_iter(jobs.iter().filter(|job| job.name.starts_with(prefix)));
        ensure!(
            !prefix.is_empty() && !found.is_empty(),
            "--only: no job's name begins with '{prefix}'; --list shows them"
        );
        if found.iter().any(|job| job.tier == tier) {
            found.retain(|job| job.tier == tier);
        }
        names.extend(found.iter().map(|job| &job.name));
    }
    Ok(jobs.iter().filter(|job| names.contains(&&job.name)).collect())
}
