//! What the result of a job depends on. It stays valid while other files change.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::Result;

use super::jobs::Job;
use crate::process::{plain_cargo, stdout_of};

/// The parts of a crate's folder that go into its library or program.
const SOURCES: [&str; 4] = ["Cargo.toml", "build.rs", "src", "assets"];

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Inputs {
    /// Of the command, the committed files and the versions of the dependencies.
    pub hash: String,
    /// As `git status` lists them.
    pub uncommitted: String,
}

impl Inputs {
    pub fn of(job: &Job, root: &Path) -> Result<Self> {
        let mut paths = BTreeSet::from_iter(job.paths.iter().map(|path| (*path).to_owned()));
        let mut libraries = BTreeSet::new();
        // A line is `name v1.2.3`, and for our crates their folder in parentheses.
        let ours = format!("({}/", root.display());
        for line in dependencies(&job.packages, root)?.lines() {
            match line.split_once(&ours).and_then(|(_, rest)| rest.split_once(')')) {
                Some((folder, _)) => paths.extend(SOURCES.map(|part| format!("{folder}/{part}"))),
                None => libraries.extend(line.split(" (").next().map(str::to_owned)),
            }
        }
        paths.extend((!job.reads_pages).then(|| ":!*.md".to_owned()));
        let git = |words: &[&str]| stdout_of(git(root).args(words).arg("--").args(&paths));
        let text = format!("{}\n{libraries:?}\n{}", job.command, git(&["ls-files", "--stage"])?);
        let file = tempfile::NamedTempFile::new()?;
        fs::write(&file, text)?;
        let uncommitted = git(&["status", "--porcelain", "--untracked-files=all"])?;
        Ok(Inputs { hash: checksum(file.path())?, uncommitted })
    }
}

fn dependencies(packages: &[&str], root: &Path) -> Result<String> {
    if packages.is_empty() {
        return Ok(String::new());
    }
    let mut tree = plain_cargo();
    tree.args([
        "tree",
        "--locked",
        "--edges=no-dev",
        "--target=all",
        "--prefix=none",
        "--color=never",
    ]);
    stdout_of(tree.args(packages.iter().flat_map(|name| ["-p", name])).current_dir(root))
}

pub(super) fn git(root: &Path) -> Command {
    let mut git = Command::new("git");
    git.arg("--no-optional-locks").current_dir(root);
    git
}

/// The beginning of a file's SHA-256.
pub(super) fn checksum(file: &Path) -> Result<String> {
    let line = stdout_of(Command::new("sha256sum").stdin(fs::File::open(file)?))?;
    Ok(line.chars().take(12).collect())
}
