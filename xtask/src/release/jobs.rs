//! The jobs of the gate and the recurring jobs, in the order in which they run.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};

/// The job that makes the program.
pub(super) const BUILD: &str = "build";
/// In a command, this stands for an optimized build of xtask.
pub(super) const XTASK: &str = "cargo xtask";
pub(super) const LONG: &str = "cargo xtask test --long";

/// What the runners of Apache's and Curator's suites print last.
const SUITE_TOTALS: [&str; 2] = [r"\d+ passed, .* classes", r"\d+ excluded; \d+ classes"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tier {
    /// It has to pass on the commit of a release.
    Gate,
    /// A release does not wait for it.
    Recurring,
}

#[derive(Debug)]
pub(super) struct Job {
    pub name: String,
    pub tier: Tier,
    /// For bash, in the checkout.
    pub command: String,
    /// Whether `OXKEEPER_BIN` is the program of [`BUILD`].
    pub uses_program: bool,
    /// Patterns of the lines that the report shows. Without such a line, the job has not run whole.
    pub summary: Vec<&'static str>,
}

impl Job {
    pub fn new(name: &str, command: &str) -> Job {
        Job {
            name: name.to_owned(),
            tier: Tier::Gate,
            command: command.to_owned(),
            uses_program: false,
            summary: Vec::new(),
        }
    }

    /// A benchmark fails on an error, but never on a figure.
    pub fn is_benchmark(&self) -> bool {
        self.name.starts_with("bench-")
    }

    pub fn recurring(self) -> Job {
        Job { tier: Tier::Recurring, ..self }
    }

    pub fn prints(mut self, patterns: &[&'static str]) -> Job {
        self.summary.extend(patterns);
        self
    }
}

fn on_program(name: &str, command: &str) -> Job {
    Job { uses_program: true, ..Job::new(name, command) }
}

fn xtask(name: &str, words: &str) -> Job {
    on_program(name, &format!("{XTASK} {words}"))
}

pub(super) fn build() -> Job {
    xtask(BUILD, "release --build-program").prints(&[r"program has \S+ MB"])
}

pub(super) fn all(root: &Path) -> Result<Vec<Job>> {
    let groups =
        [vec![build()], long(), suites(), faults(), protocol(), fuzz(root)?, benchmarks(), dist()];
    Ok(groups.into_iter().flatten().collect())
}

fn long() -> Vec<Job> {
    let mut jobs = vec![
        Job::new("long-core", &format!("{LONG} --require-peers --group core")),
        on_program("long-manual", &format!("{LONG} --require-peers --io-threads 1 --only doc")),
    ];
    let settings = [
        ("1-thread", "--io-threads 1", Tier::Recurring),
        ("4-threads", "--io-threads 4", Tier::Gate),
        ("extensions", "--io-threads 4 --extensions", Tier::Recurring),
    ];
    for (setting, options, tier) in settings {
        let job = |group: &str| {
            let command = format!("{LONG} --require-peers --group {group} {options}");
            Job { tier, ..on_program(&format!("long-{group}-{setting}"), &command) }
        };
        jobs.extend([
            job("rust"),
            job("interop"),
            job("upstream").prints(&SUITE_TOTALS).prints(&[r"kazoo on .*: \d+ passed"]),
        ]);
    }
    jobs
}

fn suites() -> Vec<Job> {
    vec![
        on_program("suite-curator", "interop/curator/run.sh ox").prints(&SUITE_TOTALS),
        on_program("suite-earlier-clients", "interop/releases/run.sh"),
        xtask("suite-kafka-hbase", "applications"),
    ]
}

/// The `long-` jobs of the gate have shorter runs of the failover, restore and differential tests.
fn faults() -> Vec<Job> {
    vec![
        xtask("faults-upgrade", "upgrade"),
        xtask("faults-injected", "faults --minutes 10").prints(&[r"\d+ faults, "]),
        xtask("faults-procedures", "procedures --kept --seeds 300 --jobs 3")
            .prints(&[r"\d+ procedures, "]),
        xtask("faults-failover", "failover").recurring().prints(&[r"noticed \d+ failovers"]),
        xtask("faults-restore-points", "restore-points")
            .recurring()
            .prints(&[r"\d+ restore points"]),
        xtask("faults-recovery", "recovery"),
        xtask("faults-differential", "differential --ops 1000000")
            .recurring()
            .prints(&[r"\d+ operations, \d+ events"]),
        xtask("faults-soak", "soak --minutes 60").recurring(),
    ]
}

fn protocol() -> Vec<Job> {
    vec![
        Job::new("simulator", "cargo xtask sim --seeds 20000 --keep-going")
            .prints(&[r"\d+/\d+ seeds"]),
        Job::new("model", "crates/test/model/full.sh").prints(&[
            r"repair model: \d+ states",
            r"session model: \d+ states",
            r"early commit model: \d+ states",
            r"health model: \d+ states",
        ]),
    ]
}

fn fuzz(root: &Path) -> Result<Vec<Job>> {
    let manifest =
        fs::read_to_string(root.join("fuzz/Cargo.toml")).context("cannot read fuzz/Cargo.toml")?;
    let targets = manifest.split("fuzz_targets/").skip(1).filter_map(|rest| rest.split_once(".rs"));
    let job = |(target, _)| {
        Job::new(&format!("fuzz-{target}"), &format!("fuzz/run.sh 600 {target}"))
            .recurring()
            .prints(&[r"number_of_executed_units: +\d+"])
    };
    Ok(targets.map(job).collect())
}

fn benchmarks() -> Vec<Job> {
    let mut jobs = vec![
        xtask("bench-standalone", "bench --servers 1").prints(&[
            r"\| get 32x16 \| \d+ \| \d+ \| \d+\.\d",
            r"\| set 32x16 \| \d+ \| \d+ \| \d+\.\d",
            r"\| get 1x1 \| \d+ \| \d+ \| \d+\.\d",
            r"\| set 1x1 \| \d+ \| \d+ \| \d+\.\d",
            r"resident, idle \| \S+ MiB \| \S+ MiB",
            r"resident then \| \S+ MiB \| \S+ MiB",
        ]),
        xtask("bench-three-servers", "bench --servers 3").prints(&[
            r"\| set 100x10 \| \d+ \| \d+ \| \d+\.\d",
            r"\| set 1x1 \| \d+ \| \d+ \| \d+\.\d",
        ]),
        xtask("bench-kill", "failover --benchmark")
            .prints(&[r"\| Oxkeeper \| \S", r"\| Java \| \d"]),
        xtask("bench-sessions", "failover --benchmark --sessions 20000"),
        xtask("bench-pauses", "faults --pauses"),
        xtask("bench-backup", "bench-backup"),
    ];
    for setup in ["one", "three", "tls", "delay1", "delay10"] {
        let words = format!("bench --workloads --setups {setup}");
        jobs.push(xtask(&format!("bench-workloads-{setup}"), &words));
    }
    jobs.push(xtask("bench-isolation", "bench --isolation --side ox"));
    jobs.into_iter().map(Job::recurring).collect()
}

fn dist() -> Vec<Job> {
    let cross = |name, target| {
        let command = format!("interop/setup.sh cross && {XTASK} dist --check --target {target}");
        Job::new(name, &command).recurring()
    };
    vec![
        cross("dist-windows", "x86_64-pc-windows-gnu"),
        cross("dist-aarch64", "aarch64-unknown-linux-gnu"),
        xtask("dist-linux", "dist --check --binary \"$OXKEEPER_BIN\""),
    ]
}
