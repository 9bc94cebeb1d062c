//! The third-party code in the program, for the licence notices and the SBOM.

use std::collections::BTreeSet;

use anyhow::Result;
use cargo_metadata::Package;
use xshell::Shell;

use crate::process::plain_cargo;

/// The notices of the libraries in the console's assets, which `console/build.js` writes.
const CONSOLE_NOTICES: &str = "crates/server/admin/assets/console/LICENSES.txt";

pub struct Dependencies {
    /// The crates that are linked. Macros and build scripts only run in the compiler.
    pub crates: Vec<Package>,
    pub console_notices: String,
}

/// Those of the program for this machine or for another `target`.
pub fn read(sh: &Shell, target: Option<&str>) -> Result<Dependencies> {
    let mut crates = crate::metadata::packages()?;
    let linked = linked(sh, target)?;
    let key = |package: &Package| format!("{} {}", package.name, package.version);
    crates.retain(|package| package.source.is_some() && linked.contains(&key(package)));
    crates.sort_by_key(key);
    let console_notices = sh.read_file(CONSOLE_NOTICES)?;
    Ok(Dependencies { crates, console_notices })
}

/// What the program is linked from, as `name version`.
fn linked(sh: &Shell, target: Option<&str>) -> Result<BTreeSet<String>> {
    let mut cargo = plain_cargo(sh, "tree -p oxkeeper -e normal,no-proc-macro --prefix none");
    if let Some(target) = target {
        cargo = cargo.args(["--target", target]);
    }
    let tree = cargo.read()?;
    // A line is `name v1.2.3` and remarks.
    let words = tree.lines().map(|line| line.split_whitespace());
    let names = words.filter_map(|mut words| {
        let (name, version) = (words.next()?, words.next()?);
        Some(format!("{name} {}", version.strip_prefix('v')?))
    });
    Ok(names.collect())
}
