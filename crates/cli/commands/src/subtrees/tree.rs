//! `oxkeeper tree`

use command_line::{Lines, Outcome, Output, TargetArgs, count, lenient_znode_path};
use ops::subtree::{Drawing, Walk, stat_json};
use serde_json::json;

use super::Readable;
use crate::nodes::{catch_up, with_client};

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  oxkeeper tree /app
  oxkeeper tree --depth 1 /")]
pub struct Args {
    /// The top of the subtree
    #[arg(default_value = "/", value_parser = lenient_znode_path)]
    path: String,
    /// Draw only this many levels below it
    #[arg(long, short = 'L', value_name = "COUNT", value_parser = count::<usize>)]
    depth: Option<usize>,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        with_client(&self.target, output, async |client| {
            catch_up(client, &self.path).await?;
            let walk = Walk::names(client, &self.path).down_to(self.depth.unwrap_or(usize::MAX));
            let mut nodes = Readable::new(walk, output);
            let mut drawing = Drawing::default();
            let mut lines = Lines::new(output);
            while let Some(node) = nodes.next().await? {
                let json = || json!({ "path": node.path, "stat": stat_json(&node.stat) });
                lines.result(&drawing.line(&node), json)?;
            }
            lines.finish().and(nodes.finish())
        })
        .await
    }
}
