//! `cargo xtask release`: every check and benchmark, on the program that is distributed.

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
use results::Status;
use runner::Runner;

/// Options of `cargo xtask release`.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "It resumes where it was stopped. Several may run at once, and share the jobs."
)]
pub struct Args {
    /// Only the jobs whose names begin with one of these, such as `fuzz-,simulator`.
    #[arg(long, value_name = "PREFIX", value_delimiter = ',')]
    only: Vec<String>,
    /// Also run the jobs that have passed on this code.
    #[arg(long)]
    again: bool,
    /// Run nothing; show the status of the jobs.
    #[arg(long, conflicts_with = "again")]
    list: bool,
    /// As --list, with exit code 1 unless all jobs have passed on this code.
    #[arg(long, conflicts_with_all = ["again", "list", "only"])]
    check: bool,
    /// Build the program and copy it to OXKEEPER_BIN: the job `build`.
    #[arg(long, hide = true, exclusive = true)]
    build_program: bool,
}

/// Exit code 1 unless every selected job has passed on this code.
pub fn run(args: &Args) -> Result<ExitCode> {
    let runner = Runner::new(workspace_root(), target_dir().join("gate"))?;
    if args.build_program {
        return runner.build_program().map(|()| ExitCode::SUCCESS);
    }
    let all = jobs::all(&workspace_root())?;
    let jobs = select(&all, &args.only)?;
    for job in jobs.iter().filter(|_| !args.list && !args.check) {
        runner.run_if_due(job, args.again)?;
    }
    let mut passed = 0;
    for job in &jobs {
        let status = runner.status(job)?;
        println!("{:28} {status}", job.name);
        passed += usize::from(status == Status::Passed);
    }
    println!(
        "{passed} of {} jobs have passed on this code; the gate has {}",
        jobs.len(),
        all.len()
    );
    Ok(if passed == jobs.len() || args.list { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn select<'a>(jobs: &'a [Job], prefixes: &[String]) -> Result<Vec<&'a Job>> {
    for prefix in prefixes {
        let is_known = !prefix.is_empty() && jobs.iter().any(|job| job.name.starts_with(prefix));
        ensure!(is_known, "--only: no job's name begins with '{prefix}'; --list shows them");
    }
    let is_wanted =
        |job: &&Job| prefixes.is_empty() || prefixes.iter().any(|it| job.name.starts_with(it));
    Ok(jobs.iter().filter(is_wanted).collect())
}
