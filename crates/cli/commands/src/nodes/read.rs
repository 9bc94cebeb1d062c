//! `oxkeeper get`, `ls` and `stat`

use client::{Client, ErrorCode};
use command_line::{Failure, Lines, Outcome, Output, TargetArgs, lenient_znode_path, time_text};
use ops::subtree::path::join;
use ops::subtree::{self, Walk, data_json, stat_json};
use serde_json::json;

use super::{catch_up, explain, print_value, with_client};
use crate::subtrees::Readable;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  oxkeeper get /app/config
  oxkeeper get /app/config > config.txt   exactly the value, without a newline")]
pub struct Get {
    /// The node
    #[arg(value_parser = lenient_znode_path)]
    path: String,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Get {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let path = &self.path;
        with_client(&self.target, output, async |client| {
            catch_up(client, path).await?;
            let (data, stat) = client.get(path).await.map_err(|error| explain(error, path, ""))?;
            if !output.is_json {
                return print_value(data.bytes().unwrap_or_default(), false);
            }
            let node =
                json!({ "path": path, "data": data_json(data.bytes()), "stat": stat_json(&stat) });
            output.result("", &node)
        })
        .await
    }
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  oxkeeper ls /app      one name a line
  oxkeeper ls -l /app   with kind, children, bytes and the time of the last change
  oxkeeper ls -R /app   the paths of all descendants")]
pub struct List {
    /// Print the paths of all descendants
    #[arg(long, short = 'R', short_alias = 'r')]
    recursive: bool,
    /// Print `e` for an ephemeral, the children, the bytes and the time of the last change
    #[arg(long, short)]
    long: bool,
    /// The parent
    #[arg(default_value = "/", value_parser = lenient_znode_path)]
    path: String,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl List {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let path = &self.path;
        let failed = |error| explain(error, &self.path, "");
        with_client(&self.target, output, async |client| {
            catch_up(client, path).await?;
            if self.recursive || self.long {
                return self.walk(client, output).await;
            }
            let mut names = client.children(path).await.map_err(failed)?;
            names.sort_unstable();
            let mut lines = Lines::new(output);
            for name in &names {
                lines.result(name, || json!({ "name": name, "path": join(path, name) }))?;
            }
            lines.finish()
        })
        .await
    }

    async fn walk(&self, client: &Client, output: Output) -> Result<(), Failure> {
        let depth = if self.recursive { usize::MAX } else { 1 };
        let mut nodes = Readable::new(Walk::names(client, &self.path).down_to(depth), output);
        let mut lines = Lines::new(output);
        while let Some(node) = nodes.next().await? {
            if node.depth == 0 {
                continue;
            }
            let (name, stat) = (subtree::path::name(&node.path), &node.stat);
            let shown = if self.recursive { &node.path } else { name };
            if !self.long {
                lines.result(shown, || json!({ "name": name, "path": node.path }))?;
                continue;
            }
            let kind = if stat.ephemeral_owner == 0 { '-' } else { 'e' };
            let (children, bytes, time) =
                (stat.num_children, stat.data_length, time_text(stat.mtime_ms));
            let text = format!("{kind} {children:>7} {bytes:>8} {time} {shown}");
            lines.result(
                &text,
                || json!({ "name": name, "path": node.path, "stat": stat_json(stat) }),
            )?;
        }
        lines.finish().and(nodes.finish())
    }
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  oxkeeper stat /app/config
  oxkeeper stat --json /app/config")]
pub struct Stat {
    /// The node
    #[arg(value_parser = lenient_znode_path)]
    path: String,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Stat {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let path = &self.path;
        with_client(&self.target, output, async |client| {
            catch_up(client, path).await?;
            let missing = || explain(client::Error::new(ErrorCode::NoNode), path, "");
            let stat = client.exists(path).await?.ok_or_else(missing)?;
            let text = format!(
                "czxid: {}\nctime: {}\nmzxid: {}\nmtime: {}\npzxid: {}\nversion: {}\ncversion: {}\n\
                 aversion: {}\nephemeralOwner: {:#x}\ndataLength: {}\nnumChildren: {}",
                stat.czxid,
                time_text(stat.ctime_ms),
                stat.mzxid,
                time_text(stat.mtime_ms),
                stat.pzxid,
                stat.version,
                stat.cversion,
                stat.aversion,
                stat.ephemeral_owner,
                stat.data_length,
                stat.num_children
            );
            output.result(text, &json!({ "path": path, "stat": stat_json(&stat) }))
        })
        .await
    }
}
