//! `oxkeeper watch`

use std::convert::Infallible;
use std::ffi::OsString;
use std::sync::Arc;

use command_line::{
    Connection, Failure, Outcome, Output, TargetArgs, escape_controls, lenient_znode_path,
};
use ops::subtree;
use recipes::{CachedNode, Tree, TreeCache};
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
        let mut known: Arc<Tree> = cache.snapshot();
        match known.get(&self.path) {
            None => output.note(&format!("{} does not exist yet", self.path)),
            Some(_) if self.recursive => {}
            node => self.report("present", &self.path, node, output).await?,
        }
        loop {
            let tree = connection.reporting_outages(cache.next()).await?;
            for path in known.keys().rev().filter(|path| !tree.contains_key(*path)) {
                self.report("deleted", path, None, output).await?;
            }
            for (path, node) in tree.iter() {
                let event = match known.get(path) {
                    Some(old) if old.stat.mzxid == node.stat.mzxid => continue,
                    Some(old) if old.stat.czxid == node.stat.czxid => "changed",
                    _ => "created",
                };
                self.report(event, path, Some(node), output).await?;
            }
            known = tree;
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
