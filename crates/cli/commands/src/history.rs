//! `oxkeeper history`

use std::fmt::Write as _;
use std::time::Duration;

use command_line::{Failure, Output, TargetArgs, escape_controls, znode_path};
use serde_json::{Value, json};
use similar::TextDiff;

use crate::changes::feed::{Change, Printer};
use crate::changes::source::{Selection, SourceArgs};

/// After this time a difference is still right, but no longer the shortest.
const DIFF_TIMEOUT: Duration = Duration::from_secs(1);

const EXAMPLES: &str = "\
Examples:
  oxkeeper history /app/config                     each version: when, by whom, and the difference
  oxkeeper history /app/config --json              the same with the whole data of each version
  oxkeeper history /app/secret --servers zk1:2181 --auth digest:user:password";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    /// The node; it may have been deleted
    #[arg(value_parser = znode_path)]
    path: String,
    #[command(flatten)]
    source: SourceArgs,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) fn run(&self, output: Output) -> Result<(), Failure> {
        let path = &self.path;
        let wanted = Selection { path, is_one_node: true, with_data: true, ..Selection::default() };
        let mut versions = Versions { is_json: output.is_json, previous: String::new() };
        match (
            self.source.print(&self.target, &wanted, &mut versions, output)?.count,
            self.source.stored(),
        ) {
            (0, Some(from)) => {
                Err(Failure::new(format!("{from} has no version of {path}. Check the path")))
            }
            (0, None) => Err(Failure::new(format!(
                "the server's history has no version of {path} that you may read. Check the path, or \
                 pass credentials with --auth"
            ))),
            _ => Ok(()),
        }
    }
}

struct Versions {
    is_json: bool,
    /// The text of the last version that was shown.
    previous: String,
}

impl Printer for Versions {
    fn print(&mut self, change: &Change, line: &str, out: &mut String) {
        let text = match &change.data {
            Some(data) => as_text(data),
            None if change.kind == "delete" => String::new(),
            None => self.previous.clone(),
        };
        let diff = diff(&self.previous, &text);
        self.previous = text;
        // Writing to a string cannot fail.
        if self.is_json {
            let mut value: Value = serde_json::from_str(line).unwrap_or_else(|_| json!({}));
            value["diff"] = json!(diff);
            let _ = writeln!(out, "{value}");
            return;
        }
        let Change { zxid, kind, session, .. } = change;
        let time = change.time_text();
        let details = change.details();
        let _ = match kind.as_str() {
            "initial" => writeln!(out, "{zxid} {time} oldest retained{details}"),
            _ => writeln!(out, "{zxid} {time} {kind} session={session}{details}"),
        };
        for line in diff.split_terminator('\n') {
            let columns: Vec<_> = line.split('\t').map(escape_controls).collect();
            let _ = writeln!(out, "  {}", columns.join("\t"));
        }
    }
}

/// Binary data is compared as lines of Base64.
fn as_text(data: &Value) -> String {
    let Some(base64) = data["base64"].as_str() else {
        return data.as_str().unwrap_or_default().to_owned();
    };
    let line = |chunk| format!("base64:{}\n", String::from_utf8_lossy(chunk));
    base64.as_bytes().chunks(64).map(line).collect()
}

fn diff(old: &str, new: &str) -> String {
    let diff = TextDiff::configure().timeout(DIFF_TIMEOUT).diff_lines(old, new);
    diff.unified_diff().missing_newline_hint(false).to_string()
}
