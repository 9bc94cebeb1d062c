//! Installs cargo-nextest, which runs the Rust tests, and prepares its command line.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use anyhow::{Context, Result};
use tempfile::NamedTempFile;
use testkit::java::{target_dir, workspace_root};

use crate::process::{plain_cargo, shell, stdout_of};

const VERSION: &str = "0.9.132";

/// Most tests wait for servers much of the time.
const TESTS_PER_CORE: usize = 2;
/// The tests share 150 blocks of ports, and some take a dozen.
const PARALLEL_TESTS_MAX: usize = 16;

/// cargo-nextest, with the test programs of the workspace.
pub(super) struct Nextest {
    program: PathBuf,
    /// With this list a run builds nothing, so it does not wait for Cargo's lock.
    test_programs: NamedTempFile,
}

impl Nextest {
    pub(super) fn prepare() -> Result<Self> {
        let program = install()?;
        let mut list = Command::new(&program);
        list.args(["nextest", "list", "--locked", "--workspace", "--list-type=binaries-only"]);
        list.arg("--message-format=json").current_dir(workspace_root());
        let test_programs = NamedTempFile::new().context("cannot make a temporary file")?;
        fs::write(&test_programs, stdout_of(&mut list)?)?;
        Ok(Nextest { program, test_programs })
    }

    /// The command that runs the tests.
    pub(super) fn command(&self) -> Command {
        let mut command = Command::new(&self.program);
        command.args(["nextest", "run", "--binaries-metadata"]).arg(self.test_programs.path());
        // The option overrides NEXTEST_RETRIES, which the configuration file does not.
        command.arg("--retries=0").current_dir(workspace_root());
        if env::var_os("NEXTEST_TEST_THREADS").is_none() {
            let count = (TESTS_PER_CORE * super::cores()).min(PARALLEL_TESTS_MAX);
            command.arg(format!("--test-threads={count}"));
        }
        command
    }
}

/// Takes conda-forge's build if possible, because compiling it takes minutes.
fn install() -> Result<PathBuf> {
    let folder = target_dir().join(format!("tools/cargo-nextest-{VERSION}"));
    let program = folder.join("bin/cargo-nextest");
    for candidate in [&program, Path::new("cargo-nextest")] {
        if has_pinned_version(candidate) {
            return Ok(candidate.to_owned());
        }
    }
    println!("Installing cargo-nextest {VERSION} in {}", folder.display());
    for conda in ["micromamba", "mamba", "conda"] {
        let mut create = Command::new(conda);
        create.args(["create", "-y", "-q", "--override-channels", "-c", "conda-forge", "-p"]);
        create.arg(&folder).arg(format!("cargo-nextest={VERSION}"));
        if create.status().is_ok() && has_pinned_version(&program) {
            return Ok(program);
        }
    }
    plain_cargo(&shell()?, "install --locked --force --debug cargo-nextest --no-default-features")
        .args(["--features=default-no-update", "--version", VERSION, "--root"])
        .arg(&folder)
        .env("CARGO_PROFILE_DEV_DEBUG", "0")
        .run()?;
    Ok(program)
}

fn has_pinned_version(program: &Path) -> bool {
    let text = stdout_of(Command::new(program).arg("--version"));
    text.is_ok_and(|text| text.split_whitespace().nth(1) == Some(VERSION))
}
