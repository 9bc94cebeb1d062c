//! `oxkeeper elect`

use std::convert::Infallible;
use std::ffi::OsString;

use clap::builder::NonEmptyStringValueParser;
use command_line::{Connection, Failure, Outcome, Output, TargetArgs, escape_controls, znode_path};
use recipes::Election;
use serde_json::json;

use crate::compat::CompatArg;
use crate::guarded;
use crate::lock::status::contender_json;
use crate::process::{Background, SupervisionArgs, until_terminated};
use crate::retry::Retry;

const EXAMPLES: &str = "\
The command is supervised as by `oxkeeper lock` and gets OXKEEPER_FENCING_TOKEN. When it exits, its
descendants are stopped and the next candidate leads.

Exit code: the command's; 123 if the leadership was lost, 125 on other failures.

Examples:
  oxkeeper elect --id node-1 /scheduler -- ./scheduler
  oxkeeper elect --observe /scheduler";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    /// The name of this candidate, which observers see
    #[arg(long, value_name = "NAME", required_unless_present = "observe")]
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    id: Option<String>,
    /// Print the id of the leader, and of each new one
    #[arg(long, visible_alias = "follow", conflicts_with_all = ["id", "command"])]
    pub(crate) observe: bool,
    /// Whose node names to use
    #[arg(long, value_enum, default_value = "curator")]
    compat: CompatArg,
    /// The znode of the election; missing parents are created
    #[arg(value_parser = znode_path)]
    path: String,
    /// The command and its arguments
    #[arg(last = true, required_unless_present = "observe")]
    command: Vec<OsString>,
    #[command(flatten)]
    supervision: SupervisionArgs,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let connection = self.target.resolve()?.open(output).await?;
        let election = Election::new(&connection.source, &self.path).compat(self.compat.into());
        let Some(id) = &self.id else {
            let observing = observe(&connection, &election, output);
            let observed = until_terminated(connection.while_readable(&self.path, observing)).await;
            connection.close().await;
            return observed;
        };
        let campaign = async {
            connection.connect().await?;
            let mut backoff = Retry::default();
            loop {
                match connection.reporting_outages(election.campaign(id)).await {
                    Ok(guard) => return Ok(guard),
                    Err(error) => backoff.after_refusal(error.into(), output).await?,
                }
            }
        };
        let subject = format!("the leadership of {}", self.path);
        let policy = self.supervision.policy(Background::Terminate);
        guarded::run(&connection, &self.command, policy, &subject, output, campaign).await
    }
}

async fn observe(
    connection: &Connection,
    election: &Election,
    output: Output,
) -> Result<Infallible, Failure> {
    connection.connect().await?;
    let mut leaders = election.observe();
    loop {
        match connection.reporting_outages(leaders.next()).await? {
            Some(leader) => {
                let mut json = contender_json(&leader);
                json["leader"] = json!(leader.identity);
                output.result(escape_controls(&leader.identity), &json)?;
            }
            None if output.is_json => output.result("", &json!({ "leader": null }))?,
            None => output.note("no leader"),
        }
    }
}
