//! Separates the Rust tests that need a peer or root from the others, without a list to maintain.
//!
//! A run without peers hides them, even where they are installed. A test that asks the test kit for
//! one ends there, and is recorded for the run with peers. A test that uses one without asking fails.

use std::collections::BTreeSet;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use anyhow::{Context, Result};
use tempfile::TempDir;
use testkit::java::target_dir;

/// Makes a missing peer a failure.
pub(super) const REQUIRE_VARIABLE: &str = "OXKEEPER_REQUIRE_PEERS";

/// What a new machine lacks, and what only root can use.
const HIDDEN_PROGRAMS: [&str; 10] =
    ["java", "javac", "jps", "keytool", "python3", "strace", "ip", "nft", "nsenter", "unshare"];

/// Hides the peers from `command`. The returned folder must outlive it.
pub(super) fn hide(command: &mut Command) -> Result<TempDir> {
    let links = TempDir::new().context("cannot make a temporary folder")?;
    let path = env::var_os("PATH").unwrap_or_default();
    for folder in env::split_paths(&path).filter(|folder| folder.is_absolute()) {
        let Ok(programs) = fs::read_dir(folder) else { continue };
        for program in programs.flatten() {
            let name = program.file_name();
            let link = links.path().join(&name);
            if !link.is_symlink() && !HIDDEN_PROGRAMS.iter().any(|hidden| name == *hidden) {
                symlink(program.path(), link)?;
            }
        }
    }
    command.env("PATH", links.path()).env("OXKEEPER_INTEROP_DIR", links.path().join("no-peers"));
    command.env_remove(REQUIRE_VARIABLE);
    Ok(links)
}

/// The file with the tests that the last complete run without peers has skipped.
pub(super) fn remaining_list() -> PathBuf {
    target_dir().join("tests-with-peers.txt")
}

/// The tests in a list that `testkit::java::skip` has written, each as `PROGRAM NAME`.
pub(super) fn read_list(list: &Path) -> Result<BTreeSet<String>> {
    let text = fs::read_to_string(list)
        .with_context(|| format!("cannot read {}; run cargo xtask test", list.display()))?;
    Ok(text.lines().map(str::to_owned).collect())
}

/// The options of nextest that select the tests of [`remaining_list`].
pub(super) fn remaining_filters() -> Result<Vec<String>> {
    let filter = |line: &String| {
        let (program, name) =
            line.split_once(' ').with_context(|| format!("'{line}' is no test"))?;
        Ok(format!("--filterset=binary_id(={program}) & test(={name})"))
    };
    read_list(&remaining_list())?.iter().map(filter).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn peers_are_hidden_and_other_programs_are_not() {
        if !testkit::java::has_program("java") {
            return;
        }
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", "command -v cat && ! command -v java"]);
        let _links = hide(&mut shell).unwrap();
        assert!(shell.status().unwrap().success());
    }
}
