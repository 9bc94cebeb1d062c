//! `oxkeeper diff`

use std::path::{Path, PathBuf};

use client::{Client, ErrorCode};
use command_line::exports::{self, Records, Side};
use command_line::{
    ClientPort, Failure, Lines, Outcome, Output, TargetArgs, exit_code, lenient_znode_path,
};
use serde_json::json;

use super::file_named;
use crate::nodes::{catch_up, explain};

#[derive(Debug, clap::Args)]
#[command(mut_group("second", |group| group.required(true)), after_help = "\
It prints - for a node that only PATH has, + for one that only the other side has, and ~ for another
value or ACL. The exit code is 1 if they differ.

Examples:
  oxkeeper export /app app.jsonl
  oxkeeper diff /app --file app.jsonl
  oxkeeper cp /app /app-twin
  oxkeeper diff /app /app-twin")]
pub struct Args {
    /// The top of the subtree
    #[arg(value_parser = lenient_znode_path)]
    path: String,
    #[command(flatten)]
    second: Second,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

#[derive(Debug, clap::Args)]
#[group(id = "second")]
struct Second {
    /// The top of the other subtree [default with --to-context: PATH]
    #[arg(value_parser = other_path)]
    other: Option<String>,
    /// The other subtree is in the ensemble of this context
    #[arg(long, value_name = "NAME")]
    to_context: Option<String>,
    /// Compare with this export; - is standard input
    #[arg(long, conflicts_with_all = ["other", "to_context"])]
    file: Option<PathBuf>,
}

fn other_path(text: &str) -> Result<String, String> {
    lenient_znode_path(text).map_err(|why| format!("{why}; to compare with an export, pass --file"))
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let Second { other, to_context, file } = &self.second;
        let other = other.as_ref().unwrap_or(&self.path);
        let elsewhere =
            to_context.as_ref().map(|name| self.target.resolve_other(name)).transpose()?;
        let connection = self.target.resolve()?.open(output).await?;
        let port = &connection.port;
        let work = async |client: &Client| {
            let here = side(client, port, &self.path, "").await?;
            if let Some(file) = file {
                return compare(here, Side::file(records(file)?), output).await;
            }
            let Some(elsewhere) = elsewhere else {
                let advice = "; to compare with an export, pass --file";
                return compare(here, side(client, port, other, advice).await?, output).await;
            };
            let advice = format!(" on {}", elsewhere.name());
            let second = elsewhere.open(output).await?;
            let work = async |client: &Client| {
                compare(here, side(client, &second.port, other, &advice).await?, output).await
            };
            second.run_once(work).await
        };
        connection.run_once(work).await.map(|()| 0)
    }
}

async fn side<'a>(
    client: &'a Client,
    port: &ClientPort,
    path: &'a str,
    advice: &str,
) -> Result<Side<'a>, Failure> {
    catch_up(client, path).await?;
    let missing = || explain(client::Error::new(ErrorCode::NoNode), path, advice);
    client
        .exists(path)
        .await?
        .map(|_| Side::server(client, path, port.own_nodes()))
        .ok_or_else(missing)
}

fn records(file: &Path) -> Result<Records, Failure> {
    let stdin = || Ok(Records::read(std::io::stdin(), "standard input".to_owned()));
    file_named(file).map_or_else(stdin, Records::open)
}

async fn compare(here: Side<'_>, there: Side<'_>, output: Output) -> Result<(), Failure> {
    let mut lines = Lines::new(output);
    exports::diff(here, there, |path, difference| {
        let json = || json!({ "path": path, "difference": difference.name() });
        // A closed pipe must not make different subtrees pass for equal.
        lines
            .result(&difference.line(path), json)
            .map_err(|it| it.with_exit_code(exit_code::FAILURE))
    })
    .await
}
