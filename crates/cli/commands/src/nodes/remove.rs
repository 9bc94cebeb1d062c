//! `oxkeeper rm`

use client::ErrorCode;
use command_line::prompt::confirm;
use command_line::{Failure, Outcome, Output, TargetArgs, escape_controls, znode_path};
use ops::subtree::Deletion;
use ops::subtree::path::is_within;
use serde_json::json;

use super::explain;
use crate::process::report_interruption;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  oxkeeper rm /app/config
  oxkeeper rm -r --dry-run /app   list what would be deleted
  oxkeeper rm -r /app             `oxkeeper undelete /app` brings it back")]
pub struct Args {
    /// The node
    #[arg(value_parser = znode_path)]
    path: String,
    /// Delete its descendants too
    #[arg(long, short, short_alias = 'R')]
    recursive: bool,
    /// Succeed if it does not exist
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
        let has_chroot = !target.chroot().is_empty();
        if self.recursive && is_within(&target.full_path(&self.path)?, "/zookeeper") {
            return Err(Failure::invalid(
                "/zookeeper belongs to the servers, and cannot be deleted",
            ));
        }
        let connection = target.open(output).await?;
        // What to say if the deletion is cut short, while transactions may still be on their way.
        let mut unfinished = None;
        let deleted = connection.run_once(async |client| {
            let failed = |error| explain(error, &self.path, "");
            if !self.recursive {
                return client.delete(&self.path, self.version).await.map(|()| 1).map_err(failed);
            }
            let mut deletion = Deletion::new(client);
            deletion.chroot_len = connection.chroot_len();
            client.sync(&self.path).await.map_err(failed)?;
            // The root stays, and so do the servers' own nodes.
            let own = (!has_chroot).then_some("/zookeeper");
            let mut paths = deletion.list(&self.path, own).await.map_err(failed)?;
            paths.pop_if(|path| path == "/");
            self.show_plan(&paths, &connection.port.servers, output).await?;
            if self.dry_run {
                return Ok(0);
            }
            report_interruption(output, unfinished.insert(self.partly_deleted(paths.len())))?;
            let result = deletion.delete(&paths).await;
            unfinished = None;
            if let Err(error) = result {
                let mut failure = Failure::from(error);
                let deleted = deletion.deleted;
                failure.message += &format!(". {deleted} of {} nodes are deleted", paths.len());
                return Err(failure);
            }
            Ok(deletion.deleted)
        });
        let deleted = match deleted.await {
            Err(failure) if self.force && failure.code == Some(ErrorCode::NoNode) => 0,
            Err(mut failure) => {
                failure.message.extend(unfinished.map(|text| format!("; {text}")));
                return Err(failure);
            }
            Ok(deleted) => deleted,
        };
        if output.is_json && !self.dry_run {
            output.result("", &json!({ "path": self.path, "deleted": deleted }))?;
        }
        Ok(0)
    }

    fn partly_deleted(&self, count: usize) -> String {
        format!(
            "a part of the {count} nodes at {} may be deleted already. Run the command again to \
             finish, or `oxkeeper undelete` to bring them back",
            self.path
        )
    }

    async fn show_plan(
        &self,
        paths: &[String],
        servers: &str,
        output: Output,
    ) -> Result<(), Failure> {
        let path = &self.path;
        let count = paths.len();
        if self.dry_run {
            let print =
                |path: &String| output.result(escape_controls(path), &json!({ "path": path }));
            paths.iter().rev().try_for_each(print)?;
            output.note(&format!("would delete {count} nodes at {path} on {servers}"));
        } else if path == "/" && count > 0 && !self.yes {
            confirm(&format!("this deletes all {count} nodes on {servers}")).await?;
        } else if count > 1 {
            output.note(&format!("deleting {count} nodes at {path} on {servers}"));
        }
        Ok(())
    }
}
