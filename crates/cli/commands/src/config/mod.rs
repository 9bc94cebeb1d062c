//! `oxkeeper config`: a subtree as files.
//!
//! A file is a znode without children. A directory is a znode with children, or with null data.

mod directory;
mod exclude;
mod manifest;
mod mirror;
mod pull;
mod push;
mod source;
mod staging;

use command_line::{Outcome, Output, TargetArgs};
use ops::subtree::path::child_prefix;

const EXAMPLES: &str = "\
Examples:
  oxkeeper config push ./nginx /config/nginx
  oxkeeper config pull /config/nginx /etc/nginx/conf.d --watch --exec 'nginx -s reload'";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    #[command(subcommand)]
    action: Action,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    /// Make a subtree equal to a directory, in one transaction if it fits
    #[command(after_help = EXAMPLES)]
    Push(push::Args),
    /// Write a subtree to a directory, replacing each file atomically
    #[command(after_help = EXAMPLES)]
    Pull(pull::Args),
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let connection = self.target.resolve()?.open(output).await?;
        let outcome = match &self.action {
            Action::Push(push) => push.run(&connection, output).await,
            Action::Pull(pull) => pull.run(&connection, output).await,
        };
        connection.close().await;
        outcome
    }
}

fn descendants<'a>(
    tree: &'a recipes::Tree,
    path: &str,
) -> impl Iterator<Item = (&'a String, &'a recipes::CachedNode)> + use<'a> {
    let prefix = child_prefix(path);
    let below = tree.range(prefix.clone()..).filter(|(path, _)| *path != "/");
    below.take_while(move |(path, _)| path.starts_with(&prefix))
}
