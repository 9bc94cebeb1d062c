//! `oxkeeper get`, `ls` and `stat`

use client::{Client, ErrorCode};
use command_line::{
    Failure, Outcome, Output, TargetArgs, escape_controls, lenient_znode_path, time_text,
};
use ops::subtree::path::join;
use ops::subtree::{self, Walk, data_json, stat_json};
use serde_json::json;

use super::{explain, print_value, with_client};

/// A follower may lag behind a write that another server has just acknowledged.
async fn catch_up(client: &Client, path: &str) -> Result<(), Failure> {
    Ok(client.sync(path).await.map(drop)?)
}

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
  oxkeeper ls -R /app   the paths of all descendants")]
pub struct List {
    /// Print the paths of all descendants
    #[arg(long, short = 'R', short_alias = 'r')]
    recursive: bool,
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
            if self.recursive {
                let mut walk = Walk::names(client, client.reading(), path);
                while let Some(node) = walk.next().await.map_err(failed)? {
                    if node.depth > 0 {
                        let json =
                            json!({ "name": subtree::path::name(&node.path), "path": node.path });
                        output.result(escape_controls(&node.path), &json)?;
                    }
                }
                return Ok(());
            }
            let mut names = client.children(path).await.map_err(failed)?;
            names.sort_unstable();
            names.iter().try_for_each(|name| {
                output.result(
                    escape_controls(name),
                    &json!({ "name": name, "path": join(path, name) }),
                )
            })
        })
        .await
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
