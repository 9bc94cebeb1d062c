//! Builds the program that the gate tests.

use std::fs;
use std::path::Path;

use anyhow::Result;
use xshell::cmd;

use crate::pgo;
use crate::process::shell;

/// The program is stripped, as in the packages. Its profile is put beside it, where `dist` finds it.
pub(super) fn build(program: &Path) -> Result<()> {
    let sh = shell()?;
    let built = pgo::build()?;
    sh.copy_file(pgo::profile_of(&built), pgo::profile_of(program))?;
    cmd!(sh, "strip -o {program} {built}").run()?;
    println!("The program has {:.1} MB", fs::metadata(program)?.len() as f64 / 1e6);
    Ok(())
}
