//! `oxkeeper changes`

pub(crate) mod feed;
mod longest_history;
mod since;
pub(crate) mod source;

use std::fmt::Write as _;

use command_line::{Failure, Output, TargetArgs, escape_controls, znode_path};

use self::feed::{Change, Printer};
use self::source::{Selection, SourceArgs};

const EXAMPLES: &str = "\
Examples:
  oxkeeper changes /app                            all changes that the server still has
  oxkeeper changes /app --since 10m --data         those of the last ten minutes, with the data
  oxkeeper changes /app --follow                   changes as they happen
  oxkeeper changes /app --follow --json --since 0x1a:2@1772357467455
                                                   resume after the position of the last line";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    /// The root of the subtree
    #[arg(value_parser = znode_path)]
    path: String,
    /// The position of a JSON line, a zxid, a time such as 2026-03-01T09:30:00Z, an age such as 10m,
    /// oldest or now. A position is refused if the history was replaced
    /// [default: oldest, or now with --follow]
    #[arg(long, value_name = "MOMENT", value_parser = since::parse)]
    since: Option<String>,
    /// Keep running and print new changes; reconnect when a server fails
    #[arg(long, short, conflicts_with = "from")]
    follow: bool,
    /// Include the data that was written
    #[arg(long)]
    data: bool,
    /// Only the changes by this user, identity or address; for administrators
    #[arg(long, value_name = "WRITER")]
    by: Option<String>,
    #[command(flatten)]
    source: SourceArgs,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) fn run(&self, output: Output) -> Result<(), Failure> {
        let wanted = Selection {
            path: &self.path,
            is_one_node: false,
            since: self.since.as_deref(),
            user: self.by.as_deref(),
            follows: self.follow,
            with_data: self.data,
        };
        let printed = self.source.print(
            &self.target,
            &wanted,
            &mut Lines { is_json: output.is_json },
            output,
        )?;
        if let Some(by) = self.by.as_ref().filter(|_| printed.count == 0 && !printed.has_hidden) {
            output.note(&format!(
                "no change by {by:?} in the history that you may read. A name or address must \
                 match exactly, and none is recorded while a Java server or an earlier release leads"
            ));
        }
        Ok(())
    }
}

struct Lines {
    is_json: bool,
}

impl Printer for Lines {
    fn print(&mut self, change: &Change, json: &str, out: &mut String) {
        if self.is_json {
            out.push_str(json);
        } else {
            let Change { kind, session, .. } = change;
            let (position, time) = (change.short_position(), change.time_text());
            let path = escape_controls(&change.path);
            // Writing to a string cannot fail.
            let _ = write!(out, "{position} {time} {kind} {path} session={session}");
            out.push_str(&change.details());
            if let Some(data) = &change.data {
                let _ = write!(out, " data={}", escape_controls(&data.to_string()));
            }
        }
        out.push('\n');
    }
}
