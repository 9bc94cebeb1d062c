//! Command lines that were written for `java`, so that the `JAVA` of a wrapper can be this program:
//! `oxkeeper -Xmx1G -cp ... org.apache.zookeeper.server.quorum.QuorumPeerMain conf/zoo.cfg`.

mod command_line;
mod digest;

use std::process::ExitCode;

use apache_tools::shell::{self, Invocation};
use apache_tools::toolkit;

use crate::purge::Purge;
use crate::serve;
use crate::tool;
use crate::version::{self, version};
use crate::word::Word;

use command_line::CommandLine;

const PACKAGE: &str = "org.apache.zookeeper.";

/// A Java version that ZooKeeper 3.9 supports, for scripts that choose their flags by it.
const JAVA: &str = "17.0.0";

const SERVER_USAGE: &str =
    "Usage: ZooKeeperServerMain configfile | port datadir [ticktime] [maxcnxns]";
const WORD_USAGE: &str = "Usage: FourLetterWordMain <host> <port> <cmd> <secure(optional)>";

/// Runs the equivalent of the main class; `None` if this is not a `java` command line.
pub(crate) fn run() -> Option<ExitCode> {
    // Arguments that are not UTF-8 are left to the native parser, which reports them.
    let args: Result<Vec<String>, _> =
        std::env::args_os().skip(1).map(|arg| arg.into_string()).collect();
    Some(match CommandLine::parse(args.ok()?)? {
        CommandLine::Version => {
            eprintln!("java version \"{JAVA}\" is what scripts expect; this is oxkeeper");
            eprintln!("ZooKeeper {}", version().full());
            ExitCode::SUCCESS
        }
        CommandLine::Class { flags, class, args } => run_class(flags, &class, args),
    })
}

fn run_class(flags: Vec<String>, class: &str, args: Vec<String>) -> ExitCode {
    match class.strip_prefix(PACKAGE).unwrap_or_default() {
        "server.quorum.QuorumPeerMain" | "server.ZooKeeperServerMain" => serve(flags, args),
        "ZooKeeperMain" => {
            let words = flags.into_iter().chain(args);
            shell::main(Invocation::Apache, words, &version().full())
        }
        "client.FourLetterWordMain" => match Word::from_args(&args) {
            Some(Ok(word)) => word.run(&flags),
            Some(Err(error)) => {
                eprintln!("oxkeeper: {error}");
                ExitCode::FAILURE
            }
            None => {
                println!("{WORD_USAGE}");
                ExitCode::SUCCESS
            }
        },
        "Version" => version::run_java(&args),
        "version.VersionInfoMain" => version::Show::default().run(),
        "server.PurgeTxnLog" => Purge { args }.run(),
        "server.SnapshotFormatter" => tool::run(toolkit::snapshot, &args, &flags),
        "server.SnapshotComparer" => tool::run(toolkit::snapshot_compare, &args, &flags),
        "server.SnapshotRecursiveSummary" => tool::run(toolkit::snapshot_summary, &args, &flags),
        "server.persistence.TxnLogToolkit" => tool::run(toolkit::txnlog, &args, &flags),
        "server.util.LogChopper" => tool::run(toolkit::chop, &args, &flags),
        "server.TraceFormatter" => tool::run(toolkit::trace, &args, &flags),
        "server.controller.ControllerService" => {
            commands::fault_proxy::run(&flags, &args, version())
        }
        "server.auth.DigestAuthenticationProvider" => digest::run(&args, &flags),
        _ => {
            eprintln!(
                "Error: Could not find or load main class {class}: oxkeeper implements only \
                 ZooKeeper's own main classes, such as {PACKAGE}server.quorum.QuorumPeerMain"
            );
            ExitCode::FAILURE
        }
    }
}

/// Unlike `oxkeeper server`, Java's main classes require a configuration.
fn serve(flags: Vec<String>, args: Vec<String>) -> ExitCode {
    if args.is_empty() {
        eprintln!("{SERVER_USAGE}");
        return ExitCode::from(config::ExitCode::InvalidInvocation.code());
    }
    serve::run(&[flags, args].concat())
}
