//! The RPM, which the scripts in `packaging/rpm` make and test.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;

use super::optional::{has_or_skip, run_or_skip};
use super::{VERSION, done};

/// Makes the package from the `files` of [`super::layout`]. `None` without rpmbuild.
pub fn pack(
    root: &Path,
    files: &Path,
    out: &Path,
    processor: &str,
    is_dev: bool,
) -> Result<Option<PathBuf>> {
    if !has_or_skip("rpmbuild", "rpm", "the RPM")? {
        return Ok(None);
    }
    let package = out.join(format!("oxkeeper-{VERSION}-1.{processor}.rpm"));
    // Compressing the large debug build well would slow down CI.
    let gzip_level = if is_dev { "1" } else { "9" };
    let mut build = Command::new(root.join("packaging/rpm/build.sh"));
    build.arg(files).args([VERSION, processor, gzip_level]).arg(&package);
    done(&mut build, "packaging/rpm/build.sh")?;
    Ok(Some(package))
}

/// Installs, upgrades and removes the package in a temporary root directory.
pub fn check(root: &Path, package: &Path) -> Result<()> {
    let mut script = Command::new(root.join("packaging/rpm/tests/run.sh"));
    run_or_skip(script.arg(package), "the test of the RPM").map(drop)
}
