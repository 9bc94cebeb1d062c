//! Runs the Rust tests, with or without peers.

use std::fs;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use tempfile::NamedTempFile;
use testkit::java::SKIPPED_LIST_VARIABLE;

use super::jobs::{Finished, Outcome};
use super::peers;

/// Nextest's exit code when it has run the tests, and one has failed.
const TEST_FAILED: i32 = 100;

/// Runs a command of nextest. The details of the result are the tests that lacked a peer.
pub(super) fn run(name: String, nextest: &mut Command) -> Result<Finished> {
    println!("     Running {name}");
    let list = NamedTempFile::new().context("cannot make a temporary file")?;
    let start = Instant::now();
    nextest.env(SKIPPED_LIST_VARIABLE, list.path());
    let status = nextest.status().context("cannot run cargo-nextest")?;
    ensure!(
        status.success() || status.code() == Some(TEST_FAILED),
        "cargo-nextest ended with {status}; its message is above"
    );
    let details = Vec::from_iter(peers::read_list(list.path())?);
    let outcome = Outcome::of(status.code(), None, &details);
    Ok(Finished { name, outcome, details, took: start.elapsed() })
}

/// Runs the tests that need no peer, and writes the others to [`peers::remaining_list`]. Those get a
/// line of their own in the summary, because a running test cannot tell nextest that it is skipped.
pub(super) fn run_without_peers(nextest: &mut Command) -> Result<Vec<Finished>> {
    let _links = peers::hide(nextest)?;
    let mut finished = run("Rust tests without peers".to_owned(), nextest)?;
    let list = peers::remaining_list();
    fs::write(&list, finished.details.join("\n"))
        .with_context(|| format!("cannot write {}", list.display()))?;
    if finished.outcome == Outcome::Skipped {
        finished.outcome = Outcome::Passed;
    }
    let count = std::mem::take(&mut finished.details).len();
    let skipped = Finished {
        name: format!("{count} Rust tests that need a peer or root"),
        outcome: Outcome::Skipped,
        details: vec![format!(
            "{} lists them, and `cargo xtask test --peers` runs them.",
            list.display()
        )],
        took: Duration::ZERO,
    };
    Ok(vec![finished, skipped])
}

/// The filter for `--only`: `TEXT` is part of a test's name, and `CRATE: TEXT` also names its crate.
pub(super) fn name_filter(only: &str) -> String {
    let part = |text: &str| text.trim().replace(',', "\\,").replace(')', "\\)");
    match format!("{only} ").split_once(": ") {
        Some((package, "")) if !package.contains(':') => format!("package(~{})", part(package)),
        Some((package, test)) if !package.contains(':') => {
            format!("package(~{}) & test(~{})", part(package), part(test))
        }
        _ => format!("test(~{})", part(only)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_a_crate_or_a_test() {
        assert_eq!(name_filter("zab:"), "package(~zab)");
        assert_eq!(name_filter("zab: roles::"), "package(~zab) & test(~roles::)");
        assert_eq!(name_filter("kill9::"), "test(~kill9::)");
        assert_eq!(name_filter("shell, terminal"), "test(~shell\\, terminal)");
    }
}
