//! `cargo xtask check-client`: the client library builds with each feature alone, and stays light.

use std::process::ExitCode;

use anyhow::{Result, ensure};
use xshell::Shell;

use crate::process::{cargo, shell};

const FEATURES: [&str; 4] = ["", "sasl", "kerberos", "tls"];

/// Fails when a feature does not compile alone, or the client has a dependency that it must not.
pub fn run() -> Result<ExitCode> {
    let sh = &shell()?;
    for feature in FEATURES {
        // Without `--all-targets`: the dev-dependencies switch every feature on.
        cargo(sh, "clippy --locked -p oxkeeper-client --no-default-features")
            .args(["--features", feature, "--", "-D", "warnings"])
            .run()?;
    }
    // These need a C compiler.
    forbid(sh, "--no-default-features", &["cc", "cmake", "aws-lc-sys", "rustls"])?;
    forbid(sh, "--all-features", &["oxkeeper-zab"])?;
    Ok(ExitCode::SUCCESS)
}

fn forbid(sh: &Shell, features: &str, packages: &[&str]) -> Result<()> {
    let tree = cargo(sh, "tree --locked -p oxkeeper-client -e normal,build --prefix none");
    let tree = tree.arg(features).read()?;
    for name in tree.lines().filter_map(|line| line.split(' ').next()) {
        ensure!(!packages.contains(&name), "with {features} the client depends on {name}");
    }
    Ok(())
}
