//! Child processes.

use std::process::{Child, Command};

use anyhow::{Context, Result, ensure};
use testkit::java::{named_binary, workspace_root};
use xshell::{Cmd, Shell, cmd};

/// The variables that make a developer's build differ from a user's.
pub const BUILD_SETTINGS: [&str; 4] =
    ["RUSTFLAGS", "RUSTC_WRAPPER", "RUSTC_WORKSPACE_WRAPPER", "CARGO_INCREMENTAL"];

/// A process that is killed when it is dropped.
pub struct Running(pub Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

/// A shell in the root of the checkout.
pub fn shell() -> Result<Shell> {
    let sh = Shell::new()?;
    sh.change_dir(workspace_root());
    Ok(sh)
}

/// The standard output of a command that has to succeed. Its standard error is shown only if it
/// fails, whereas [`Cmd::read`] always shows it.
pub fn stdout_of(command: &mut Command) -> Result<String> {
    let output = command.output().with_context(|| format!("cannot run {command:?}"))?;
    ensure!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Makes a debug build of these targets, with the features that the tests have.
pub fn build_workspace(targets: &[&str]) -> Result<()> {
    Ok(cargo(&shell()?, "build --locked --workspace").args(targets).quiet().run()?)
}

/// Builds the debug program, unless a variable names the program under test.
pub fn provide_program() -> Result<()> {
    if named_binary().is_none() {
        build_workspace(&["--quiet", "--bin", "oxkeeper"])?;
    }
    Ok(())
}

/// Cargo with these words, which spaces separate.
pub fn cargo<'a>(sh: &'a Shell, words: &str) -> Cmd<'a> {
    let (cargo, words) = (crate::cargo_program(), words.split(' '));
    cmd!(sh, "{cargo} {words...}")
}

/// As [`cargo`], without the [`BUILD_SETTINGS`].
pub fn plain_cargo<'a>(sh: &'a Shell, words: &str) -> Cmd<'a> {
    let mut cargo = cargo(sh, words);
    for name in BUILD_SETTINGS {
        cargo = cargo.env_remove(name);
    }
    cargo
}
