//! `oxkeeper member`: lists and changes the servers of an ensemble through one of them.

mod apply;
mod change;
mod ensemble;
mod instructions;
pub(crate) mod list;
mod maintenance;
mod manual_plan;
mod new_server;
mod progress;
pub(crate) mod recover;

use std::time::Duration;

use clap::Subcommand;
use command_line::{Outcome, Output, TargetArgs, block_on, duration};
use serde_json::json;

use self::apply::Apply;
use self::change::Change;
use self::ensemble::Ensemble;
use self::maintenance::{OkToStop, WaitHealthy};
use self::new_server::NewServer;
use self::recover::{RecoverArgs, RunRecover};

const EXAMPLES: &str = "\
Examples:
  oxkeeper member list
  oxkeeper member transfer-leader 2
  oxkeeper member add 'server.4=zk4:2888:3888;2181' --auth digest:super:secret
  oxkeeper member replace 3 'server.4=zk4:2888:3888;2181' --auth digest:super:secret
  oxkeeper member remove 4 --servers zk1:2181 --auth digest:super:secret
  oxkeeper member apply server.1=zk1 server.2=zk2 server.5=zk5 --auth digest:super:secret

An interrupted command can be run again.";

const MAINTENANCE_EXAMPLES: &str = "\
Examples:
  oxkeeper member ok-to-stop 2 --wait                     before a restart of server 2
  oxkeeper member wait-healthy 2 --for 1m --timeout 5m    after it

A server is healthy if it is ready, and the leader has its recent acknowledgements. Unknown is not
healthy.";

/// The arguments of `oxkeeper member`.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    #[command(subcommand)]
    action: Action,
    /// Give up after this time
    #[arg(long, global = true, default_value = "30m", value_name = "DURATION", value_parser = duration)]
    timeout: Duration,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

#[derive(Debug, Subcommand)]
enum Action {
    #[command(flatten)]
    Online(OnlineAction),
    /// Exit with 0 only if the healthy other voters are a quorum
    #[command(after_help = MAINTENANCE_EXAMPLES)]
    OkToStop(OkToStop),
    /// Wait until a server, or every one, has been healthy for a while
    #[command(after_help = MAINTENANCE_EXAMPLES)]
    WaitHealthy(WaitHealthy),
    /// Continue after most hosts are lost, promote observers, or settle a digest dispute
    ///
    /// The history of the stopped server on this host continues in a new epoch. If the servers that
    /// answer are no quorum, they become the only voters, observers included. Old members that return
    /// are set aside, and writes that only they have are lost. The command refuses while the old quorum
    /// answers and agrees. It needs the data directory; --servers and --admin are not used.
    #[command(after_help = recover::HELP)]
    Recover(RecoverArgs),
}

#[derive(Debug, Subcommand)]
enum OnlineAction {
    /// Show role, zxid, lag and version of each server
    #[command(after_help = EXAMPLES)]
    List,
    /// Add a server: as an observer first, and as a voter when it has caught up
    #[command(after_help = EXAMPLES)]
    Add {
        /// server.ID=HOST:2888:3888;2181, or: ID HOST[:2888:3888[;2181]]
        #[arg(required = true, num_args = 1..=2)]
        server: Vec<String>,
        /// Leave it an observer
        #[arg(long)]
        observer: bool,
    },
    /// Remove a server, unless the others would have no quorum
    #[command(after_help = EXAMPLES)]
    Remove {
        /// Its id
        id: i64,
    },
    /// Add a server, and give it the vote of another, which is removed
    #[command(after_help = EXAMPLES)]
    Replace {
        /// The id of the server that goes
        id: i64,
        /// The new server, as for add
        #[arg(required = true, num_args = 1..=2)]
        server: Vec<String>,
    },
    /// Add and remove servers, one at a time, until the list is this one
    #[command(after_help = EXAMPLES)]
    Apply(Apply),
    /// Make another server the leader, without an election
    #[command(after_help = EXAMPLES)]
    TransferLeader {
        /// The new leader [default: the follower that is furthest ahead]
        id: Option<i64>,
    },
}

impl Args {
    pub(crate) fn run(self, recover: RunRecover, output: Output) -> Outcome {
        match self.action {
            Action::Online(action) => block_on(action.run(&self.target, self.timeout, output)),
            Action::OkToStop(args) => {
                block_on(args.run(&self.target.resolve()?, self.timeout, output))
            }
            Action::WaitHealthy(args) => {
                block_on(args.run(&self.target.resolve()?, self.timeout, output))
            }
            Action::Recover(args) => recover(&args, &self.target, output),
        }
    }
}

impl OnlineAction {
    async fn run(self, target: &TargetArgs, timeout: Duration, output: Output) -> Outcome {
        let mut ensemble = Ensemble::open(&target.resolve()?, timeout, output).await?;
        let change = match self {
            Self::List => return list::print(&ensemble.list().await?, output),
            Self::TransferLeader { id } => {
                let (previous, leader) = ensemble.transfer_leader(id).await?;
                let text = if previous == leader {
                    format!("Server {leader} is the leader already")
                } else {
                    format!("Server {leader} has taken over from server {previous}")
                };
                output.result(text, &json!({ "leader": leader, "previous": previous }))?;
                return Ok(0);
            }
            Self::Apply(apply) => return apply.run(&mut ensemble, output).await,
            Self::Remove { id } => Change { joining: None, leaving: Some(id) },
            Self::Add { server, observer } => {
                let mut new = NewServer::parse(&server, &ensemble.list().await?.members)?;
                new.stays_observer |= observer;
                Change { joining: Some(new), leaving: None }
            }
            Self::Replace { id, server } => {
                let new = NewServer::parse(&server, &ensemble.list().await?.members)?;
                Change { joining: Some(new), leaving: Some(id) }
            }
        };
        change.run(&mut ensemble, output).await
    }
}
