//! `cargo xtask upgrade`: this program beside the preceding release, and after each earlier one.

mod stored_data;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;
use std::{fs, thread};

use anyhow::{Context, Result, ensure};
use conformance::workload;
use testkit::ensemble::Ensemble;
use testkit::java::{ServerKind, ox_binary, target_dir};
use xshell::cmd;

use crate::process::{plain_cargo, shell};

struct Release {
    commit: &'static str,
    has_backups_and_limits: bool,
}

const RELEASES: [Release; 4] = [
    Release { commit: "d273eac", has_backups_and_limits: false },
    Release { commit: "31c78c9a", has_backups_and_limits: true },
    Release { commit: "5ca5dab5", has_backups_and_limits: true },
    Release { commit: PRECEDING, has_backups_and_limits: true },
];
/// The release from which a running ensemble upgrades.
const PRECEDING: &str = "9502cec7";
const CLIENTS: usize = 4;
/// How long each mixture of releases is under load.
const LOAD_TIME: Duration = Duration::from_secs(2);

pub fn run() -> Result<ExitCode> {
    let new = ox_binary()?;
    for release @ Release { commit, .. } in &RELEASES {
        let old = build(commit)?;
        stored_data::check(release, &old, &new).with_context(|| format!("data of {commit}"))?;
        println!("{commit}: its stored data opens");
    }
    let answered = upgrade_and_roll_back(&build(PRECEDING)?, &new)
        .with_context(|| format!("release {PRECEDING}"))?;
    println!("{PRECEDING}: upgraded and rolled back twice, {answered} requests answered");
    Ok(ExitCode::SUCCESS)
}

/// An unoptimized build of the commit, which is kept.
fn build(commit: &str) -> Result<PathBuf> {
    let folder = target_dir().join("earlier-releases");
    let (program, source) = (folder.join(format!("oxkeeper-{commit}")), folder.join("source"));
    if program.exists() {
        return Ok(program);
    }
    let sh = shell()?;
    if !source.exists() {
        cmd!(sh, "git clone --quiet --shared . {source}").run()?;
    }
    sh.change_dir(&source);
    cmd!(sh, "git checkout --quiet {commit}").run().with_context(|| {
        format!("no release {commit}: run git fetch --unshallow, and remove {}", source.display())
    })?;
    plain_cargo(&sh, "build --locked -p oxkeeper --target-dir=target")
        .env("CARGO_PROFILE_DEV_DEBUG", "0")
        .env("CARGO_INCREMENTAL", "0")
        .run()?;
    fs::rename(source.join("target/debug/oxkeeper"), &program)?;
    Ok(program)
}

/// Returns how many requests were answered meanwhile. Every reply is checked against the logs.
fn upgrade_and_roll_back(old: &Path, new: &Path) -> Result<usize> {
    let mut ensemble = workload::options([ServerKind::Ox; 3]).create()?;
    ensemble.set_program(old);
    ensemble.start_all()?;
    ensemble.wait_until_all_serve()?;
    let report = workload::observe(&mut ensemble, CLIENTS, 1, |ensemble| {
        let passes = [(new, false), (old, false), (new, true), (old, true)];
        passes
            .into_iter()
            .try_for_each(|(program, leader_first)| replace(ensemble, program, leader_first))
    })?;
    ensure!(report.findings.is_empty() && report.answered > 0, "{report:#?}");
    Ok(report.answered)
}

fn replace(
    ensemble: &mut Ensemble,
    program: &Path,
    leader_first: bool,
) -> Result<(), conformance::Error> {
    ensemble.set_program(program);
    let (leader, mut ids) = (ensemble.wait_for_leader()?, ensemble.ids());
    ids.sort_by_key(|id| (*id == leader) != leader_first);
    for id in ids {
        ensemble.keep_logs()?;
        ensemble.stop(id)?;
        ensemble.start(id)?;
        ensemble.wait_until_all_serve()?;
        thread::sleep(LOAD_TIME);
    }
    Ok(())
}
