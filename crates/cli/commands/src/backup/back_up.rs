//! `oxkeeper backup`, `backup list` and `backup verify`.

use std::sync::Arc;
use std::time::Duration;

use backup::{Backup, BackupOptions, Consent, Contents, RestorableRange, Verified};
use command_line::{Failure, Output, TargetArgs, prompt, time_text};
use ops::counted;
use ops::runtime::wait_for;
use serde_json::{Value, json};

use super::Terminal;
use super::signals::catch_signals;

/// A smaller number without a unit was hardly meant as seconds.
const BARE_KEEP_MIN: Duration = Duration::from_secs(3600);

const EXAMPLES: &str = "\
Examples:
  export OXKEEPER_AUTH=digest:super:secret
  oxkeeper backup --servers zk1:2181 --to /backup/zk          once; again, it adds what is new
  oxkeeper backup --servers zk1,zk2,zk3 --to s3://bucket/zk --follow --keep 7d
  oxkeeper backup list /backup/zk                             what can be restored
  oxkeeper backup verify s3://bucket/zk                       prove it

S3 is configured by AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION, AWS_ENDPOINT_URL and
AWS_CA_BUNDLE.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES, subcommand_negates_reqs = true)]
pub struct Args {
    #[command(subcommand)]
    inspection: Option<Inspection>,
    /// A directory, or s3://BUCKET/PREFIX
    #[arg(long, value_name = "DEST", required = true)]
    to: Option<String>,
    /// Keep shipping the log until SIGINT or SIGTERM
    #[arg(long)]
    follow: bool,
    /// Remove what no restore within this period needs, such as 7d [default: keep everything]
    #[arg(long, value_name = "DURATION", value_parser = Keep::parse)]
    keep: Option<Keep>,
    /// Do not ask before a shorter --keep removes most of the backup
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

#[derive(Debug, Clone, Copy)]
struct Keep {
    period: Duration,
    has_unit: bool,
}

impl Keep {
    fn parse(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let period = command_line::positive_duration(text);
        let has_unit = text.parse::<f64>().is_err();
        match period {
            Ok(period) if has_unit || period >= BARE_KEEP_MIN => Ok(Keep { period, has_unit }),
            Ok(_) => Err(format!(
                "it needs a unit, as in {text}d (days), {text}h (hours), {text}m (minutes) or \
                 {text}s (seconds); it is a period, not a number of backups"
            )),
            Err(_) => Err("expected a period above zero, such as 7d, 12h or 30m".to_owned()),
        }
    }
}

#[derive(Debug, clap::Subcommand)]
enum Inspection {
    /// Show the zxids and times that a backup can restore
    #[command(after_help = "Examples:\n  oxkeeper backup list /backup/zk")]
    List(Location),
    /// Check every file and replay the whole backup in memory
    #[command(after_help = "Examples:\n  oxkeeper backup verify s3://bucket/zk")]
    Verify {
        #[command(flatten)]
        location: Location,
        /// Succeed although there are points between two ranges that cannot be restored
        #[arg(long)]
        allow_gaps: bool,
    },
}

#[derive(Debug, clap::Args)]
#[group(multiple = false)]
struct Location {
    /// A directory, or s3://BUCKET/PREFIX
    #[arg(value_name = "DEST")]
    dest: Option<String>,
    /// The same as DEST
    #[arg(long, visible_alias = "to", value_name = "DEST")]
    from: Option<String>,
}

impl Args {
    pub(crate) fn run(self, output: Output) -> Result<(), Failure> {
        let named = self.inspection.as_ref().and_then(|inspection| {
            let (Inspection::List(location) | Inspection::Verify { location, .. }) = inspection;
            location.dest.as_ref().or(location.from.as_ref())
        });
        let Some(location) = named.or(self.to.as_ref()) else {
            return Err(Failure::new("name the backup: a directory, or s3://BUCKET/PREFIX"));
        };
        if let Some(other) = self.to.as_ref().filter(|to| *to != location) {
            return Err(Failure::new(format!(
                "both {other} and {location} are named; name one backup"
            )));
        }
        if self.inspection.is_some() && (self.follow || self.keep.is_some()) {
            return Err(Failure::new(
                "list and verify change nothing; leave out --follow and --keep, or the subcommand",
            ));
        }
        match self.inspection {
            None => self.back_up(location, output),
            Some(Inspection::List(_)) => list(location, output),
            Some(Inspection::Verify { allow_gaps, .. }) => verify(location, allow_gaps, output),
        }
    }

    fn back_up(&self, location: &str, output: Output) -> Result<(), Failure> {
        if let Some(Keep { period, has_unit: false }) = self.keep {
            let seconds = period.as_secs();
            let hours = period.as_secs_f64() / 3600.0;
            output.note(&format!(
                "warning: --keep has no unit and is taken as seconds ({hours:.1} hours); write \
                 {seconds}s"
            ));
        }
        let keep = self.keep.map(|keep| keep.period);
        let options = BackupOptions { follows: self.follow, keep };
        let target = self.target.resolve()?;
        let place = backup::Location::new(location)?;
        let servers = wait_for(target.admin_with_spares())?;
        let backup = Backup::open(place, Arc::new(Terminal(output)))?;
        if self.follow {
            catch_signals();
        }
        let result = backup.run(&servers, options, &|plan| self.ask(plan))?;
        if let Some(dir) = &result.new_dir {
            output.note(&format!("the backup is in the new directory {}", dir.display()));
        }
        let mut json = contents_json(location, &result.contents);
        json["removed"] = json!(result.removed);
        output.result(contents_text(&result.contents), &json)
    }

    fn ask(&self, plan: &str) -> Consent {
        if self.yes {
            return Consent::Given;
        }
        match prompt::agrees(&format!("{plan}. Proceed? [y/N]")) {
            Some(true) => Consent::Given,
            Some(false) => Consent::Refused,
            None => Consent::NobodyToAsk,
        }
    }
}

fn list(location: &str, output: Output) -> Result<(), Failure> {
    let contents = backup::list(location)?;
    output.result(contents_text(&contents), &contents_json(location, &contents))
}

fn verify(location: &str, allows_gaps: bool, output: Output) -> Result<(), Failure> {
    let Verified { contents, txns, nodes } =
        backup::verify(location, allows_gaps, &Terminal(output))?;
    let mut json = contents_json(location, &contents);
    json["verified"] = true.into();
    json["transactions"] = txns.into();
    json["nodes"] = nodes.into();
    json["digest_mismatches"] = 0.into();
    let text = format!(
        "{}\nVerified: {} replayed, {} at the end.",
        contents_text(&contents),
        counted(txns as usize, "transaction"),
        counted(nodes, "node")
    );
    output.result(text, &json)
}

fn contents_text(contents: &Contents) -> String {
    if contents.ranges.is_empty() {
        return "Nothing can be restored yet.".to_owned();
    }
    let lines: Vec<_> = contents.ranges.iter().map(range_text).collect();
    lines.join("\nGap: nothing in between can be restored\n")
}

fn range_text(range: &RestorableRange) -> String {
    let RestorableRange { first, last, bytes, .. } = range;
    format!(
        "Restorable: {first} to {last} ({} to {}); {}, {}, {bytes} bytes",
        time_text(range.from_ms),
        time_text(range.until_ms),
        counted(range.snapshots.len(), "snapshot"),
        counted(range.files, "file")
    )
}

fn contents_json(location: &str, contents: &Contents) -> Value {
    let ranges: Value = contents.ranges.iter().map(range_json).collect();
    json!({ "backup": location, "ensemble": contents.ensemble, "ranges": ranges })
}

fn range_json(range: &RestorableRange) -> Value {
    let snapshots: Vec<_> = range.snapshots.iter().map(ToString::to_string).collect();
    json!({
        "first_zxid": range.first.to_string(),
        "last_zxid": range.last.to_string(),
        "first_time": time_text(range.from_ms),
        "last_time": time_text(range.until_ms),
        "snapshots": snapshots,
        "files": range.files,
        "bytes": range.bytes,
    })
}
