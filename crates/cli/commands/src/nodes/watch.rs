//! `oxkeeper watch`

use std::collections::HashSet;
use std::convert::Infallible;
use std::ffi::OsString;

use command_line::{
    Connection, Failure, Outcome, Output, TargetArgs, escape_controls, lenient_znode_path,
};
use ops::subtree;
use recipes::{CachedNode, Change, TreeCache};
use serde_json::json;

use super::print_value;
use crate::process::{ShellCommand, until_terminated};

#[derive(Debug, clap::Args)]
#[command(after_help = "\
It starts with the present value, and outlasts lost connections and sessions. Values that follow
each other quickly may be skipped; `oxkeeper changes --follow` has each one.

Examples:
  oxkeeper watch /app/config                          the value, and each new one
  oxkeeper watch -r /app                              the path of each node that changes
  oxkeeper watch /app/config --exec 'cat > app.conf'")]
pub struct Args {
    /// The node, which need not exist yet
    #[arg(value_parser = lenient_znode_path)]
    path: String,
    /// Watch its descendants too, and print the paths that change instead of values
    #[arg(long, short, short_alias = 'R')]
    recursive: bool,
    /// Run this shell command instead of printing. It gets the value on standard input, the path
    /// in OXKEEPER_PATH, and present, created or changed in OXKEEPER_EVENT
    #[arg(long, value_name = "COMMAND")]
    exec: Option<OsString>,
    /// Run the command after a deletion too, with empty input and deleted in OXKEEPER_EVENT
    #[arg(long, requires = "exec")]
    on_delete: bool,
    /// It always follows
    #[arg(long, hide = true)]
    follow: bool,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let connection = self.target.resolve()?.open(output).await?;
        let follow = connection.while_readable(&self.path, self.follow(&connection, output));
        let outcome = until_terminated(follow).await;
        connection.close().await;
        outcome
    }

    async fn follow(&self, connection: &Connection, output: Output) -> Result<Infallible, Failure> {
        connection.connect().await?;
        let depth = if self.recursive { usize::MAX } else { 0 };
        let mut cache = TreeCache::with_depth(&connection.source, &self.path, depth).await?;
        let mut is_present = !cache.snapshot().is_empty();
        if !is_present {
            output.note(&format!("{} does not exist yet", self.path));
        }
        loop {
            let changes = connection.reporting_outages(cache.changes()).await?;
            let created =
                HashSet::<&String>::from_iter(changes.iter().filter_map(|change| match change {
                    Change::Created { path, .. } => Some(path),
                    _ => None,
                }));
            for change in &changes {
                let (event, path, node) = match change {
                    Change::Created { .. } if is_present && self.recursive => continue,
                    Change::Created { path, node } if is_present => ("present", path, Some(node)),
                    Change::Created { path, node } => ("created", path, Some(node)),
                    Change::Updated { path, node, .. } => ("changed", path, Some(node)),
                    Change::Deleted { path, .. } if created.contains(path) => continue,
                    Change::Deleted { path, .. } => ("deleted", path, None),
                };
                self.report(event, path, node, output).await?;
            }
            is_present = false;
        }
    }

    async fn report(
        &self,
        event: &str,
        path: &str,
        node: Option<&CachedNode>,
        output: Output,
    ) -> Result<(), Failure> {
        let value = node.and_then(|node| node.data.bytes());
        if self.exec.is_some() && node.is_none() && !self.on_delete {
            output.note(&format!(
                "{path} was deleted; the command runs for that only with --on-delete"
            ));
        } else if let Some(line) = &self.exec {
            let variables = [("OXKEEPER_PATH", path), ("OXKEEPER_EVENT", event)];
            let code = ShellCommand::run_with(line, value.unwrap_or_default(), &variables).await?;
            if code != 0 {
                output.note(&format!("the command for {path} has exited with {code}"));
            }
        } else if output.is_json || self.recursive {
            let json = json!({ "event": event, "path": path, "data": subtree::data_json(value) });
            output.result(escape_controls(path), &json)?;
        } else if node.is_some() {
            print_value(value.unwrap_or_default(), true)?;
        } else {
            output.note(&format!("{path} was deleted"));
        }
        Ok(())
    }
}
