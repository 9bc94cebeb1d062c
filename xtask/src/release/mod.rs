//! `cargo xtask release` and `cargo xtask recurring`: recorded runs on the distributed program.

mod inputs;
mod jobs;
pub mod pages;
mod program;
mod quotes;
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
    /// Also run the gate's jobs that have passed on this code. Recurring jobs always run.
    #[arg(long)]
    again: bool,
    /// Run nothing; show the status of the jobs.
    #[arg(long, conflicts_with = "again")]
    list: bool,
    /// As --list, with exit code 1 unless every job has passed or was measured.
    #[arg(long, conflicts_with_all = ["again", "list", "only"])]
    check: bool,
    /// Build the program and copy it to OXKEEPER_BIN: the job `build`.
    #[arg(long, hide = true, exclusive = true)]
    build_program: bool,
}

/// Exit code 1 unless every selected job has passed or was measured.
pub fn run(args: &Args, tier: Tier) -> Result<ExitCode> {
    let runner = Runner::new(workspace_root(), target_dir().join("gate"))?;
    if args.build_program {
        return runner.build_program().map(|()| ExitCode::SUCCESS);
    }
    let all = jobs::all(&workspace_root())?;
    let jobs = select(&all, tier, &args.only)?;
    for job in jobs.iter().filter(|_| !args.list && !args.check) {
        runner.run_if_due(job, args.again)?;
    }
    let results = results::read(&workspace_root())?;
    let mut statuses = Vec::new();
    for job in &jobs {
        let status = runner.status(job)?;
        let commit = results.get(&job.name).map_or("", |record| &record.commit);
        println!("{:28} {commit:8}  {status}", job.name);
        statuses.push(status);
    }
    println!("{}", pages::totals(&statuses));
    let is_good = statuses.iter().all(|status| matches!(status, Status::Passed | Status::Measured));
    Ok(if is_good || args.list { ExitCode::SUCCESS } else { ExitCode::FAILURE })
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
