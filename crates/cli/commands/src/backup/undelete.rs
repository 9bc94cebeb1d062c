//! `oxkeeper undelete`

use backup::{RemoteUndelete, deletion_id};
use client::Zxid;
use command_line::{Failure, Moment, Output, TargetArgs};

use super::WriteArgs;

const EXAMPLES: &str = "\
Examples:
  export OXKEEPER_AUTH=digest:super:secret
  oxkeeper undelete --admin zk1:8080 /app                show the plan, ask, and bring /app back
  oxkeeper undelete --admin zk1:8080 --yes /app          in a script
  oxkeeper undelete --admin zk1:8080 --list /app         every deletion, to pick one with --deletion
  oxkeeper undelete --admin zk1:8080 --overwrite /app    also reset the nodes that exist again
  oxkeeper undelete --admin zk1:8080 --at 2h /app        as it was two hours ago";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    /// The top of the subtree that was deleted, wholly or in part
    #[arg(value_parser = command_line::znode_path)]
    path: String,
    /// List the deletions at or below the path, and change nothing
    #[arg(long, conflicts_with_all = ["deletion", "at"])]
    list: bool,
    /// Undo this deletion of the list
    #[arg(long, value_name = "ID", value_parser = deletion_id, conflicts_with = "at")]
    deletion: Option<Zxid>,
    /// Restore the subtree as it was at this moment, instead of undoing one deletion
    #[arg(long, value_name = "MOMENT")]
    at: Option<Moment>,
    #[command(flatten)]
    write: WriteArgs,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) fn run(self, output: Output) -> Result<(), Failure> {
        let undelete = RemoteUndelete {
            path: self.path,
            list: self.list,
            deletion: self.deletion,
            at: self.at,
            write: self.write.into(),
            target: self.target,
        };
        Ok(undelete.run(output)?)
    }
}
