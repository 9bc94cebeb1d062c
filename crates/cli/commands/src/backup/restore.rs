//! `oxkeeper restore`: its options. `write_back.rs` shows the plan for a subtree, and asks.

use std::path::{Path, PathBuf};

use backup::{DataDirOptions, DataDirPlan, Restore, RestoreOptions};
use clap::ArgGroup;
use command_line::prompt::confirm;
use command_line::{Failure, Moment, Output, TargetArgs, time_text};
use ops::counted;
use ops::runtime::wait_for;
use serde_json::json;

use super::write_back::{self, NeedsYes, full_path, with_session};
use super::{Terminal, WriteArgs};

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
    #[arg(long, value_name = "SOURCE", value_parser = clap::builder::NonEmptyStringValueParser::new())]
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
    /// Restore everything into this dataDir, which must hold no data
    #[arg(long, value_name = "DIR", group = "target", conflicts_with_all = ["overwrite", "prune"])]
    #[arg(value_parser = command_line::local_dir())]
    data_dir: Option<PathBuf>,
    /// The dataLogDir of that server, which must hold none either
    #[arg(long, value_name = "DIR", conflicts_with = "path")]
    #[arg(value_parser = command_line::local_dir())]
    data_log_dir: Option<PathBuf>,
    /// Leave out the sessions and their ephemerals, so that every client begins a new session (the default)
    #[arg(long, conflicts_with = "path")]
    expire_sessions: bool,
    /// Keep the sessions of that moment; their clients are not told that the data went back
    #[arg(long, conflicts_with_all = ["path", "expire_sessions"])]
    keep_sessions: bool,
    /// Begin above this epoch, which the old ensemble has not reached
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
        let from = RestoreOptions {
            from: self.from.clone(),
            from_log_dir: self.from_log_dir.clone(),
            at: self.at,
            needed_files_only: self.needed_files_only,
            allow_unverified: self.allow_unverified,
        };
        match &self.data_dir {
            Some(data_dir) => self.restore_data_dir(&from, data_dir, output),
            None => self.restore_subtree(&from, output),
        }
    }

    fn restore_subtree(&self, from: &RestoreOptions, output: Output) -> Result<(), Failure> {
        let target = self.target.resolve()?;
        let path = full_path(&target, self.path.as_deref().unwrap_or_default())?;
        // The root is what `/$NAME` becomes with an empty variable.
        let is_root = self.path.as_deref() == Some("/");
        let needs_yes = if is_root { NeedsYes::Always } else { NeedsYes::IfDrastic };
        let terminal = Terminal(output);
        let restore = Restore::open(from, &terminal)?;
        let port = wait_for(target.client_port(output))?;
        with_session(&port, output, |connection| {
            // A wrong address should show before the long replay.
            wait_for(connection.connect())?;
            let recovered = restore.subtree(&path)?;
            write_back::run(recovered, connection, &self.write, needs_yes, output)?;
            Ok(())
        })?;
        Ok(())
    }

    fn restore_data_dir(
        &self,
        from: &RestoreOptions,
        data_dir: &Path,
        output: Output,
    ) -> Result<(), Failure> {
        let to = DataDirOptions {
            data_dir: data_dir.to_owned(),
            data_log_dir: self.data_log_dir.clone(),
            keep_sessions: self.keep_sessions,
            epoch: self.epoch,
            dry_run: self.write.dry_run,
        };
        let plan = DataDirPlan::new(from, to, &Terminal(output))?;
        match plan.access_change() {
            Some(change) if self.write.dry_run || self.write.yes => output.note(&change),
            Some(change) => wait_for(confirm(&change))?,
            None => {}
        }
        if !self.write.dry_run {
            plan.apply(&Terminal(output))?;
        }
        self.print_data_dir(&plan, data_dir, output)
    }

    fn print_data_dir(
        &self,
        plan: &DataDirPlan,
        data_dir: &Path,
        output: Output,
    ) -> Result<(), Failure> {
        let DataDirPlan { requested, start, .. } = plan;
        if plan.is_of_ensemble && matches!(self.at, Some(Moment::Age(_))) {
            output.note(&format!("warning: other members need the same moment: --at {requested}"));
        }
        let point = plan.point();
        let nodes = plan.nodes();
        let epoch = start.epoch();
        let text = format!(
            "{} {} and {} as of {point} to {}.\nServers start at {start} (epoch {epoch}).",
            if self.write.dry_run { "Would restore" } else { "Restored" },
            counted(nodes, "node"),
            counted(plan.sessions(), "session"),
            data_dir.display()
        );
        let json = json!({
            "data_dir": data_dir.to_string_lossy(),
            "dry_run": self.write.dry_run,
            "zxid": point.zxid.to_string(),
            "time": point.time_ms.map(time_text),
            "nodes": nodes,
            "sessions": plan.sessions(),
            "start_zxid": start.to_string(),
            "epoch": epoch,
        });
        output.result(text, &json)
    }
}
