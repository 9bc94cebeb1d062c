//! `oxkeeper config pull`

use std::convert::Infallible;
use std::ffi::OsString;
use std::path::PathBuf;

use command_line::prompt::confirm;
use command_line::{Connection, Failure, Grants, Outcome, Output, exit_code, znode_path};
use ops::counted;
use serde_json::json;
use tokio::time::{Instant, sleep_until};

use super::directory::{Changes, Directory, Entries};
use super::manifest::ExecMarker;
use super::mirror::Mirror;
use crate::process::{ShellCommand, until_terminated};
use crate::retry::Retry;

/// Fewer deletions are an ordinary edit.
const MANY_DELETIONS: usize = 3;

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// Keep running, follow changes, and repeat what has failed
    #[arg(long, visible_alias = "follow")]
    watch: bool,
    /// A shell command to run after files have changed, once all are written
    #[arg(long, value_name = "COMMAND")]
    exec: Option<OsString>,
    /// Do not ask before replacing content that no pull wrote, or before deleting all files because
    /// the subtree is empty
    #[arg(long, short)]
    yes: bool,
    /// The root of the subtree
    #[arg(value_parser = znode_path)]
    path: String,
    /// The directory to write; only files that a pull wrote, and nobody edited, are ever deleted from it
    #[arg(value_parser = command_line::local_dir())]
    dir: PathBuf,
}

impl Args {
    pub async fn run(&self, connection: &Connection, output: Output) -> Outcome {
        let grants = Grants::open(&connection.port, output)?;
        let outcome = if self.watch {
            until_terminated(self.follow(connection, &grants, output)).await
        } else {
            self.pull_once(connection, &grants, output).await
        };
        grants.close().await;
        outcome
    }

    async fn pull_once(&self, connection: &Connection, grants: &Grants, output: Output) -> Outcome {
        let mut mirror = Mirror::new(&(&connection.connect().await?).into(), grants, &self.path);
        if !mirror.settle().await? {
            return Err(Failure::new(format!("{}; nothing was written", self.unsettled())));
        }
        if !mirror.root_exists() {
            let error = client::Error::new(client::ErrorCode::NoNode).at(&self.path);
            return Err(error.because("create it with `oxkeeper config push`").into());
        }
        let mut directory = self.open()?;
        let files = directory.pulled_files();
        if mirror.is_empty() && files >= MANY_DELETIONS && !self.yes {
            let path = &self.path;
            let dir = self.dir.display();
            confirm(&format!(
                "{path} is empty, so all {files} pulled files in {dir} would be deleted"
            ))
            .await?;
        }
        let entries = mirror.take_changes(output);
        if !self.yes
            && let foreign @ [first, ..] = &directory.foreign_files(&entries)[..]
        {
            confirm(&format!(
                "this replaces {} in {} whose content no pull has written, the first being {first}",
                counted(foreign.len(), "file"),
                self.dir.display()
            ))
            .await?;
            directory.replaces_foreign_files = true;
        }
        let was_exec_due = is_exec_due(&directory);
        let (directory, changes) = write(directory, entries, output).await?;
        changes.failures.iter().for_each(|failure| output.failure(failure));
        let reported = output.result(self.summary(&changes), &self.summary_json(&changes));
        if !changes.failures.is_empty() {
            return Err(Failure::new(self.incomplete()));
        }
        let is_due = was_exec_due || !changes.is_empty();
        match self.exec(&directory, is_due, output).await {
            0 => reported.map(|()| 0),
            code => Ok(code),
        }
    }

    async fn follow(
        &self,
        connection: &Connection,
        grants: &Grants,
        output: Output,
    ) -> Result<Infallible, Failure> {
        let mut directory = self.open()?;
        connection.connect().await?;
        let mut mirror = Mirror::new(&connection.source, grants, &self.path);
        let mut is_due = is_exec_due(&directory);
        let mut backoff = Retry::default();
        let mut retry_at = None;
        let mut problems = Vec::new();
        loop {
            let retry = sleep_until(retry_at.unwrap_or_else(Instant::now));
            tokio::select! {
                () = connection.reporting_outages(mirror.stale()) => {}
                () = retry, if retry_at.is_some() => {}
            }
            retry_at = None;
            while !connection.reporting_outages(mirror.settle()).await? {
                output.note(&format!("{}; still trying", self.unsettled()));
            }
            if !mirror.root_exists() {
                check_readable(&mirror)?;
                let path = &self.path;
                output.note(&format!("{path} does not exist; keeping the files until it does"));
                continue;
            }
            let changes;
            (directory, changes) = write(directory, mirror.take_changes(output), output).await?;
            if changes.misses_directory {
                mirror.mark_all_changed();
            }
            // Only now, when the files of such nodes are closed to others.
            check_readable(&mirror)?;
            is_due |= !changes.is_empty();
            let previous = std::mem::take(&mut problems);
            problems.extend(
                changes.failures.iter().map(|failure| without_temporary_name(&failure.message)),
            );
            if !problems.is_empty() && problems != previous {
                changes.failures.iter().for_each(|failure| output.failure(failure));
                output.note(&format!("{}; still trying", self.incomplete()));
            }
            if problems.is_empty() && self.exec(&directory, is_due, output).await == 0 {
                is_due = false;
                backoff = Retry::default();
            } else {
                retry_at = Some(Instant::now() + backoff.next_pause());
            }
            if !changes.is_empty() {
                // The files are the result. They stay current if nobody reads the report.
                let _ = output.result(self.summary(&changes), &self.summary_json(&changes));
            }
        }
    }

    fn open(&self) -> Result<Directory, Failure> {
        let mut directory = Directory::open(&self.dir, &self.path, self.exec.is_some())?;
        directory.replaces_foreign_files = self.yes;
        Ok(directory)
    }

    fn unsettled(&self) -> String {
        format!("{} changes too fast to be read in one state", self.path)
    }

    fn incomplete(&self) -> String {
        let exec = if self.exec.is_some() { ", so --exec has not run" } else { "" };
        format!("{} is not up to date{exec}", self.dir.display())
    }

    /// Runs `--exec` if it is due, and returns its exit code.
    async fn exec(&self, directory: &Directory, is_due: bool, output: Output) -> u8 {
        let ran = match self.exec.as_ref().filter(|_| is_due) {
            Some(line) => ShellCommand::run(line).await,
            None => Ok(0),
        };
        match ran {
            Ok(0) => {
                directory.exec_marker().into_iter().for_each(ExecMarker::clear);
                0
            }
            Ok(code) => {
                output.note(&format!("the --exec command failed with exit code {code}"));
                code
            }
            Err(failure) => {
                output.failure(&failure);
                failure.exit_code.unwrap_or(exit_code::FAILURE)
            }
        }
    }

    fn summary(&self, changes: &Changes) -> String {
        let written = changes.written.len();
        let deleted = changes.deleted.len();
        format!("{}: {written} written, {deleted} deleted", self.dir.display())
    }

    fn summary_json(&self, changes: &Changes) -> serde_json::Value {
        json!({ "path": self.path, "written": changes.written, "deleted": changes.deleted })
    }
}

fn check_readable(mirror: &Mirror<'_>) -> Result<(), Failure> {
    match mirror.refusal() {
        Some(refusal) => Err(refusal.clone().into()),
        None => Ok(()),
    }
}

/// Whether an earlier run has changed files without a successful `--exec`.
fn is_exec_due(directory: &Directory) -> bool {
    directory.exec_marker().is_some_and(ExecMarker::is_set)
}

/// The part of a message that is the same in each attempt.
fn without_temporary_name(message: &str) -> String {
    message.split(" at path ").next().unwrap_or_default().to_owned()
}

/// Writes on another thread, so that a slow disk does not stall the session.
async fn write(
    mut directory: Directory,
    entries: Entries,
    output: Output,
) -> Result<(Directory, Changes), Failure> {
    let written = tokio::task::spawn_blocking(move || {
        let changes = directory.update(entries, output);
        (directory, changes)
    });
    let (directory, changes) = written.await.map_err(|error| Failure::new(error.to_string()))?;
    for file in &changes.kept {
        output.note(&format!(
            "{file} has no znode any more, but stays: no pull has written its content"
        ));
    }
    Ok((directory, changes))
}
