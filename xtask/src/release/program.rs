//! Builds the program that the gate tests.
//!
//! No two training runs give the same profile. It is therefore committed with the results, so that
//! another checkout can reproduce the program and resume the gate.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};

use super::inputs::git;
use crate::dist::done;
use crate::pgo;
use crate::process::stdout_of;

const STORED_PROFILE: &str = "xtask/oxkeeper.profdata.xz";

/// Trains, builds, and stores the profile in the checkout.
pub(super) fn build(root: &Path, program: &Path) -> Result<()> {
    let commit = stdout_of(git(root).args(["rev-parse", "HEAD"]))?;
    pgo::train()?;
    strip(&pgo::optimize(commit.trim())?, program)?;
    xz("--compress", &pgo::profile(), &root.join(STORED_PROFILE))?;
    println!("The program has {:.1} MB", fs::metadata(program)?.len() as f64 / 1e6);
    Ok(())
}

/// Repeats the build that was made at `commit`, with the stored profile.
pub(super) fn reproduce(root: &Path, commit: &str, program: &Path) -> Result<()> {
    let profile = pgo::profile();
    fs::create_dir_all(profile.parent().context("the profile has no folder")?)?;
    xz("--decompress", &root.join(STORED_PROFILE), &profile)?;
    strip(&pgo::optimize(commit)?, program)
}

/// As in the packages.
fn strip(built: &Path, program: &Path) -> Result<()> {
    let new = program.with_extension("new");
    done(Command::new("strip").arg("-o").arg(&new).arg(built), "strip (of binutils)")?;
    Ok(fs::rename(new, program)?)
}

fn xz(action: &str, from: &Path, to: &Path) -> Result<()> {
    let input = fs::File::open(from).with_context(|| format!("cannot read {}", from.display()))?;
    let new = to.with_extension("new");
    let output =
        fs::File::create(&new).with_context(|| format!("cannot create {}", new.display()))?;
    done(Command::new("xz").arg(action).stdin(input).stdout(output), "xz (of xz-utils)")
        .inspect_err(|_| {
            let _ = fs::remove_file(&new);
        })?;
    Ok(fs::rename(new, to)?)
}
