//! Builds the whole workspace once, and finds its programs in Cargo's messages.

use std::path::PathBuf;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use testkit::java::workspace_root;

use super::jobs::{Job, Queue, Rerun};
use crate::tidy::layers::SANS_IO;

/// Besides the sans-IO crates, these have no test that depends on time.
const DETERMINISTIC: [&str; 3] = ["sim", "storage", "persistence"];

/// What was built.
pub(super) struct Programs {
    pub(super) oxkeeper: PathBuf,
    pub(super) xtask: PathBuf,
    pub(super) tests: Vec<Job>,
}

/// A `compiler-artifact` message about an executable.
#[derive(Deserialize)]
struct Artifact {
    manifest_path: PathBuf,
    target: Target,
    profile: Profile,
    executable: PathBuf,
}

#[derive(Deserialize)]
struct Target {
    name: String,
}

#[derive(Deserialize)]
struct Profile {
    test: bool,
}

/// `.ci/run` builds with the same options, so that nothing is left to do here.
pub(super) fn build() -> Result<Programs> {
    let output = Command::new(crate::cargo_program())
        .args(["build", "--locked", "--workspace", "--all-targets"])
        .args(["--message-format", "json-render-diagnostics"])
        .current_dir(workspace_root())
        .stderr(Stdio::inherit())
        .output()
        .context("cannot run cargo")?;
    ensure!(output.status.success(), "the tests cannot be built");
    parse(&String::from_utf8_lossy(&output.stdout))
}

fn parse(messages: &str) -> Result<Programs> {
    let artifacts = messages.lines().filter_map(|line| serde_json::from_str::<Artifact>(line).ok());
    let (tests, programs): (Vec<_>, Vec<_>) = artifacts.partition(|artifact| artifact.profile.test);
    ensure!(!tests.is_empty(), "cargo built no test program");
    let program = |name: &str| {
        let found = programs.iter().find(|artifact| artifact.target.name == name);
        found
            .map(|artifact| artifact.executable.clone())
            .with_context(|| format!("cargo did not build {name}"))
    };
    let tests = tests.into_iter().map(job).collect();
    Ok(Programs { oxkeeper: program("oxkeeper")?, xtask: program("xtask")?, tests })
}

fn job(test: Artifact) -> Job {
    let folder = test.manifest_path.parent().map(PathBuf::from).unwrap_or_default();
    let package = folder.file_name().unwrap_or_default().to_string_lossy();
    let is_deterministic = SANS_IO.contains(&&*package) || DETERMINISTIC.contains(&&*package);
    Job {
        name: format!("{package}: {}", test.target.name),
        program: test.executable,
        args: Vec::new(),
        env: vec![("CARGO_MANIFEST_DIR", folder.display().to_string())],
        folder,
        skip_code: None,
        queue: if is_deterministic { Queue::Compute } else { Queue::Servers },
        rerun: Rerun::FailedTests,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn programs_are_found_in_cargos_messages() {
        let artifact = |package: &str, name: &str, is_test: bool| {
            serde_json::json!({
                "manifest_path": format!("/x/{package}/Cargo.toml"),
                "target": { "name": name },
                "profile": { "test": is_test },
                "executable": format!("/x/target/{name}-{is_test}"),
            })
            .to_string()
        };
        let messages = [
            artifact("zab", "roles", true),
            artifact("oxkeeper", "oxkeeper", true),
            artifact("oxkeeper", "oxkeeper", false),
            artifact("xtask", "xtask", false),
            r#"{"reason":"build-finished","success":true}"#.to_owned(),
        ];
        let programs = parse(&messages.join("\n")).unwrap();
        assert_eq!(programs.oxkeeper, PathBuf::from("/x/target/oxkeeper-false"));
        let tests: Vec<_> = programs.tests.iter().map(|job| (&*job.name, job.queue)).collect();
        assert_eq!(tests, [("zab: roles", Queue::Compute), ("oxkeeper: oxkeeper", Queue::Servers)]);
    }
}
