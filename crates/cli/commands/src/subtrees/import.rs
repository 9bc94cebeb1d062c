//! `oxkeeper import`

use std::io::{IsTerminal, stdin};
use std::path::PathBuf;

use command_line::exports::{ImportJob, Server};
use command_line::{Failure, Lines, Outcome, Output, TargetArgs, count, znode_path};
use ops::subtree::{Imported, sequence};
use serde_json::json;

use super::file_named;
use crate::nodes::catch_up;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  oxkeeper export /app app.jsonl
  oxkeeper import /staging/app app.jsonl                        create what is missing
  oxkeeper import --overwrite --prune --dry-run /app app.jsonl  show what differs
  oxkeeper import --overwrite --prune --yes /app app.jsonl      make the subtree equal to the file")]
pub struct Args {
    /// The top of the subtree; missing parents are created
    #[arg(value_parser = znode_path)]
    path: String,
    /// An export; - is standard input
    #[arg(default_value = "-")]
    file: PathBuf,
    /// Replace the values and ACLs that differ
    #[arg(long, short = 'f')]
    overwrite: bool,
    /// Delete the nodes that the file lacks, except ephemerals and their ancestors
    #[arg(long, visible_alias = "delete")]
    prune: bool,
    /// Print what would change, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Advance the sequence counter of a node by at most this [default: 1m]
    #[arg(long, short = 'n', value_name = "COUNT", value_parser = count::<u32>)]
    max_sequence_steps: Option<u32>,
    /// Do not ask before opening or deleting nodes, or importing at /
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let file = file_named(&self.file);
        if file.is_none() && stdin().is_terminal() {
            return Err(Failure::invalid("name a file, or pass an export on standard input"));
        }
        let connection = self.target.resolve()?.open(output).await?;
        let imported = connection.run_once(async |client| {
            catch_up(client, &self.path).await?;
            let job = ImportJob {
                server: Server { client, port: &connection.port, output },
                root: &self.path,
                file,
                overwrites: self.overwrite,
                prunes: self.prune,
                is_agreed: self.yes,
                steps_max: self.max_sequence_steps.unwrap_or(sequence::DEFAULT_LIMIT),
            };
            if self.dry_run {
                Ok((preview(&job, output).await?, Ok(())))
            } else {
                job.run::<Failure>(|plan| output.note(plan)).await
            }
        });
        let (imported, outcome) = imported.await?;
        imported.warnings.iter().for_each(|warning| output.note(warning));
        outcome.and(output.result(imported.summary(self.dry_run), &imported.to_json())).map(|()| 0)
    }
}

async fn preview(job: &ImportJob<'_>, output: Output) -> Result<Imported, Failure> {
    let mut lines = Lines::new(output);
    let mut printed = Ok(());
    let counts = job.dry_run::<Failure>(|path, difference| {
        if printed.is_ok() {
            let json = || json!({ "path": path, "difference": difference.name() });
            printed = lines.result(&difference.line(path), json);
        }
    });
    let counts = counts.await?;
    printed.and(lines.finish()).map(|()| counts)
}
