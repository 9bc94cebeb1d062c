//! `oxkeeper du`

use std::cmp::Reverse;

use command_line::{
    Failure, Lines, Outcome, Output, TargetArgs, lenient_znode_path, positive_count,
};
use ops::subtree::{Usage, Walk};
use serde_json::json;

use super::Readable;
use crate::nodes::{catch_up, with_client};

#[derive(Debug, clap::Args)]
#[command(after_help = "\
The bytes are those of the values. The last line of the table is the whole subtree.

Examples:
  oxkeeper du /                          each child, the most bytes first
  oxkeeper du --by nodes --top 10 /app   the ten children with the most nodes
  oxkeeper du --widest 5 --largest 5 /   also the widest parents and the largest values")]
pub struct Args {
    /// The top of the subtree
    #[arg(default_value = "/", value_parser = lenient_znode_path)]
    path: String,
    /// What the children are sorted by
    #[arg(long, value_enum, default_value = "bytes")]
    by: Order,
    /// Show only this many children
    #[arg(long, value_name = "COUNT", value_parser = positive_count::<usize>)]
    top: Option<usize>,
    /// Also show this many of the nodes with the most children, at any depth
    #[arg(long, value_name = "COUNT", value_parser = positive_count::<usize>)]
    widest: Option<usize>,
    /// Also show this many of the largest values, at any depth
    #[arg(long, value_name = "COUNT", value_parser = positive_count::<usize>)]
    largest: Option<usize>,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum Order {
    Bytes,
    Nodes,
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        with_client(&self.target, output, async |client| {
            catch_up(client, &self.path).await?;
            let mut nodes = Readable::new(Walk::names(client, &self.path), output).with_progress();
            let mut usage =
                Usage::new(&self.path, self.widest.unwrap_or(0), self.largest.unwrap_or(0));
            while let Some(node) = nodes.next().await? {
                usage.add(&node);
            }
            let outcome = nodes.finish();
            self.print(usage, output).and(outcome)
        })
        .await
    }

    fn print(&self, mut usage: Usage, output: Output) -> Result<(), Failure> {
        usage.children.sort_by_key(|share| match self.by {
            Order::Bytes => Reverse((share.bytes, share.nodes)),
            Order::Nodes => Reverse((share.nodes, share.bytes)),
        });
        usage.children.truncate(self.top.unwrap_or(usize::MAX));
        let mut lines = Lines::new(output);
        let heading = |lines: &mut Lines, text: &str| {
            if output.is_json { Ok(()) } else { lines.result(text, || json!(null)) }
        };
        heading(&mut lines, &format!("{:>10} {:>13}  PATH", "NODES", "BYTES"))?;
        let children = usage.children.iter().map(|share| ("child", share));
        for (kind, share) in children.chain([("total", &usage.total)]) {
            let (path, nodes, bytes) = (&share.path, share.nodes, share.bytes);
            let json = || json!({ "kind": kind, "path": path, "nodes": nodes, "bytes": bytes });
            lines.result(&format!("{nodes:>10} {bytes:>13}  {path}"), json)?;
        }
        for (is_wanted, kind, unit, title, ranking) in [
            (
                self.widest.is_some(),
                "widest",
                "children",
                "WIDEST PARENTS",
                Vec::from_iter(usage.widest()),
            ),
            (
                self.largest.is_some(),
                "largest",
                "bytes",
                "LARGEST VALUES",
                Vec::from_iter(usage.largest()),
            ),
        ] {
            if is_wanted {
                heading(&mut lines, "")?;
                heading(&mut lines, &format!("{:>10}  {title}", unit.to_uppercase()))?;
            }
            for (path, number) in ranking {
                let json = || json!({ "kind": kind, "path": path, unit: number });
                lines.result(&format!("{number:>10}  {path}"), json)?;
            }
        }
        lines.finish()
    }
}
