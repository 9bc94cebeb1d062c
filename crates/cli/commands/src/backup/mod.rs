//! `oxkeeper backup`, `restore` and `undelete`: options, questions and output. The crate `backup`
//! does the work.

mod back_up;
mod longest_history;
mod restore;
mod secret;
mod signals;
mod terminal;
mod undelete;
mod write_back;

pub use back_up::Args as BackupArgs;
use backup::WriteOptions;
pub use restore::Args as RestoreArgs;
pub(crate) use terminal::Terminal;
pub use undelete::Args as UndeleteArgs;

#[derive(Debug, clap::Args)]
struct WriteArgs {
    /// Show what would be done, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Do not ask, even if protected nodes are opened, old passwords come back, or the leader checks only versions
    #[arg(long, short)]
    yes: bool,
    /// Also reset the data and ACLs of nodes that exist
    #[arg(long, alias = "force")]
    overwrite: bool,
    /// Also delete the nodes in the subtree that did not exist then, except ephemerals and their ancestors
    #[arg(long)]
    prune: bool,
    /// Leave a sequence counter that would have to advance by more than this [default: refuse above
    /// 10000000]
    #[arg(long, value_name = "COUNT", value_parser = command_line::count::<u32>)]
    max_sequence_steps: Option<u32>,
    /// Restore the rest if some nodes or sequence counters cannot be restored
    #[arg(long)]
    partial: bool,
}

impl WriteArgs {
    fn options(&self) -> Result<WriteOptions, command_line::Failure> {
        let secret = secret::own()?;
        let WriteArgs { dry_run, overwrite, prune, max_sequence_steps, partial, .. } = *self;
        Ok(WriteOptions { dry_run, overwrite, prune, max_sequence_steps, partial, secret })
    }
}
