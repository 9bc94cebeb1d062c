//! `oxkeeper accept-data-loss`: shows what would be lost, asks, and cuts the history.

use std::process::ExitCode;

use clap::Args;
use command_line::{Failure, block_on, prompt, write_stdout};
use config::Config;
use server::recover::DataLoss;
use server::{Accepted, StartError};

use crate::data_owner::run_as_owner;
use crate::{serve, server_options};

const INTACT: &str = "This server's data is intact. Nothing was changed.\n";

/// Recover a stopped server from damaged or lost data, accepting the loss
///
/// A server whose history is damaged, incomplete or empty does not vote, and a standalone server
/// does not start. An ensemble repairs such a server automatically while a quorum is intact. Use this
/// command only when that data is gone for good: it truncates the history at the first damage, keeps the
/// files that it changes in version-2/set-aside, and lets the server start and vote with the rest.
/// Acknowledged writes may be lost. If most hosts are lost, use `oxkeeper member recover`.
#[derive(Debug, Args)]
#[command(after_help = "Examples:
  oxkeeper accept-data-loss conf/zoo.cfg --dry-run   shows what would be lost
  oxkeeper accept-data-loss conf/zoo.cfg             shows it, and asks")]
pub(crate) struct AcceptDataLoss {
    /// The server's configuration file, or: port dataDir
    #[arg(required = true, value_name = "CONFIG")]
    config: Vec<String>,
    /// A property of the server
    #[arg(short = 'D', value_name = "NAME=VALUE")]
    properties: Vec<String>,
    /// Show the plan, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Do not ask
    #[arg(long, short)]
    yes: bool,
}

impl AcceptDataLoss {
    pub(crate) fn run(&self) -> ExitCode {
        let Err(failure) = self.plan_and_accept() else { return ExitCode::SUCCESS };
        eprintln!("oxkeeper accept-data-loss: {}", failure.message);
        ExitCode::from(failure.exit_code.unwrap_or(1))
    }

    fn plan_and_accept(&self) -> Result<(), Failure> {
        let config = self.configure()?;
        run_as_owner(&config)?;
        let Some(loss) = DataLoss::plan(&config).map_err(failure)? else {
            return write_stdout(INTACT);
        };
        write_stdout(plan_text(&loss.plan))?;
        if self.dry_run {
            return write_stdout("Nothing was changed (--dry-run).\n");
        }
        if !self.yes {
            let question = format!("Give up every write after {}", loss.plan.last);
            block_on(prompt::confirm(&question))?;
        }
        match loss.accept().map_err(failure)? {
            Some(Accepted { last, .. }) => write_stdout(format!(
                "The history ends at {last}. Start the server to continue from this history.\n"
            )),
            None => write_stdout(INTACT),
        }
    }

    fn configure(&self) -> Result<Config, Failure> {
        let flags: Vec<_> = self.properties.iter().map(|it| format!("-D{it}")).collect();
        let (properties, _) = serve::split_args(&flags);
        let args: Vec<_> = self.config.iter().map(String::as_str).collect();
        serve::configure(&args, &properties, server_options::port_and_data_dir(&[])).map_err(
            |error| Failure::new(error.to_string()).with_exit_code(error.exit_code().code()),
        )
    }
}

fn plan_text(Accepted { cause, last, recorded, kept }: &Accepted) -> String {
    let mut text = format!("Cause: {cause}.\nThe history will end at {last}.");
    if recorded > last {
        text += &format!(" It had reached at least {recorded}.");
    }
    for path in kept {
        let folder = path.with_file_name(storage::SET_ASIDE_FOLDERS[0]);
        text += &format!("\n{} will be kept in {}", path.display(), folder.display());
    }
    text + "\n"
}

fn failure(error: StartError) -> Failure {
    Failure::new(error.to_string()).with_exit_code(error.exit_code().code())
}
