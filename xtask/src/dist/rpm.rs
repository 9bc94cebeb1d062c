//! The RPM, which the scripts in `packaging/rpm` make and test.

use std::path::{Path, PathBuf};

use anyhow::Result;
use xshell::{Shell, cmd};

use super::VERSION;
use super::optional::{has_or_skip, run_or_skip};

/// Makes the package from the `files` of [`super::layout`]. `None` without rpmbuild.
pub fn pack(
    sh: &Shell,
    files: &Path,
    out: &Path,
    processor: &str,
    is_dev: bool,
) -> Result<Option<PathBuf>> {
    if !has_or_skip(sh, "rpmbuild", "rpm", "the RPM")? {
        return Ok(None);
    }
    let package = out.join(format!("oxkeeper-{VERSION}-1.{processor}.rpm"));
    // Compressing the large debug build well would slow down CI.
    let gzip_level = if is_dev { "1" } else { "9" };
    cmd!(sh, "packaging/rpm/build.sh {files} {VERSION} {processor} {gzip_level} {package}")
        .run()?;
    Ok(Some(package))
}

/// Installs, upgrades and removes the package in a temporary root directory.
pub fn check(sh: &Shell, package: &Path) -> Result<()> {
    run_or_skip(cmd!(sh, "packaging/rpm/tests/run.sh {package}"), "the test of the RPM").map(drop)
}
