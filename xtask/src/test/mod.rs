//! `cargo xtask test` and `cargo xtask ci`: build once, run the Rust tests and the suites, sum up.

mod jobs;
mod nextest;
mod peers;
pub mod priority;
mod rust;
mod steps;

use std::process::{Command, ExitCode};
use std::time::Instant;
use std::{env, thread};

use anyhow::{Result, ensure};
use testkit::java::{BUILT_BINARY_VARIABLE, ox_binary, target_dir};
use testkit::{extensions, io_threads};

use crate::process::build_workspace;
pub use jobs::skipped_tests;
use jobs::{Finished, Job, Outcome, Queue, Variables};
use nextest::Nextest;
use steps::Level;

/// The exit code of an interop test that did not run because a peer is missing.
pub const PEER_MISSING: u8 = 2;

/// Prefixes of the names of long jobs. They start first, so that none runs alone at the end.
const LONGEST: &[&str] = &["Apache", "differential", "Kerberos", "zkCli"];

/// These crates have no test that starts a server.
const WITHOUT_SERVERS: &str =
    "proto|tree|membership|zab|kerberos|sasl|rbac|peer|sim|storage|persistence";

/// How often each kill -9 test kills its server in a long run.
const LONG_KILL9_ROUNDS: &str = "50";

/// Options of `cargo xtask test`.
#[derive(Debug, Default, clap::Args)]
#[command(after_help = "Every option except --io-threads and --extensions implies --peers.")]
pub struct Args {
    /// Install the peers, such as Apache ZooKeeper and kazoo, and also run the tests that need them.
    #[arg(long)]
    peers: bool,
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
    /// Only suites and Rust tests with this in their name, such as `kazoo`; `zab:` names a crate.
    #[arg(long)]
    only: Option<String>,
    /// Only the jobs of this group.
    #[arg(long)]
    group: Option<Group>,
}

/// Options of `cargo xtask ci`.
#[derive(Debug, clap::Args)]
pub struct CiArgs {
    /// Leave out the tests that the last `cargo xtask test` has run.
    #[arg(long)]
    remaining: bool,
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

/// Runs the tests; exit code 1 when one failed.
pub fn run(args: &Args) -> Result<ExitCode> {
    let mut suites = steps::tests(args.level())?;
    let only = args.only.as_deref().unwrap_or("");
    suites.retain(|job| job.name.contains(only) && args.includes(job.group));
    let has_suites = !suites.is_empty();
    run_all(args, suites, |nextest| {
        if args.level() == Level::WithoutPeers {
            return rust::run_without_peers(&mut args.command(nextest)?);
        }
        let mut finished = Vec::new();
        for (index, count) in args.io_thread_counts().into_iter().enumerate() {
            // The core does not depend on the count, so it runs with the first one only.
            let Some(filter) = args.rust_filter(index == 0) else { continue };
            let mut command = args.command(nextest)?;
            command.args(["--filterset", &filter]);
            command.envs(count.map(|count| (io_threads::VARIABLE, count.to_string())));
            if args.only.is_some() && (has_suites || index > 0) {
                command.arg("--no-tests=pass");
            }
            finished.push(rust::run(name_with_count("Rust tests", count), &mut command)?);
        }
        ensure!(
            has_suites || !finished.is_empty(),
            "no suite has '{only}' in its name; some run only with --long"
        );
        Ok(finished)
    })
}

/// Runs the tests together with the linters and build checks.
pub fn run_ci(ci: &CiArgs) -> Result<ExitCode> {
    let args = Args { require_peers: true, ..Args::default() };
    let mut suites = steps::tests(args.level())?;
    suites.extend(steps::checks()?);
    let mut filters = Vec::new();
    if ci.remaining {
        filters = peers::remaining_filters()?;
        let done = steps::tests(Level::WithoutPeers)?;
        suites.retain(|job| !done.contains(job));
    }
    run_all(&args, suites, |nextest| {
        Ok(vec![rust::run("Rust tests".to_owned(), args.command(nextest)?.args(filters))?])
    })
}

fn run_all(
    args: &Args,
    suites: Vec<Job>,
    rust_tests: impl FnOnce(&Nextest) -> Result<Vec<Finished>>,
) -> Result<ExitCode> {
    let start = Instant::now();
    let mut finished = Vec::new();
    if args.level() > Level::WithoutPeers {
        finished = jobs::run(&args.configure(steps::peers()?)?, Queue::Setup, 1);
    }
    // `.ci/run` builds the same targets, so that nothing is left to do here.
    build_workspace(&["--bins", "--tests", "--examples"])?;
    let nextest = Nextest::prepare()?;
    let prepared_in = start.elapsed();
    if let Some(program) = env::var_os("OXKEEPER_BIN") {
        println!("Testing {} instead of this build, as OXKEEPER_BIN asks", program.display());
    }

    let mut jobs = Vec::new();
    for suite in suites {
        jobs.extend(args.configure(suite)?);
    }
    jobs.sort_by_key(|job| {
        LONGEST.iter().position(|name| job.name.starts_with(name)).unwrap_or(LONGEST.len())
    });
    thread::scope(|scope| -> Result<()> {
        // Builds fill the gaps in which tests wait for servers.
        let builds =
            scope.spawn(|| [Queue::Build, Queue::Install].map(|queue| jobs::run(&jobs, queue, 1)));
        finished.extend(rust_tests(&nextest)?);
        finished.extend(jobs::run(&jobs, Queue::ShortTimeouts, 1));
        finished.extend(jobs::run(&jobs, Queue::Servers, cores() + 1));
        finished.extend(builds.join().expect("no worker panics").into_iter().flatten());
        Ok(())
    })?;

    let code = print_summary(finished);
    let tests_took = start.elapsed() - prepared_in;
    println!("Setup and build: {} s. Tests: {} s.", prepared_in.as_secs(), tests_took.as_secs());
    Ok(code)
}

impl Args {
    fn level(&self) -> Level {
        if self.quick {
            Level::Quick
        } else if self.long {
            Level::Long
        } else if self.peers || self.require_peers || self.only.is_some() || self.group.is_some() {
            Level::Peers
        } else {
            Level::WithoutPeers
        }
    }

    fn includes(&self, group: Group) -> bool {
        self.group.is_none_or(|selected| selected == group)
    }

    fn requires_peers(&self) -> bool {
        self.require_peers || env::var_os("CI").is_some()
    }

    /// One entry for each run of a suite. With `None`, its servers alternate between the counts.
    fn io_thread_counts(&self) -> Vec<Option<u16>> {
        match self.io_threads.or_else(io_threads::forced) {
            None if self.long => io_threads::COUNTS.map(Some).to_vec(),
            count => vec![count],
        }
    }

    /// The selected Rust tests as a filter of nextest; `None` if the group has none.
    fn rust_filter(&self, with_core: bool) -> Option<String> {
        let core = format!("package(/^oxkeeper-({WITHOUT_SERVERS})$/)");
        let group = match self.group {
            None if with_core => "all()".to_owned(),
            None | Some(Group::Rust) => format!("not {core}"),
            Some(Group::Core) if with_core => core,
            Some(_) => return None,
        };
        Some(match &self.only {
            Some(only) => format!("({group}) & {}", rust::name_filter(only)),
            None => group,
        })
    }

    /// The environment of every test.
    fn variables(&self) -> Result<Variables> {
        let built = target_dir().join("debug/oxkeeper");
        let mut variables = vec![(BUILT_BINARY_VARIABLE, built.display().to_string())];
        if env::var_os("OXKEEPER_BIN").is_some() {
            // As an absolute path: the tests have other working directories.
            variables.push(("OXKEEPER_BIN", ox_binary()?.display().to_string()));
        }
        if let Some(count) = self.io_threads {
            variables.push((io_threads::VARIABLE, count.to_string()));
        }
        if self.extensions {
            variables.push((extensions::VARIABLE, "1".to_owned()));
        }
        if self.long {
            variables.push(("OXKEEPER_KILL9_ROUNDS", LONG_KILL9_ROUNDS.to_owned()));
        }
        if self.requires_peers() {
            variables.push((peers::REQUIRE_VARIABLE, "1".to_owned()));
        }
        Ok(variables)
    }

    fn command(&self, nextest: &Nextest) -> Result<Command> {
        let mut command = nextest.command();
        command.envs(self.variables()?);
        if self.long {
            command.arg("--ignore-default-filter");
        }
        Ok(command)
    }

    /// The runs of a job that these options ask for.
    fn configure(&self, mut job: Job) -> Result<Vec<Job>> {
        job.env = self.variables()?;
        if self.requires_peers() {
            job.skip_code = None;
        }
        let has_servers = matches!(job.queue, Queue::Servers | Queue::ShortTimeouts);
        // Two runs of the distribution check would share their output folder.
        if !has_servers || job.name == "distribution" {
            return Ok(vec![job]);
        }
        let with_count = |count: Option<u16>| {
            let mut job = Job { name: name_with_count(&job.name, count), ..job.clone() };
            job.env.extend(count.map(|count| (io_threads::VARIABLE, count.to_string())));
            job
        };
        Ok(self.io_thread_counts().into_iter().map(with_count).collect())
    }
}

fn name_with_count(name: &str, io_threads: Option<u16>) -> String {
    match io_threads {
        Some(count) => format!("{name} (I/O threads: {count})"),
        None => name.to_owned(),
    }
}

fn cores() -> usize {
    thread::available_parallelism().map_or(2, usize::from)
}

/// What did not pass comes last, where it is seen.
fn print_summary(mut finished: Vec<Finished>) -> ExitCode {
    finished.sort_by_key(|one| (one.outcome != Outcome::Passed, one.name.clone()));
    println!();
    finished.iter().for_each(|one| println!("{one}"));
    let has_failed = finished.iter().any(|one| one.outcome.is_failure());
    if has_failed { ExitCode::FAILURE } else { ExitCode::SUCCESS }
}
