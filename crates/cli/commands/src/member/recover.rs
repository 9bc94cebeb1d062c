//! The arguments of `oxkeeper member recover`. The program runs it, beside `oxkeeper server`.

use command_line::{Outcome, Output, TargetArgs};

pub(super) const HELP: &str = "\
Steps:
  1. Make sure that the lost servers stay down, and that all survivors run.
  2. Stop the survivor with the newest history, or in a dispute the one with the right tree.
     --dry-run shows the histories, also while it runs.
  3. Run this command on its host, and start it again.
  4. If the command says so, stop each other survivor, run it there too, and start that server.

Examples:
  oxkeeper member recover conf/zoo.cfg --dry-run
  oxkeeper member recover conf/zoo.cfg";

/// Runs `oxkeeper member recover`.
pub type RunRecover = fn(&RecoverArgs, &TargetArgs, Output) -> Outcome;

/// The arguments of `oxkeeper member recover`.
#[derive(Debug, clap::Args)]
pub struct RecoverArgs {
    /// The zoo.cfg of the survivor on this host
    #[arg(value_name = "CONFIG", group = "configuration")]
    pub file: Option<String>,
    /// The same as CONFIG
    #[arg(long, value_name = "FILE", group = "configuration")]
    pub config: Option<String>,
    /// Read the configuration from the environment, as `oxkeeper server --from-env` does
    #[arg(long, group = "configuration")]
    pub from_env: bool,
    /// Continue above this epoch, such as that of an earlier recovery that no survivor knows of
    #[arg(long, value_name = "EPOCH", default_value_t = 0)]
    pub above_epoch: u32,
    /// Show the histories and the plan, and change nothing
    #[arg(long)]
    pub dry_run: bool,
    /// Do not ask
    #[arg(long, short)]
    pub yes: bool,
}
