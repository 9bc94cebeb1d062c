//! The jobs besides the Rust test programs.

use std::path::Path;

use testkit::java::workspace_root;

use super::PEER_MISSING;
use super::jobs::{Job, Queue, Rerun};

/// How much a run covers; each level includes those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Level {
    Quick,
    Default,
    Long,
}

/// A command in the checkout: `cargo`, `xtask` or a script, and its arguments.
struct Step {
    name: &'static str,
    command: &'static str,
    /// The lowest level that has it.
    level: Level,
    /// Its command in a long run, if that differs.
    long_command: Option<&'static str>,
    queue: Queue,
    rerun: Rerun,
}

const fn servers(name: &'static str, command: &'static str) -> Step {
    Step {
        name,
        command,
        level: Level::Default,
        long_command: None,
        queue: Queue::Servers,
        rerun: Rerun::All,
    }
}

const fn build(name: &'static str, command: &'static str) -> Step {
    Step { queue: Queue::Build, rerun: Rerun::Nothing, ..servers(name, command) }
}

/// An upstream suite, whose runner reruns failed tests for diagnosis itself.
const fn upstream(name: &'static str, command: &'static str) -> Step {
    Step { rerun: Rerun::Nothing, ..servers(name, command) }
}

impl Step {
    const fn quick(self) -> Step {
        Step { level: Level::Quick, ..self }
    }

    const fn short_timeouts(self) -> Step {
        Step { queue: Queue::ShortTimeouts, ..self }
    }

    const fn only_long(self) -> Step {
        Step { level: Level::Long, ..self }
    }

    const fn long(self, command: &'static str) -> Step {
        Step { long_command: Some(command), ..self }
    }
}

const TESTS: &[Step] = &[
    // `--workspace` keeps the features of all dependencies, which then do not compile again.
    build(
        "planted bugs",
        "cargo test --locked --workspace --features oxkeeper-sim/planted --test planted*",
    )
    .only_long(),
    build("client features", "xtask check-client").only_long(),
    build("doc tests", "cargo test --locked --workspace --doc").quick(),
    // One round for each of the five profiles.
    servers("differential", "xtask differential --ops 10000 --ops-per-round 2000 --seed 100000")
        .long("xtask differential --ops 25000 --ops-per-round 5000 --seed 100000")
        .quick(),
    servers(
        "differential, ensembles",
        "xtask differential --ensembles --ops 4000 --ops-per-round 2000",
    )
    .long("xtask differential --ensembles --ops 20000 --ops-per-round 5000"),
    servers("linearizable reads", "xtask faults --minutes 2 --linearizable --observers ox")
        .only_long(),
    servers("PGO workload", "xtask pgo-workload").only_long(),
    servers("distribution", "xtask dist --check --dev --out target/dist-check").quick(),
    servers("Helm chart", "interop/deploy/run.sh chart").long("interop/deploy/run.sh chart --full"),
    // The next job has the same session, and Apache's suite the same client.
    servers("zkCli", "interop/zkcli/run.sh ox").only_long(),
    servers("shell, zkCli session", "interop/zkcli/run.sh ox --shell ours").quick(),
    servers("shell, terminal", "interop/zkcli/terminal.py").quick(),
    servers("recipes with Curator and kazoo", "interop/recipes/run.sh")
        .long("interop/recipes/run.sh --full"),
    servers("change feed and watch replay", "interop/history/run.sh")
        .long("interop/history/run.sh --full"),
    servers("failover with real clients", "xtask failover --rounds 3 --heartbeat-timeout-ms 4000")
        .long("xtask failover --rounds 18 --heartbeat-timeout-ms 4000"),
    servers("migration, one host", "interop/migrate/run.sh host"),
    // One job for each version: together they take as long as a job may on a slow machine.
    servers("migration under load from 3.5", "interop/migrate/run.sh cycles 3.5").only_long(),
    servers("migration under load from 3.6", "interop/migrate/run.sh cycles 3.6").only_long(),
    servers("migration under load from 3.7", "interop/migrate/run.sh cycles 3.7").only_long(),
    servers("migration under load from 3.8", "interop/migrate/run.sh cycles 3.8").only_long(),
    servers("migration under load from 3.9", "interop/migrate/run.sh cycles 3.9").only_long(),
    servers("JMX exporter", "interop/migrate/run.sh jmx"),
    servers("dashboard and alert rules", "interop/monitoring/run.sh"),
    servers("ClickHouse", "interop/clickhouse/run.sh"),
    servers("web console", "interop/console/run.sh"),
    servers("C client", "interop/ccli/run.sh ox"),
    servers("Kerberos", "interop/kerberos/run.sh ox --quiet"),
    // Three servers run all of these tests, too.
    upstream("kazoo suite", "interop/kazoo/run.sh ox").short_timeouts().only_long(),
    upstream("kazoo suite, three servers", "interop/kazoo/run.sh ox --servers 3").short_timeouts(),
    upstream("Apache suite", "interop/apache/run.sh ox --quick").long("interop/apache/run.sh ox"),
    Step { queue: Queue::Install, ..build("cargo install", "xtask check-install") }.only_long(),
];

/// Slow Rust tests, by job, that only a long run has.
const LONG_TESTS: &[(&str, &str)] = &[
    // These check the checks themselves, with no Oxkeeper involved.
    ("conformance: standalone", "differential::java_does_not_differ_from_java"),
    ("conformance: standalone", "kill9::the_java_server_passes_as_well"),
    ("conformance: standalone", "swap::java_reads_its_own_files"),
    // Three other tests hand a directory between Java and Oxkeeper.
    ("conformance: standalone", "swap::plain_snapshots_and_whole_logs"),
    // Each kind still leads the other, and a rolling replacement passes through these mixtures.
    ("conformance: ensemble", "mixed::one_of_each_follows_either"),
    // These start many Java servers. Shorter tests mix observers and TLS with Java, too.
    ("conformance: ensemble", "mixed::observers_of_either_kind_get_everything"),
    ("conformance: ensemble", "observer_master::our_observers_learn_from_a_java_follower"),
    ("conformance: ensemble", "tls::ours_and_java_agree_with_tls"),
];

/// What CI checks besides the tests. Clippy is part of its build, see `.ci/run`.
const CHECKS: &[Step] =
    &[build("script linters", ".ci/lint"), build("macOS build", "xtask check-macos")];

/// Installs the peers. Exit code 1 names those that are missing, whose tests then skip.
pub(super) fn peers() -> Job {
    let step = upstream("peers", "interop/setup.sh");
    Job { skip_code: Some(1), ..step.job(Level::Default, Path::new("")) }
}

/// The tests of a level. `xtask` is run directly, because Cargo would wait for its build lock.
pub(super) fn tests(level: Level, xtask: &Path) -> impl Iterator<Item = Job> {
    TESTS.iter().filter(move |step| step.level <= level).map(move |step| step.job(level, xtask))
}

/// Leaves the tests of a higher level out of a Rust test program.
pub(super) fn limit(level: Level, mut job: Job) -> Job {
    for (_, test) in LONG_TESTS.iter().filter(|(name, _)| level < Level::Long && *name == job.name)
    {
        job.args.extend(["--skip", test].map(str::to_owned));
    }
    job
}

/// The linters and build checks.
pub(super) fn checks(xtask: &Path) -> impl Iterator<Item = Job> {
    CHECKS.iter().map(|step| step.job(Level::Default, xtask))
}

impl Step {
    fn job(&self, level: Level, xtask: &Path) -> Job {
        let command = self.long_command.filter(|_| level == Level::Long).unwrap_or(self.command);
        let mut words = command.split(' ');
        let program = match words.next().unwrap_or_default() {
            "cargo" => crate::cargo_program().into(),
            "xtask" => xtask.to_owned(),
            script => workspace_root().join(script),
        };
        let is_interop = command.starts_with("interop/") || command.starts_with("xtask failover");
        Job {
            name: self.name.to_owned(),
            program,
            args: words.map(str::to_owned).collect(),
            env: Vec::new(),
            folder: workspace_root(),
            skip_code: is_interop.then_some(PEER_MISSING.into()),
            queue: self.queue,
            rerun: self.rerun,
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;

    #[test]
    fn every_script_exists_and_every_xtask_command_parses() {
        let steps = TESTS.iter().chain(CHECKS);
        for command in steps.flat_map(|step| step.long_command.into_iter().chain([step.command])) {
            let words: Vec<&str> = command.split(' ').collect();
            match words[0] {
                "cargo" => {}
                "xtask" => assert!(crate::Args::try_parse_from(words).is_ok(), "{command}"),
                script => assert!(workspace_root().join(script).is_file(), "{command}"),
            }
        }
    }

    #[test]
    fn long_tests_exist_and_only_a_long_run_has_them() {
        for (name, test) in LONG_TESTS {
            let (package, program) = name.split_once(": ").unwrap();
            let (module, function) = test.split_once("::").unwrap();
            let file = format!("crates/{package}/tests/{program}/{module}.rs");
            let source = std::fs::read_to_string(workspace_root().join(file)).unwrap();
            assert!(source.contains(&format!("fn {function}()")), "{test}");
            let job = Job { name: (*name).to_owned(), ..peers() };
            let skips = |level| limit(level, job.clone()).args.iter().any(|arg| arg == test);
            assert_eq!([Level::Default, Level::Long].map(skips), [true, false]);
        }
    }
}
