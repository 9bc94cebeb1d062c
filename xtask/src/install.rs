//! `cargo xtask check-install`: the README's `cargo install --git`, with a local URL.

use std::path::Path;
use std::process::{Command, ExitCode};

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;
use testkit::java::{ServerKind, ServerOptions, target_dir};
use xshell::{Shell, cmd};

use crate::metadata;
use crate::process::shell;
use crate::test::priority;

/// Installs the files of the checkout into a temporary folder and uses the program there.
pub fn run() -> Result<ExitCode> {
    let folder = TempDir::new().context("cannot make a temporary folder")?;
    // Always the same URL, so that Cargo keeps one clone of it.
    let repository = target_dir().join("install").join("oxkeeper.git");
    let sh = &shell()?;
    commit_checkout(sh, &repository)?;
    install(&repository, folder.path())?;

    let program = folder.path().join("bin/oxkeeper");
    let server = ServerOptions::new().program(&program).start(ServerKind::Ox)?;
    create_and_read_a_node(|| {
        let mut shell = Command::new(&program);
        shell.args(["cli", "-server", &server.connect_string()]).current_dir(folder.path());
        shell
    })?;
    println!("install: the installed program started a server, created a node and read it");
    Ok(ExitCode::SUCCESS)
}

/// `shell` gives a command line shell that lacks only its command.
pub fn create_and_read_a_node(shell: impl Fn() -> Command) -> Result<()> {
    let run = |words: &[&str]| -> Result<String> {
        let output = shell().args(words).output().context("cannot run the shell")?;
        ensure!(output.status.success(), "the shell failed to {words:?}: {output:?}");
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    };
    run(&["create", "/installed", "it-works"])?;
    let read = run(&["get", "/installed"])?;
    ensure!(read.ends_with("it-works\n"), "get /installed printed {read:?}");
    Ok(())
}

/// A repository of one commit: the checkout may be shallow or have uncommitted changes.
fn commit_checkout(sh: &Shell, repository: &Path) -> Result<()> {
    sh.remove_path(repository)?;
    cmd!(sh, "git init --quiet --bare {repository}").run()?;
    let git = || cmd!(sh, "git --git-dir {repository} --work-tree .");
    let author = ["-c", "user.name=xtask", "-c", "user.email=xtask@localhost"];
    git().args(["add", "--all"]).run()?;
    Ok(git().args(author).args(["commit", "--quiet", "--message", "Snapshot"]).run()?)
}

/// A debug build that reuses some compiled dependencies of the tests. Only the intermediate files
/// are shared, because running tests use the program in `target/debug`.
fn install(repository: &Path, root: &Path) -> Result<()> {
    let mut cargo = priority::idle(crate::cargo_program());
    let url = format!("file://{}", repository.display());
    cargo.args(["install", "--locked", "--git", &url, "oxkeeper", "--debug", "--root"]).arg(root);
    cargo.arg("--target-dir").arg(target_dir().join("install"));
    cargo.env("CARGO_BUILD_BUILD_DIR", target_dir()).current_dir(root);
    // Our own crates compile again, as they come from another source; unoptimized is quickest.
    for package in metadata::ours()? {
        cargo.arg("--config").arg(format!("profile.dev.package.{}.opt-level=0", package.name));
    }
    let status = cargo.status().context("cannot run cargo install")?;
    ensure!(status.success(), "cargo install ended with {status}");
    Ok(())
}
