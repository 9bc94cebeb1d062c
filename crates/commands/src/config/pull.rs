//! `oxkeeper config pull`

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::Arc;

use recipes::{Tree, TreeCache};
use serde_json::json;

use super::directory::{Changes, Directory};
use super::{child_prefix, descendants};
use crate::connection::{Connection, znode_path};
use crate::failure::{Failure, Outcome, exit_code};
use crate::output::Output;
use crate::process::{ShellCommand, until_terminated};

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// Keep running and follow changes
    #[arg(long)]
    watch: bool,
    /// A shell command to run after files have changed
    #[arg(long, value_name = "COMMAND")]
    exec: Option<OsString>,
    /// The root of the subtree
    #[arg(value_parser = znode_path)]
    path: String,
    /// The directory to write; only files that a pull wrote are ever deleted from it
    dir: PathBuf,
}

impl Args {
    pub async fn run(&self, connection: &Connection, output: Output) -> Outcome {
        if self.watch {
            return until_terminated(self.follow(connection, output)).await;
        }
        let tree = TreeCache::start(&connection.connect().await?, &self.path).await?.snapshot();
        if tree.is_empty() {
            let error = client::Error::new(client::ErrorCode::NoNode).at(&self.path);
            return Err(error.because("create it with `oxkeeper config push`").into());
        }
        let directory = Directory::open(&self.dir, &self.path)?;
        let (_, changes) = self.write(directory, tree, output).await?;
        output.result(self.summary(&changes), &self.summary_json(&changes))?;
        match self.exec(&changes, output).await {
            0 if !changes.failures.is_empty() => Ok(exit_code::FAILURE),
            code => Ok(code),
        }
    }

    async fn follow(&self, connection: &Connection, output: Output) -> Result<Infallible, Failure> {
        let mut directory = Directory::open(&self.dir, &self.path)?;
        connection.connect().await?;
        let mut cache = TreeCache::start(&connection.source, &self.path).await?;
        loop {
            let tree = connection.reporting_outages(cache.next()).await?;
            if tree.is_empty() {
                let path = &self.path;
                output.note(&format!("{path} does not exist; keeping the files until it does"));
                continue;
            }
            let changes;
            (directory, changes) = self.write(directory, tree, output).await?;
            self.exec(&changes, output).await;
            if !changes.is_empty() {
                // The files are the result. They stay current if nobody reads the report.
                let _ = output.result(self.summary(&changes), &self.summary_json(&changes));
            }
        }
    }

    /// Writes on another thread, so that a slow disk does not stall the session.
    async fn write(
        &self,
        mut directory: Directory,
        tree: Arc<Tree>,
        output: Output,
    ) -> Result<(Directory, Changes), Failure> {
        let root = self.path.clone();
        let written = tokio::task::spawn_blocking(move || {
            let changes = directory.update(&entries(&tree, &root, output), output);
            (directory, changes)
        });
        let (directory, changes) = written.await.map_err(|it| Failure::new(it.to_string()))?;
        changes.failures.iter().for_each(|failure| output.failure(failure));
        Ok((directory, changes))
    }

    /// Runs `--exec` if something has changed, and returns its exit code.
    async fn exec(&self, changes: &Changes, output: Output) -> u8 {
        let Some(line) = self.exec.as_ref().filter(|_| !changes.is_empty()) else { return 0 };
        match ShellCommand::run(line).await {
            Ok(0) => 0,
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
        let (written, deleted) = (changes.written.len(), changes.deleted.len());
        format!("{}: {written} written, {deleted} deleted", self.dir.display())
    }

    fn summary_json(&self, changes: &Changes) -> serde_json::Value {
        json!({ "path": self.path, "written": changes.written, "deleted": changes.deleted })
    }
}

/// The data of each file by its relative path; `None` for a directory.
fn entries<'a>(tree: &'a Tree, root: &str, output: Output) -> BTreeMap<&'a str, Option<&'a [u8]>> {
    let prefix = child_prefix(root);
    let mut entries = BTreeMap::new();
    for (path, node) in tree {
        let is_directory = path == root || descendants(tree, path).next().is_some();
        let data = node.data.bytes();
        if is_directory && data.is_some_and(|data| !data.is_empty()) {
            output.note(&format!("{path} becomes a directory, so its own data is not written"));
        }
        if let Some(relative) = path.strip_prefix(&prefix).filter(|_| path != root) {
            entries.insert(relative, data.filter(|_| !is_directory));
        }
    }
    entries
}
