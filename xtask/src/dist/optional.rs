//! Parts of the distribution that are left out on a machine that lacks a tool or root.

use std::process::Command;

use anyhow::{Context, Result, ensure};
use xshell::{Cmd, Shell, cmd};

/// The exit code of a script that has named what it lacks.
const TOOL_MISSING: i32 = 2;

/// Runs a script. False if it was skipped.
pub fn run_or_skip(script: Cmd<'_>, what: &str) -> Result<bool> {
    let mut script = Command::from(script);
    let status = script.status().with_context(|| format!("cannot run {script:?}"))?;
    if status.code() == Some(TOOL_MISSING) {
        skip(what, "the message above names what is missing")?;
        return Ok(false);
    }
    ensure!(status.success(), "{what} has failed: {script:?} ended with {status}");
    Ok(true)
}

/// Whether `program`, which the `peer` of `interop/setup.sh` provides, is there. Else skips `what`.
pub fn has_or_skip(sh: &Shell, program: &str, peer: &str, what: &str) -> Result<bool> {
    let is_there = cmd!(sh, "{program} --help").ignore_status().output().is_ok();
    if !is_there {
        skip(what, &format!("{program} is missing; run interop/setup.sh {peer}"))?;
    }
    Ok(is_there)
}

fn skip(what: &str, why: &str) -> Result<()> {
    let is_optional = std::env::var_os("OXKEEPER_REQUIRE_PEERS").is_none();
    ensure!(is_optional, "OXKEEPER_REQUIRE_PEERS does not allow skipping {what}: {why}");
    println!("{}{what}: {why}", testkit::java::SKIPPED);
    Ok(())
}
