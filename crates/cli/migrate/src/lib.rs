//! `oxkeeper migrate`: replaces the Apache ZooKeeper server of this host, and brings it back.
//!
//! Invariants: the two servers never run at once, and a step that fails ends with the earlier server
//! running again. Each run begins with what it finds, so an interrupted one can be repeated.

mod check;
mod launch;
mod process;
mod quorum;
mod record;
mod site;
mod switch;

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use command_line::{Failure, Outcome, Output, TargetArgs, block_on, exit_code, positive_duration};

use crate::process::Kind;
use crate::record::Commands;
use crate::site::Site;

const SUPERVISOR_OPTIONS: &str = "--stop-java, --start-oxkeeper, --stop-oxkeeper and --start-java";

const EXAMPLES: &str = "\
Examples:
  oxkeeper migrate check              while Java serves: what would stop or change on this host
  oxkeeper migrate swap               replace that one server; Java starts again if a step fails
  oxkeeper migrate rollback           go back to Java

Run it on each host in turn, the leader last, as root or as the server's user. Under systemd or
another supervisor, pass --stop-java, --start-oxkeeper, --stop-oxkeeper and --start-java.
An interrupted command can be run again.";

/// Check this host's Apache ZooKeeper server, replace it, or go back to it
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Command {
    #[command(subcommand)]
    action: Action,
    #[command(flatten)]
    target: TargetArgs,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    /// List what would stop or change, and change nothing. Exits with 0 if the host can be swapped
    #[command(after_help = EXAMPLES)]
    Check(Options),
    /// Stop Java and start Oxkeeper with the same flags, configuration and data
    #[command(after_help = EXAMPLES)]
    Swap(SwitchOptions),
    /// Stop Oxkeeper and start Java as it ran before
    #[command(after_help = EXAMPLES)]
    Rollback(SwitchOptions),
    /// The child that changes its user and becomes a server
    #[command(hide = true)]
    Launch,
}

#[derive(Debug, clap::Args)]
struct Options {
    /// The server's configuration [default: that of the only running server]
    #[arg(value_name = "ZOO_CFG")]
    config: Option<PathBuf>,
    /// How long the data may take to load, and a server to catch up
    #[arg(long, default_value = "5m", value_name = "DURATION", value_parser = positive_duration)]
    timeout: Duration,
    /// Go on although the other servers have no quorum without this one
    #[arg(long)]
    allow_downtime: bool,
}

#[derive(Debug, clap::Args)]
struct SwitchOptions {
    #[command(flatten)]
    options: Options,
    /// Do not ask
    #[arg(long, short)]
    yes: bool,
    /// Show the plan, and change nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    commands: Commands,
}

impl Command {
    /// Runs the command to its end.
    pub fn run(self) -> ExitCode {
        let output = Output { name: "migrate", is_json: self.target.json, is_quiet: false };
        ExitCode::from(self.execute(output).unwrap_or_else(|failure: Failure| {
            output.failure(&failure);
            failure.exit_code.unwrap_or(exit_code::FAILURE)
        }))
    }

    fn execute(&self, output: Output) -> Outcome {
        let (options, switch) = match &self.action {
            Action::Launch => return launch::run_child(),
            Action::Check(options) => (options, None),
            Action::Swap(switch) => (&switch.options, Some((switch, Kind::Oxkeeper))),
            Action::Rollback(switch) => (&switch.options, Some((switch, Kind::Java))),
        };
        let site = Site::find(options.config.as_deref(), &self.target, output)?;
        match switch {
            None => block_on(check::run(&site, options)),
            Some((options, wanted)) => block_on(switch::run(&site, options, wanted)),
        }
    }
}
