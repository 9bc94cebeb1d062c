//! Child processes.

use std::process::{Child, Command};

use anyhow::{Context, Result, ensure};
use testkit::java::{named_binary, workspace_root};

/// A process that is killed when it is dropped.
pub struct Running(pub Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

/// The standard output of a command that has to succeed.
pub fn stdout_of(command: &mut Command) -> Result<String> {
    let output = command.output().with_context(|| format!("cannot run {command:?}"))?;
    ensure!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Makes a debug build of these targets, with the features that the tests have.
pub fn build_workspace(targets: &[&str]) -> Result<()> {
    let mut cargo = Command::new(crate::cargo_program());
    cargo.args(["build", "--locked", "--workspace"]).args(targets).current_dir(workspace_root());
    crate::dist::done(&mut cargo, "cargo build")
}

/// Builds the debug program, unless a variable names the program under test.
pub fn provide_program() -> Result<()> {
    if named_binary().is_none() {
        build_workspace(&["--quiet", "--bin", "oxkeeper"])?;
    }
    Ok(())
}

/// Cargo in the checkout, without the settings that make a developer's build differ from a user's.
pub fn plain_cargo() -> Command {
    let mut cargo = Command::new(crate::cargo_program());
    without_build_settings(cargo.current_dir(workspace_root()));
    cargo
}

/// See [`plain_cargo`].
pub fn without_build_settings(command: &mut Command) {
    for name in ["RUSTFLAGS", "RUSTC_WRAPPER", "RUSTC_WORKSPACE_WRAPPER", "CARGO_INCREMENTAL"] {
        command.env_remove(name);
    }
}
