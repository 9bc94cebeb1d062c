//! `cargo xtask test` and `cargo xtask ci`: install the peers, build once, run every job, sum up.

mod jobs;
pub mod priority;
mod programs;
mod steps;

use std::process::ExitCode;
use std::time::Instant;
use std::{env, thread};

use anyhow::{Result, ensure};
use testkit::java::BUILT_BINARY_VARIABLE;
use testkit::{extensions, io_threads};

pub use jobs::skipped_tests;
use jobs::{Finished, Job, Outcome, Queue, Rerun};
use steps::Level;

/// The exit code of an interop test that did not run because a peer is missing.
pub const PEER_MISSING: u8 = 2;

/// Prefixes of the names of long jobs. They start first, so that none runs alone at the end.
const LONGEST: &[&str] = &[
    "conformance: ensemble",
    "conformance: standalone",
    "Apache",
    "oxkeeper: scripts",
    "differential",
    "oxkeeper: docs",
    "conformance: fuzz_short",
    "Kerberos",
    "zkCli",
    "sim: seeds",
];

/// How often each kill -9 test kills its server in a long run.
const LONG_KILL9_ROUNDS: &str = "50";

/// Options of `cargo xtask test`.
#[derive(Debug, Default, clap::Args)]
pub struct Args {
    /// Leave out the upstream suites and the other clients.
    #[arg(long)]
    quick: bool,
    /// The complete matrix: every suite at full length, once with 1 and once with 4 I/O threads;
    /// also the planted bugs, the PGO workload and `cargo install`.
    #[arg(long, conflicts_with = "quick")]
    long: bool,
    /// Give every Oxkeeper server this many I/O threads, as OXKEEPER_TEST_IO_THREADS does. By
    /// default the suites alternate between 1 and 4.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    io_threads: Option<u16>,
    /// Start every Oxkeeper server with oxkeeper.clickhouse and oxkeeper.linearizableReads, as
    /// OXKEEPER_TEST_EXTENSIONS=1 does.
    #[arg(long)]
    extensions: bool,
    /// Count a missing peer as a failure, as CI does (the variable CI has the same effect).
    #[arg(long)]
    require_peers: bool,
    /// Only jobs with this in their name, such as `kazoo` or `zab:`.
    #[arg(long)]
    only: Option<String>,
    /// Only the jobs of this group.
    #[arg(long)]
    group: Option<Group>,
}

/// Every job is in one group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Group {
    /// What no server setting affects: the core, the simulator, doc tests and `cargo install`.
    Core,
    /// The other Rust tests.
    Rust,
    /// Other clients and tools, the differential test and the distribution.
    Interop,
    /// The suites of Apache ZooKeeper and kazoo.
    Upstream,
}

impl Group {
    fn of(job: &Job) -> Group {
        match (job.queue, job.rerun) {
            (Queue::Compute | Queue::Build | Queue::Install, _) => Group::Core,
            (_, Rerun::FailedTests) => Group::Rust,
            (_, Rerun::All) => Group::Interop,
            (_, Rerun::Nothing) => Group::Upstream,
        }
    }
}

/// Runs the tests; exit code 1 when one failed, even if its rerun passed.
pub fn run(args: &Args) -> Result<ExitCode> {
    run_jobs(args, false)
}

/// Runs the tests together with the linters and build checks.
pub fn run_ci() -> Result<ExitCode> {
    run_jobs(&Args { require_peers: true, ..Args::default() }, true)
}

fn run_jobs(args: &Args, with_checks: bool) -> Result<ExitCode> {
    let start = Instant::now();
    let mut finished = jobs::run(&[args.apply_peer_policy(steps::peers())], 1);
    let programs = programs::build()?;
    let prepared_in = start.elapsed();
    // As an absolute path: the jobs have other working directories.
    let named = env::var_os("OXKEEPER_BIN").map(|_| testkit::java::ox_binary()).transpose()?;
    if let Some(program) = &named {
        println!("Testing {} instead of this build, as OXKEEPER_BIN asks", program.display());
    }

    let tests = programs.tests.into_iter();
    let mut jobs: Vec<Job> = tests.map(|job| steps::limit(args.level(), job)).collect();
    jobs.extend(steps::tests(args.level(), &programs.xtask));
    jobs.extend(steps::checks(&programs.xtask).filter(|_| with_checks));
    let only = args.only.as_deref().unwrap_or("");
    jobs.retain(|job| job.name.contains(only) && args.group.is_none_or(|it| it == Group::of(job)));
    ensure!(!jobs.is_empty(), "no job has '{only}' in its name; some run only with --long");
    for job in &mut jobs {
        job.env.push((BUILT_BINARY_VARIABLE, programs.oxkeeper.display().to_string()));
        job.env.extend(named.iter().map(|program| ("OXKEEPER_BIN", program.display().to_string())));
        if args.extensions {
            job.env.push((extensions::VARIABLE, "1".to_owned()));
        }
        if args.long {
            job.env.push(("OXKEEPER_KILL9_ROUNDS", LONG_KILL9_ROUNDS.to_owned()));
        }
    }
    let jobs = jobs.into_iter().map(|job| args.apply_peer_policy(job));
    let mut jobs: Vec<Job> = jobs.flat_map(|job| args.for_each_io_thread_count(job)).collect();
    jobs.sort_by_key(|job| {
        LONGEST.iter().position(|name| job.name.starts_with(name)).unwrap_or(LONGEST.len())
    });
    finished.extend(jobs::run(&jobs, thread::available_parallelism().map_or(2, usize::from) + 1));

    let code = print_summary(finished);
    let jobs_took = start.elapsed() - prepared_in;
    println!("Peers and build: {} s. Jobs: {} s.", prepared_in.as_secs(), jobs_took.as_secs());
    Ok(code)
}

impl Args {
    fn level(&self) -> Level {
        match (self.quick, self.long) {
            (true, _) => Level::Quick,
            (_, true) => Level::Long,
            _ => Level::Default,
        }
    }

    fn apply_peer_policy(&self, mut job: Job) -> Job {
        if self.require_peers || env::var_os("CI").is_some() {
            job.skip_code = None;
            job.env.push(("OXKEEPER_REQUIRE_PEERS", "1".to_owned()));
        }
        job
    }

    fn for_each_io_thread_count(&self, job: Job) -> Vec<Job> {
        let has_servers = matches!(job.queue, Queue::Servers | Queue::ShortTimeouts);
        let counts = match self.io_threads.or_else(io_threads::forced) {
            // Two runs of the distribution check would share their output folder.
            _ if !has_servers || job.name == "distribution" => return vec![job],
            Some(count) => vec![count],
            None if self.long => io_threads::COUNTS.to_vec(),
            None => return vec![job],
        };
        let with_count = |count: u16| {
            let mut job = job.clone();
            job.name += &format!(" (I/O threads: {count})");
            job.env.push((io_threads::VARIABLE, count.to_string()));
            job
        };
        counts.into_iter().map(with_count).collect()
    }
}

/// What did not pass comes last, where it is seen.
fn print_summary(mut finished: Vec<Finished>) -> ExitCode {
    finished.sort_by_key(|one| (one.outcome != Outcome::Passed, one.job.name.clone()));
    println!();
    finished.iter().for_each(|one| println!("{one}"));
    let has_failed = finished.iter().any(|one| one.outcome.is_failure());
    if has_failed { ExitCode::FAILURE } else { ExitCode::SUCCESS }
}
