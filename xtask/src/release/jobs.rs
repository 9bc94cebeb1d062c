//! The jobs of the gate and the recurring jobs, in the order in which they run.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};

use super::pages::{FAILOVER, FEATURES, RESULTS};

/// The job that makes the program.
pub(super) const BUILD: &str = "build";
/// In a command, this stands for an optimized build of xtask.
pub(super) const XTASK: &str = "cargo xtask";
pub(super) const LONG: &str = "cargo xtask test --long";

/// What the scripts in `interop` share.
const INTEROP: &str = ":(glob)interop/* bin conf";
const WITHOUT_DIFFERENTIAL: &str = ":!crates/test/conformance/src/differential";
const DISTRIBUTION: &str = "xtask/src/dist packaging examples deploy bin conf Dockerfile";

#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub enum Tier {
    /// A release needs a result for exactly its code.
    #[default]
    Gate,
    /// A result names its commit, and later changes do not outdate it.
    Recurring,
}

#[derive(Debug, Default)]
pub(super) struct Job {
    pub name: String,
    pub tier: Tier,
    /// For bash, in the checkout.
    pub command: String,
    /// Whether `OXKEEPER_BIN` is the program of [`BUILD`].
    pub uses_program: bool,
    /// Inputs: the sources of these crates and of their dependencies.
    pub packages: Vec<&'static str>,
    /// Further inputs, as pathspecs of git.
    pub paths: Vec<&'static str>,
    /// Whether Markdown files among them count.
    pub reads_pages: bool,
    /// Names, and patterns whose group finds the value in the output.
    pub figures: Vec<(String, &'static str)>,
    /// The page and the heading below which its standard output is shown.
    pub section: Option<(&'static str, &'static str)>,
}

impl Job {
    pub fn new(name: &str, command: &str) -> Job {
        Job { name: name.to_owned(), command: command.to_owned(), ..Job::default() }
    }

    /// A benchmark fails on an error, but never on a figure.
    pub fn is_benchmark(&self) -> bool {
        self.name.starts_with("bench-")
    }

    pub fn recurring(self) -> Job {
        Job { tier: Tier::Recurring, ..self }
    }

    pub fn reads(mut self, paths: &'static str) -> Job {
        self.paths.extend(paths.split(' '));
        self
    }

    fn compiles(mut self, package: &'static str) -> Job {
        self.packages.push(package);
        self
    }

    pub fn figure(mut self, name: &str, pattern: &'static str) -> Job {
        self.figures.push((name.to_owned(), pattern));
        self
    }

    fn shown(self, page: &'static str, title: &'static str) -> Job {
        Job { section: Some((page, title)), ..self }
    }
}

/// A job that compiles the program itself.
fn on_sources(name: &str, command: &str) -> Job {
    Job::new(name, command).compiles("oxkeeper").reads("Cargo.toml .cargo")
}

fn on_program(name: &str, command: &str) -> Job {
    Job {
        uses_program: true,
        ..on_sources(name, command).reads("xtask/src/pgo xtask/src/dist/cross.rs")
    }
}

fn xtask(name: &str, words: &str, paths: &'static str) -> Job {
    on_program(name, &format!("{XTASK} {words}"))
        .compiles("oxkeeper-testkit")
        .reads(paths)
        .reads("interop/pom.xml xtask/src/process.rs xtask/src/open_files.rs")
}

pub(super) fn build() -> Job {
    on_program(BUILD, "cargo xtask release --build-program")
        .figure("Program size", r"program has (\S+ MB)")
}

pub(super) fn all(root: &Path) -> Result<Vec<Job>> {
    let simulator = Job::new("simulator", "cargo xtask sim --seeds 20000 --keep-going")
        .compiles("oxkeeper-sim")
        .reads("xtask/src/sim.rs")
        .figure("Simulator seeds", r"(\d+)/\d+ seeds");
    let groups = [
        vec![build()],
        long(),
        suites(),
        faults(),
        vec![simulator, model()],
        fuzz(root)?,
        benchmarks(),
        dist(),
    ];
    Ok(groups.into_iter().flatten().collect())
}

fn model() -> Job {
    Job::new("model", "crates/test/model/full.sh")
        .compiles("oxkeeper-peer")
        .reads("crates/test/model")
        .figure("States of the repair model", r"repair model: (\d+) states")
        .figure("States of the session model", r"session model: (\d+) states")
        .figure("States of the early commit model", r"early commit model: (\d+) states")
        .figure("States of the health model", r"health model: (\d+) states")
}

fn long() -> Vec<Job> {
    let core = on_sources("long-core", &format!("{LONG} --require-peers --group core"));
    let mut jobs = vec![core.reads("crates .config xtask/src/test xtask/src/install.rs"), manual()];
    let settings = [
        ("1-thread", "--io-threads 1", Tier::Recurring),
        ("4-threads", "--io-threads 4", Tier::Gate),
        ("extensions", "--io-threads 4 --extensions", Tier::Recurring),
    ];
    for (setting, options, tier) in settings {
        let job = |group: &str| {
            let command = format!("{LONG} --require-peers --group {group} {options}");
            let job = on_program(&format!("long-{group}-{setting}"), &command);
            Job { tier, ..job }.reads("xtask/src/test")
        };
        jobs.extend([
            job("rust").reads("crates .config Cargo.lock").reads(INTEROP),
            job("interop")
                .compiles("oxkeeper-conformance")
                .reads("interop :!interop/curator :!interop/applications :!interop/bench console")
                .reads(":!interop/releases")
                .reads("xtask/src/failover xtask/src/faults.rs xtask/src/differential.rs")
                .reads("xtask/src/procedures")
                .reads(DISTRIBUTION),
            job("upstream")
                .reads("interop/apache interop/kazoo")
                .reads(INTEROP)
                .figure(&format!("Apache tests passed, {setting}"), r"(\d+) passed, .* classes")
                .figure(
                    &format!("Apache tests excluded, {setting}"),
                    r"(\d+) excluded; \d+ classes",
                )
                .figure(&format!("kazoo tests passed, {setting}"), r"kazoo on .*: (\d+) passed"),
        ]);
    }
    jobs
}

fn suites() -> Vec<Job> {
    vec![
        on_program("suite-curator", "interop/curator/run.sh ox")
            .reads("interop/curator interop/apache/inventory.py")
            .reads(INTEROP)
            .figure("Curator tests passed", r"(\d+) passed, .* classes")
            .figure("Curator tests excluded", r"(\d+) excluded; \d+ classes"),
        on_program("suite-earlier-clients", "interop/releases/run.sh")
            .reads("interop/releases")
            .reads(INTEROP),
        xtask(
            "suite-kafka-hbase",
            "applications",
            "xtask/src/applications.rs interop/applications",
        )
        .reads(INTEROP),
    ]
}

/// The `long-` jobs of the gate have shorter runs of the failover, restore and differential tests.
fn faults() -> Vec<Job> {
    let jobs = [
        xtask("faults-upgrade", "upgrade", "xtask/src/upgrade xtask/src/backup.rs"),
        xtask("faults-injected", "faults --minutes 10", "xtask/src/faults.rs")
            .figure("Faults injected", r"(\d+) faults, "),
        xtask(
            "faults-procedures",
            "procedures --kept --seeds 300 --jobs 3",
            "xtask/src/procedures",
        )
        .figure("Procedures compared with Java", r"(\d+) procedures, "),
        xtask("faults-failover", "failover", "xtask/src/failover interop/failover")
            .recurring()
            .figure("Failovers that no client noticed", r"noticed (\d+) failovers"),
        xtask("faults-restore-points", "restore-points", "xtask/src/backup.rs")
            .recurring()
            .figure("Restore points", r"(\d+) restore points"),
        xtask("faults-recovery", "recovery", "xtask/src/backup.rs"),
        xtask("faults-differential", "differential --ops 1000000", "xtask/src/differential.rs")
            .recurring()
            .figure("Operations compared with Java", r"(\d+) operations, \d+ events"),
        xtask("faults-soak", "soak --minutes 60", "xtask/src/soak xtask/src/backup.rs")
            .recurring()
            .shown(RESULTS, "Soak test"),
    ];
    let with_harness = |job: Job| match job.name.as_str() {
        "faults-differential" => job.compiles("oxkeeper-conformance"),
        _ => job.compiles("oxkeeper-conformance").reads(WITHOUT_DIFFERENTIAL),
    };
    jobs.map(with_harness).into()
}

fn fuzz(root: &Path) -> Result<Vec<Job>> {
    let manifest =
        fs::read_to_string(root.join("fuzz/Cargo.toml")).context("cannot read fuzz/Cargo.toml")?;
    let targets = manifest.split("fuzz_targets/").skip(1).filter_map(|rest| rest.split_once(".rs"));
    let job = |(target, _)| {
        Job::new(&format!("fuzz-{target}"), &format!("fuzz/run.sh 600 {target}"))
            .compiles("oxkeeper-conformance")
            .reads("fuzz :!crates/test/testkit")
            .reads(WITHOUT_DIFFERENTIAL)
            .figure(&format!("Fuzzer inputs, {target}"), r"number_of_executed_units: +(\d+)")
    };
    Ok(targets.map(job).map(Job::recurring).collect())
}

fn benchmarks() -> Vec<Job> {
    let bench = |name: &str, options: &str| {
        xtask(name, &format!("bench {options}"), "xtask/src/bench interop/bench")
    };
    let failover = |name, words| {
        xtask(name, words, "xtask/src/failover xtask/src/bench/ensemble.rs interop/failover")
    };
    let mut jobs = vec![
        bench("bench-standalone", "--servers 1")
            .figure(
                "Reads against Java, one server, 32x16",
                r"\| get 32x16 \| \d+ \| \d+ \| (\d+\.\d)",
            )
            .figure("Reads against Java, one server, 1x1", r"\| get 1x1 \| \d+ \| \d+ \| (\d+\.\d)")
            .figure(
                "Writes against Java, one server, 32x16",
                r"\| set 32x16 \| \d+ \| \d+ \| (\d+\.\d)",
            )
            .figure(
                "Writes against Java, one server, 1x1",
                r"\| set 1x1 \| \d+ \| \d+ \| (\d+\.\d)",
            )
            .figure("Idle memory", r"resident, idle \|[^|]+\| (\S+ MiB)")
            .figure("Idle memory of Java", r"resident, idle \| (\S+ MiB)")
            .figure("Memory with a million znodes", r"resident then \|[^|]+\| (\S+ MiB)")
            .figure("Memory of Java with a million znodes", r"resident then \| (\S+ MiB)"),
        bench("bench-three-servers", "--servers 3")
            .figure(
                "Writes against Java, three servers, 1x1",
                r"\| set 1x1 \| \d+ \| \d+ \| (\d+\.\d)",
            )
            .figure(
                "Writes against Java, three servers, 100x10",
                r"\| set 100x10 \| \d+ \| \d+ \| (\d+\.\d)",
            ),
        failover("bench-kill", "failover --benchmark")
            .shown(FAILOVER, "The leader is killed")
            .figure("Failover pause, ms", r"\| Oxkeeper \| (\S+)")
            .figure("Failover pause of Java, ms", r"\| Java \| (\d+)"),
        failover("bench-sessions", "failover --benchmark --sessions 20000")
            .shown(FAILOVER, "The leader is killed, with 20,000 sessions"),
        failover("bench-gray", "failover --benchmark --gray --record"),
        xtask("bench-backup", "bench-backup", "xtask/src/backup.rs")
            .shown(FEATURES, "Backups and feeds"),
    ];
    let workloads = |setup| {
        bench(&format!("bench-workloads-{setup}"), &format!("--workloads --setups {setup}"))
    };
    jobs.extend(["one", "three", "tls", "delay1", "delay10"].map(workloads));
    jobs.push(bench("bench-isolation", "--isolation --side ox"));
    jobs.into_iter().map(Job::recurring).collect()
}

/// Last, because the packages contain the pages that the other jobs write.
fn dist() -> Vec<Job> {
    let cross = |name, target| {
        on_sources(
            name,
            &format!("interop/setup.sh cross && {XTASK} dist --check --target {target}"),
        )
        .recurring()
    };
    let jobs = [
        cross("dist-windows", "x86_64-pc-windows-gnu").reads("interop/windows"),
        cross("dist-aarch64", "aarch64-unknown-linux-gnu"),
        xtask("dist-linux", "dist --check --binary \"$OXKEEPER_BIN\"", "interop/deploy"),
    ];
    jobs.map(|job| job.reads(DISTRIBUTION)).into()
}

/// Apart from the long tests, so that an edit of a page does not outdate those.
fn manual() -> Job {
    let job =
        on_program("long-manual", &format!("{LONG} --require-peers --io-threads 1 --only doc"));
    let job = job
        .reads("crates/oxkeeper/tests/docs bin conf :(glob)docs/**/*.md")
        .reads(":!docs/development/test* :!docs/development/benchmarks");
    Job { reads_pages: true, ..job }
}
