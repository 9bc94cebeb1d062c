//! The jobs besides the Rust test programs.

use anyhow::Result;
use testkit::java::workspace_root;

use super::jobs::{Job, Queue};
use super::{Group, PEER_MISSING};
use crate::metadata;

/// How much a run covers; each level includes those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Level {
    WithoutPeers,
    Quick,
    Peers,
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
    group: Group,
}

const fn servers(name: &'static str, command: &'static str) -> Step {
    Step {
        name,
        command,
        level: Level::Peers,
        long_command: None,
        queue: Queue::Servers,
        group: Group::Interop,
    }
}

const fn build(name: &'static str, command: &'static str) -> Step {
    Step { queue: Queue::Build, group: Group::Core, ..servers(name, command) }
}

const fn upstream(name: &'static str, command: &'static str) -> Step {
    Step { group: Group::Upstream, ..servers(name, command) }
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
    build("planted bugs", "cargo test --locked -p oxkeeper-sim --features planted --test sim")
        .only_long(),
    build("client features", "xtask check-client").only_long(),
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
    servers(
        "operators' procedures",
        "xtask procedures --kept --seed 3 --seeds 3 --jobs 2 --no-shrink",
    ),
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
    servers("migration under load from 3.10", "interop/migrate/run.sh cycles 3.10").only_long(),
    servers("JMX exporter", "interop/migrate/run.sh jmx"),
    servers("dashboard and alert rules", "interop/monitoring/run.sh"),
    servers("ClickHouse", "interop/clickhouse/run.sh"),
    servers("web console", "interop/console/run.sh"),
    servers("the guide's applications", "interop/examples/run.py"),
    servers("C client", "interop/ccli/run.sh ox"),
    servers("Kerberos", "interop/kerberos/run.sh ox --quiet"),
    // Three servers run all of these tests, too.
    upstream("kazoo suite", "interop/kazoo/run.sh ox").short_timeouts().only_long(),
    upstream("kazoo suite, three servers", "interop/kazoo/run.sh ox --servers 3").short_timeouts(),
    upstream("Apache suite", "interop/apache/run.sh ox --quick").long("interop/apache/run.sh ox"),
    Step { queue: Queue::Install, ..build("cargo install", "xtask check-install") }.only_long(),
];

/// What CI checks besides the tests. Clippy is part of its build, see `.ci/run`. The macOS build
/// is the only one here without the features that tests add to dependencies.
const CHECKS: &[Step] =
    &[build("script linters", ".ci/lint"), build("macOS build", "xtask check-macos")];

/// Installs the peers. Exit code 1 names those that are missing, whose tests then skip.
pub(super) fn peers() -> Result<Job> {
    let job = servers("peers", "interop/setup.sh").job(Level::Peers)?;
    Ok(Job { skip_code: Some(1), queue: Queue::Setup, ..job })
}

/// The suites of a level.
pub(super) fn tests(level: Level) -> Result<Vec<Job>> {
    let steps = TESTS.iter().filter(|step| step.level <= level);
    steps.map(|step| step.job(level)).chain([doc_tests()]).collect()
}

/// Nextest cannot run these, and `cargo test --workspace --doc` would ignore `doctest = false`.
fn doc_tests() -> Result<Job> {
    let mut job = build("doc tests", "cargo test --locked --doc").job(Level::WithoutPeers)?;
    for package in metadata::ours()? {
        if package.targets.iter().any(|target| target.doctest) {
            job.args.push(format!("--package={}", package.name));
        }
    }
    Ok(job)
}

/// The linters and build checks.
pub(super) fn checks() -> Result<Vec<Job>> {
    CHECKS.iter().map(|step| step.job(Level::Peers)).collect()
}

impl Step {
    fn job(&self, level: Level) -> Result<Job> {
        let command = match self.long_command {
            Some(long) if level == Level::Long => long,
            _ => self.command,
        };
        let mut words = command.split(' ');
        let program = match words.next().unwrap_or_default() {
            "cargo" => crate::cargo_program().into(),
            // Not through Cargo, which would wait for its build lock.
            "xtask" => std::env::current_exe()?,
            script => workspace_root().join(script),
        };
        let is_interop = ["interop/", "xtask failover", "xtask procedures"]
            .iter()
            .any(|it| command.starts_with(it));
        Ok(Job {
            name: self.name.to_owned(),
            program,
            args: words.map(str::to_owned).collect(),
            env: Vec::new(),
            skip_code: is_interop.then_some(PEER_MISSING.into()),
            queue: self.queue,
            group: self.group,
        })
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
    fn the_tests_in_nextests_configuration_exist() {
        let read = |path: &str| std::fs::read_to_string(workspace_root().join(path));
        for rest in read(".config/nextest.toml").unwrap().split("test(=").skip(1) {
            let (test, _) = rest.split_once(')').unwrap();
            let (module, function) = test.rsplit_once("::").unwrap();
            let has_it = |package: &str| {
                let stem = format!("crates/{package}/tests/{}", module.replace("::", "/"));
                let source =
                    read(&format!("{stem}.rs")).or_else(|_| read(&format!("{stem}/mod.rs")));
                source.is_ok_and(|source| source.contains(&format!("fn {function}()")))
            };
            assert!(["test/conformance", "oxkeeper", "test/sim"].into_iter().any(has_it), "{test}");
        }
    }
}
