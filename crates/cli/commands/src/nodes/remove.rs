//! `oxkeeper rm`

use std::collections::BTreeSet;
use std::iter::successors;

use client::{Client, ErrorCode};
use command_line::prompt::confirm;
use command_line::{ClientPort, Failure, Lines, Outcome, Output, Progress, TargetArgs, znode_path};
use ops::subtree::path::{OWN_NODES, is_within, parent};
use ops::subtree::{Deletion, Walk};
use serde_json::json;

use super::explain;
use crate::process::report_interruption;

/// How often a subtree is listed, if other clients keep creating nodes in it.
const ROUNDS_MAX: usize = 5;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  oxkeeper rm /app/config
  oxkeeper rm -r --dry-run /app   list what would be deleted
  oxkeeper rm -r /app             `oxkeeper undelete /app` brings it back")]
pub struct Args {
    /// The nodes
    #[arg(required = true, value_parser = znode_path)]
    path: Vec<String>,
    /// Delete its descendants too
    #[arg(long, short, short_alias = 'R')]
    recursive: bool,
    /// Succeed if a node does not exist
    #[arg(long, short)]
    force: bool,
    /// Only if the node has this version
    #[arg(long, short, value_name = "VERSION", conflicts_with = "recursive")]
    #[arg(value_parser = clap::value_parser!(i32).range(0..))]
    version: Option<i32>,
    /// Print the paths, and delete nothing
    #[arg(long, requires = "recursive")]
    dry_run: bool,
    /// Do not ask before deleting everything below /
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let target = self.target.resolve()?;
        if self.version.is_some() && self.path.len() > 1 {
            return Err(Failure::invalid("--version is that of one node; name only that one"));
        }
        for path in self.path.iter().filter(|_| self.recursive) {
            if is_within(&target.full_path(path)?, OWN_NODES) {
                return Err(Failure::invalid(
                    "/zookeeper belongs to the servers, and cannot be deleted",
                ));
            }
        }
        let connection = target.open(output).await?;
        // What to say if the deletion is cut short, while transactions may still be on their way.
        let mut unfinished = None;
        let outcome = connection.run_once(async |client| {
            if self.recursive {
                self.remove_subtrees(client, &connection.port, &mut unfinished, output).await
            } else {
                self.remove_nodes(client, output).await
            }
        });
        outcome.await.map(|()| 0).map_err(|mut failure| {
            failure.message.extend(unfinished.map(|text| format!("; {text}")));
            failure
        })
    }

    /// A node that cannot be deleted does not hold up the others.
    async fn remove_nodes(&self, client: &Client, output: Output) -> Result<(), Failure> {
        let replies =
            Vec::from_iter(self.path.iter().map(|path| client.delete(path, self.version)));
        let mut outcome = Ok(());
        for (path, reply) in self.path.iter().zip(replies) {
            match reply.await {
                Ok(()) => self.print_count(path, 1, output)?,
                Err(error) if self.is_forced(&error) => self.print_count(path, 0, output)?,
                Err(error) => {
                    if let Err(earlier) =
                        std::mem::replace(&mut outcome, Err(explain(error, path, "")))
                    {
                        output.failure(&earlier);
                    }
                }
            }
        }
        outcome
    }

    /// All are listed first, so that a wrong path deletes nothing.
    async fn remove_subtrees(
        &self,
        client: &Client,
        port: &ClientPort,
        unfinished: &mut Option<String>,
        output: Output,
    ) -> Result<(), Failure> {
        client.sync("/").await?;
        let mut plans = Vec::new();
        let named = BTreeSet::from_iter(self.path.iter().map(String::as_str));
        let is_outermost =
            |top: &&str| !successors(parent(top), |path| parent(path)).any(|it| named.contains(it));
        for top in named.iter().copied().filter(is_outermost) {
            let paths = match list(client, port, top).await {
                Err(error) if self.is_forced(&error) => Vec::new(),
                paths => paths.map_err(|error| explain(error, top, ""))?,
            };
            self.show_plan(top, &paths, &port.servers, output).await?;
            plans.push((top, paths));
        }
        if self.dry_run {
            return Ok(());
        }
        let total = plans.iter().map(|(_, paths)| paths.len()).sum();
        report_interruption(output, unfinished.insert(self.partly_deleted(total)))?;
        let mut deletion = Deletion::new(client);
        deletion.chroot_len = port.chroot().len();
        let mut progress = Progress::on_terminal("nodes deleted");
        deletion.on_deleted = Box::new(move |count| progress.add(count));
        for (top, paths) in plans {
            let before = deletion.deleted;
            if let Err(error) = delete_subtree(&mut deletion, client, port, top, paths).await {
                *unfinished = None;
                let mut failure = Failure::from(error);
                let deleted = deletion.deleted;
                failure.message +=
                    &format!(". {deleted} of {} nodes are deleted", total.max(deleted + 1));
                return Err(failure);
            }
            self.print_count(top, deletion.deleted - before, output)?;
        }
        *unfinished = None;
        Ok(())
    }

    fn is_forced(&self, error: &client::Error) -> bool {
        self.force && error.code() == ErrorCode::NoNode
    }

    fn print_count(&self, path: &str, deleted: usize, output: Output) -> Result<(), Failure> {
        if !self.target.json {
            return Ok(());
        }
        output.result("", &json!({ "path": path, "deleted": deleted }))
    }

    fn partly_deleted(&self, count: usize) -> String {
        format!(
            "a part of the {count} nodes at {} may be deleted already. Run the command again to \
             finish, or `oxkeeper undelete` to bring them back",
            self.path.join(" ")
        )
    }

    async fn show_plan(
        &self,
        top: &str,
        paths: &[String],
        servers: &str,
        output: Output,
    ) -> Result<(), Failure> {
        let count = paths.len();
        if self.dry_run {
            let mut lines = Lines::new(output);
            paths
                .iter()
                .rev()
                .try_for_each(|path| lines.result(path, || json!({ "path": path })))?;
            lines.finish()?;
            output.note(&format!("would delete {count} nodes at {top} on {servers}"));
        } else if top == "/" && count > 0 && !self.yes {
            confirm(&format!("this deletes all {count} nodes on {servers}")).await?;
        } else if count > 1 {
            output.note(&format!("deleting {count} nodes at {top} on {servers}"));
        }
        Ok(())
    }
}

/// The paths of a subtree, children first. The root stays, and so do the servers' own nodes.
async fn list(client: &Client, port: &ClientPort, top: &str) -> Result<Vec<String>, client::Error> {
    let mut paths = Walk::names(client, top).except(port.own_nodes()).paths_to_delete().await?;
    paths.pop_if(|path| path == "/");
    Ok(paths)
}

/// Deletes `paths`, and then what other clients have created in the subtree meanwhile.
async fn delete_subtree(
    deletion: &mut Deletion,
    client: &Client,
    port: &ClientPort,
    top: &str,
    mut paths: Vec<String>,
) -> Result<(), client::Error> {
    for _ in 1..ROUNDS_MAX {
        match deletion.delete(&paths).await {
            Err(error) if error.code() == ErrorCode::NotEmpty => {}
            outcome => return outcome,
        }
        paths = match list(client, port, top).await {
            Err(error) if error.code() == ErrorCode::NoNode => return Ok(()),
            paths => paths?,
        };
    }
    deletion.delete(&paths).await.map_err(|error| match error.code() {
        ErrorCode::NotEmpty => error.because("other clients keep creating nodes there"),
        _ => error,
    })
}
