use clap::{Args, Parser, Subcommand};

use crate::accept_loss::AcceptDataLoss;
use crate::ensemble::Ensemble;
use crate::examples;
use crate::purge::Purge;
use crate::shell::Shell;
use crate::start_report::AwaitStart;
use crate::system;
use crate::tool::Tool;
use crate::version::Show;
use crate::word::Word;

/// Apache ZooKeeper's job, done by one small native program.
#[derive(Debug, Parser)]
#[command(
    name = "oxkeeper",
    version = env!("CARGO_PKG_VERSION"),
    after_help = EXAMPLES
)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
}

const EXAMPLES: &str = "\
Examples:
  oxkeeper                             a server on 127.0.0.1:2181 with its data in ./oxkeeper-data
  oxkeeper server conf/zoo.cfg         a server with an existing ZooKeeper configuration
  oxkeeper conf/zoo.cfg                the same
  oxkeeper server 2181 /var/lib/zk     a server with this port and data directory
  oxkeeper ensemble                    three servers on this machine, to look at
  oxkeeper cli get /a                  ask localhost:2181 for a node; without a command, a shell
  oxkeeper 4lw localhost 2181 srvr     ask a server how it is
  oxkeeper doctor conf/zoo.cfg         find out what is wrong, and what to do next
  oxkeeper txnlog version-2/log.1      print a transaction log
  oxkeeper snapshot -d snapshot.1f     print a snapshot with its data
  oxkeeper bench --workload set        measure any ZooKeeper-compatible server

Properties are given as to Java: oxkeeper server -Dzookeeper.snapCount=1000 conf/zoo.cfg,
or in the environment variables SERVER_JVMFLAGS and JVMFLAGS.";

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run a server
    #[command(after_help = examples::SERVER)]
    Server(Server),
    Ensemble(Ensemble),
    /// Look into a server and change what it keeps: the shell that zkCli.sh starts
    Cli(Shell),
    /// Ask a server with a four-letter word and print its answer
    #[command(name = "4lw", after_help = examples::WORD)]
    Word(Word),
    /// Print the version
    #[command(after_help = examples::VERSION)]
    Version(Show),
    /// Remove old snapshots and transaction logs
    #[command(after_help = examples::PURGE)]
    Purge(Purge),
    /// Print, repair or cut a transaction log
    #[command(after_help = examples::TXNLOG)]
    Txnlog(Tool),
    /// Print the nodes and sessions of a snapshot
    #[command(after_help = examples::SNAPSHOT)]
    Snapshot(Tool),
    /// Show how two snapshots differ
    #[command(after_help = examples::SNAPSHOT_COMPARE)]
    SnapshotCompare(Tool),
    /// Sum up nodes and bytes below each node of a snapshot
    #[command(after_help = examples::SNAPSHOT_SUMMARY)]
    SnapshotSummary(Tool),
    Doctor(doctor::Args),
    AcceptDataLoss(AcceptDataLoss),
    /// Put load on a server and measure it
    #[command(after_help = examples::BENCH)]
    Bench(system::load::Args),
    #[command(hide = true)]
    AwaitStart(AwaitStart),
    /// Words that are no subcommand are those of `server`
    #[command(external_subcommand)]
    Start(Vec<String>),
}

#[derive(Debug, Args)]
pub(crate) struct Server {
    /// A configuration file, or: port dataDir [tickTime] [maxClientCnxns]
    ///
    /// Before them may stand -Dname=value properties; flags that only a JVM understands, and
    /// --main-class X, are taken and ignored. Without any word the server runs on
    /// 127.0.0.1:2181 with its data in ./oxkeeper-data.
    #[arg(allow_hyphen_values = true, trailing_var_arg = true, value_name = "WORD")]
    pub(crate) words: Vec<String>,
}
