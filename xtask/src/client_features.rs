//! `cargo xtask check-client`: the client library builds with each feature alone, and stays light.

use std::process::{Command, ExitCode};

use anyhow::{Context, Result, ensure};
use testkit::java::workspace_root;

use crate::dist::done;

const FEATURES: [&str; 4] = ["", "sasl", "kerberos", "tls"];

/// Fails when a feature does not compile alone, or the client has a dependency that it must not.
pub fn run() -> Result<ExitCode> {
    for feature in FEATURES {
        // Without `--all-targets`: the dev-dependencies switch every feature on.
        let mut clippy = cargo("clippy");
        clippy.args(["--no-default-features", "--features", feature, "--", "-D", "warnings"]);
        done(&mut clippy, &format!("clippy of the client with the features [{feature}]"))?;
    }
    // These need a C compiler.
    forbid("--no-default-features", &["cc", "cmake", "aws-lc-sys", "rustls"])?;
    forbid("--all-features", &["oxkeeper-zab"])?;
    Ok(ExitCode::SUCCESS)
}

fn forbid(features: &str, packages: &[&str]) -> Result<()> {
    let output = cargo("tree").args([features, "-e", "normal,build", "--prefix", "none"]).output();
    let output = output.context("cannot run cargo tree")?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let tree = String::from_utf8_lossy(&output.stdout);
    for name in tree.lines().filter_map(|line| line.split(' ').next()) {
        ensure!(!packages.contains(&name), "with {features} the client depends on {name}");
    }
    Ok(())
}

fn cargo(subcommand: &str) -> Command {
    let mut cargo = Command::new(crate::cargo_program());
    cargo.args([subcommand, "--locked", "-p", "oxkeeper-client"]).current_dir(workspace_root());
    cargo
}
