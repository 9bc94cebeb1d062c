//! `oxkeeper restore`

use std::path::PathBuf;

use backup::Restore;
use clap::ArgGroup;
use command_line::{Failure, Moment, Output, TargetArgs};

use super::WriteArgs;

const EXAMPLES: &str = "\
Examples:
  oxkeeper restore --from /backup/zk --data-dir /var/lib/zookeeper          everything, newest state
  oxkeeper restore --from s3://bucket/zk --at 2026-03-01T14:30:00Z --data-dir /var/lib/zookeeper
  oxkeeper restore --from /backup/zk --at 0x100000a2f --path /app --servers zk1:2181 --dry-run
  oxkeeper restore --from /var/lib/zookeeper --at 10m --path /app --overwrite    as 10 minutes ago";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES, group = ArgGroup::new("target").required(true))]
pub struct Args {
    /// A backup (a directory or s3://BUCKET/PREFIX), or a dataDir of Oxkeeper or Apache ZooKeeper
    #[arg(long, value_name = "SOURCE")]
    from: String,
    /// The dataLogDir that belongs to that dataDir
    #[arg(long, value_name = "DIR")]
    from_log_dir: Option<PathBuf>,
    /// The moment to restore: a zxid, a time, @SECONDS, or an age such as 10m [default: the newest]
    #[arg(long, value_name = "MOMENT")]
    at: Option<Moment>,
    /// Check only the files of the backup that this restore reads
    #[arg(long)]
    needed_files_only: bool,
    /// Go on although the tree does not match its digests, or a log may be missing
    #[arg(long)]
    allow_unverified: bool,
    /// Restore everything into this new or empty dataDir
    #[arg(long, value_name = "DIR", group = "target", conflicts_with_all = ["overwrite", "prune"])]
    #[arg(value_parser = command_line::local_dir())]
    data_dir: Option<PathBuf>,
    /// The dataLogDir of that server, which must be empty too
    #[arg(long, value_name = "DIR", conflicts_with = "path")]
    #[arg(value_parser = command_line::local_dir())]
    data_log_dir: Option<PathBuf>,
    /// Leave out the sessions and their ephemerals, so that every client begins a new session
    #[arg(long, conflicts_with = "path")]
    expire_sessions: bool,
    /// Begin at this epoch, to supersede an earlier restore from the same source
    #[arg(long, conflicts_with = "path")]
    epoch: Option<u32>,
    /// Restore this subtree on the running ensemble of --servers
    #[arg(long, group = "target", value_parser = command_line::znode_path)]
    path: Option<String>,
    #[command(flatten)]
    write: WriteArgs,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) fn run(self, output: Output) -> Result<(), Failure> {
        let restore = Restore {
            from: self.from,
            from_log_dir: self.from_log_dir,
            at: self.at,
            needed_files_only: self.needed_files_only,
            allow_unverified: self.allow_unverified,
            data_dir: self.data_dir,
            data_log_dir: self.data_log_dir,
            expire_sessions: self.expire_sessions,
            epoch: self.epoch,
            path: self.path,
            write: self.write.into(),
            target: self.target,
        };
        Ok(restore.run(output)?)
    }
}
