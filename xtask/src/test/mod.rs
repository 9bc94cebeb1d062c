//! `cargo xtask test`: brings the peers, builds the server, runs every test, sums up.

mod jobs;
mod programs;

use std::process::ExitCode;
use std::thread;

use anyhow::{Result, ensure};
use testkit::java::workspace_root;

use jobs::{Ended, Job, Outcome};

/// The exit code of an interop script that did not run: a peer is missing.
const NOT_RUN: i32 = 2;
/// The exit code of the set-up that could not bring every peer. It names them, and their tests skip.
const NOT_BROUGHT: i32 = 1;

/// What the names of the long jobs begin with. They begin first, so that none runs alone at the end.
const LONGEST: &[&str] = &[
    "testkit: ensemble",
    "kazoo",
    "oxkeeper: scripts",
    "oracle",
    "testkit: swap",
    "sim: seeds",
    "testkit: kill9",
    "testkit: fuzz_short",
    "oxkeeper: docs",
    "testkit: oracle",
    "examples",
    "logins",
    "zkCli",
    "Apache",
];

/// Options of `cargo xtask test`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Leave out what takes minutes: the long oracle run and the suites of other clients.
    #[arg(long)]
    quick: bool,
    /// Count a missing peer as a failure, as CI does (the variable CI has the same effect).
    #[arg(long)]
    require_peers: bool,
    /// Only what has this in its name in the summary, such as `kazoo` or `zab:`.
    #[arg(long)]
    only: Option<String>,
}

/// One step: a name for the summary, and a command in the checkout.
struct Step {
    name: &'static str,
    program: &'static str,
    args: &'static [&'static str],
    run: Run,
}

/// Which runs have a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Run {
    Every,
    /// Not with `--quick`.
    Full,
    /// With `--quick` only: a full run has a step that does the same for longer.
    Quick,
}

const PEERS: Step = Step { name: "peers", program: "interop/setup.sh", args: &[], run: Run::Every };

/// It is made where operators do not look for it.
const DISTRIBUTION: Step = Step {
    name: "distribution",
    program: "cargo",
    args: &["xtask", "dist", "--check", "--dev", "--out", "target/dist"],
    run: Run::Every,
};

/// What runs beside the test programs.
const STEPS: &[Step] = &[
    Step {
        name: "examples in the documentation",
        program: "cargo",
        args: &["test", "--locked", "--workspace", "--doc"],
        run: Run::Every,
    },
    Step {
        name: "oracle, 10,000 operations",
        program: "cargo",
        args: &["xtask", "oracle", "--ops", "10000", "--ops-per-round", "2500"],
        run: Run::Quick,
    },
    Step {
        name: "oracle, 25,000 operations",
        program: "cargo",
        args: &["xtask", "oracle", "--ops", "25000", "--ops-per-round", "5000", "--seed", "100000"],
        run: Run::Full,
    },
    Step {
        name: "oracle in ensembles, 10,000 operations",
        program: "cargo",
        args: &["xtask", "oracle", "--ensembles", "--ops", "10000", "--ops-per-round", "5000"],
        run: Run::Full,
    },
    Step {
        name: "planted bugs are found",
        program: "cargo",
        args: &[
            "test",
            "--locked",
            "-p",
            "oxkeeper-sim",
            "--features",
            "planted",
            "--test",
            "planted*",
        ],
        run: Run::Full,
    },
    Step {
        name: "the lessons of a trained build",
        program: "cargo",
        args: &["xtask", "lessons"],
        run: Run::Full,
    },
    Step { name: "zkCli", program: "interop/zkcli/run.sh", args: &["ox"], run: Run::Full },
    Step {
        name: "our shell in zkCli's place",
        program: "interop/zkcli/run.sh",
        args: &["ox", "--shell", "ours"],
        run: Run::Every,
    },
    Step {
        name: "our shell in a terminal",
        program: "interop/zkcli/terminal.py",
        args: &[],
        run: Run::Every,
    },
    Step { name: "C client", program: "interop/ccli/run.sh", args: &["ox"], run: Run::Full },
    Step {
        name: "kazoo's own tests",
        program: "interop/kazoo/run.sh",
        args: &["ox"],
        run: Run::Full,
    },
    Step {
        name: "kazoo's own tests, three servers",
        program: "interop/kazoo/run.sh",
        args: &["ox", "--servers", "3"],
        run: Run::Full,
    },
    Step {
        name: "logins with Kerberos",
        program: "interop/kerberos/run.sh",
        args: &["ox", "--quiet"],
        run: Run::Full,
    },
    Step {
        name: "Apache ZooKeeper's own tests",
        program: "interop/apache/run.sh",
        args: &["ox", "--quick"],
        run: Run::Full,
    },
];

/// Prepares, then runs everything side by side; exit code 1 when something failed.
pub fn run(args: &Args) -> Result<ExitCode> {
    let require_peers = args.require_peers || std::env::var_os("CI").is_some();
    let only = args.only.as_deref().unwrap_or("");
    let is_wanted = |job: &Job| job.name.contains(only);

    let peers = Job { no_peer: Some(NOT_BROUGHT), ..PEERS.job() };
    let mut ended = jobs::run(&[peers], 1, require_peers);
    let mut together = programs::build()?;
    let left_out = if args.quick { Run::Full } else { Run::Quick };
    together.extend(STEPS.iter().filter(|step| step.run != left_out).map(Step::job));
    together.retain(is_wanted);
    together.sort_by_key(|job| {
        LONGEST.iter().position(|name| job.name.starts_with(name)).unwrap_or(LONGEST.len())
    });
    let at_once = thread::available_parallelism().map_or(2, usize::from) + 1;
    ended.extend(jobs::run(&together, at_once, require_peers));
    // Last, because it replaces the program that the others run.
    let distribution = Some(DISTRIBUTION.job()).filter(is_wanted);
    ended.extend(jobs::run(distribution.as_slice(), 1, require_peers));

    ensure!(ended.iter().any(|ended| is_wanted(&ended.job)), "nothing has '{only}' in its name");
    Ok(sum_up(ended))
}

/// What did not pass comes last, where it is seen.
fn sum_up(mut ended: Vec<Ended>) -> ExitCode {
    ended.sort_by_key(|ended| (ended.outcome != Outcome::Passed, ended.job.name.clone()));
    println!();
    ended.iter().for_each(|ended| println!("{ended}"));
    let is_bad = |ended: &Ended| matches!(ended.outcome, Outcome::Failed | Outcome::Hung);
    if ended.iter().any(is_bad) { ExitCode::FAILURE } else { ExitCode::SUCCESS }
}

impl Step {
    fn job(&self) -> Job {
        Job {
            name: self.name.to_owned(),
            program: self.program.into(),
            args: self.args,
            folder: workspace_root(),
            no_peer: (self.program != "cargo").then_some(NOT_RUN),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_script_is_there() {
        for step in STEPS.iter().chain([&PEERS]).filter(|step| step.program != "cargo") {
            assert!(workspace_root().join(step.program).is_file(), "{}", step.program);
        }
    }
}
