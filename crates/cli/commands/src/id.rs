//! `oxkeeper id`

use command_line::prompt::confirm;
use command_line::{Connection, Outcome, Output, TargetArgs, znode_path};
use recipes::IdGenerator;
use serde_json::json;

const EXAMPLES: &str = "\
Example:
  oxkeeper id next /ids/build";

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
    /// Print a number that is higher than all earlier ones of this path, starting at 1
    #[command(after_help = EXAMPLES)]
    Next {
        /// The znode of the counter; it is created if it is missing
        #[arg(value_parser = znode_path)]
        path: String,
        /// Do not ask before using / as the counter
        #[arg(long, short)]
        yes: bool,
    },
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let Action::Next { path, yes } = &self.action;
        if path == "/" && !yes {
            confirm("this keeps the counter in the value of / (is a variable empty?)").await?;
        }
        let connection = self.target.resolve()?.open(output).await?;
        let outcome = next(&connection, path, output).await;
        connection.close().await;
        outcome
    }
}

async fn next(connection: &Connection, path: &str, output: Output) -> Outcome {
    let id = IdGenerator::new(&connection.connect().await?, path).next().await?;
    output.result(id, &json!({ "id": id }))?;
    Ok(0)
}
