//! `oxkeeper export`

use std::path::PathBuf;

use client::ErrorCode;
use command_line::exports::{ExportWriter, Server};
use command_line::{Failure, Outcome, Output, TargetArgs, lenient_znode_path};
use serde_json::json;

use super::file_named;
use crate::nodes::{catch_up, explain};

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  oxkeeper export /app app.jsonl
  oxkeeper export /app | oxkeeper import /app-copy")]
pub struct Args {
    /// The top of the subtree
    #[arg(value_parser = lenient_znode_path)]
    path: String,
    /// The file; - is standard output
    #[arg(default_value = "-")]
    file: PathBuf,
    /// Do not ask before replacing a file that is no export
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let file = file_named(&self.file);
        let connection = self.target.resolve()?.open(output).await?;
        let exported = connection.run_once(async |client| {
            catch_up(client, &self.path).await?;
            let mut writer = ExportWriter::create(file, self.yes).await?;
            let server = Server { client, port: &connection.port, output };
            let added = writer.add_subtree::<Failure>(server, &self.path).await;
            added.map_err(|failure| match failure.code {
                Some(ErrorCode::NoNode) => {
                    explain(client::Error::new(ErrorCode::NoNode), &self.path, "")
                }
                _ => failure,
            })?;
            writer.finish()
        });
        let count = exported.await?;
        if let Some(file) = file {
            let text = format!("{count} nodes exported to {}", file.display());
            output.result(text, &json!({ "exported": count, "file": file.to_string_lossy() }))?;
        }
        Ok(0)
    }
}
