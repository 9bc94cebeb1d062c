use std::ffi::OsString;
use std::path::Path;

use clap::error::ErrorKind;
use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand};
use command_line::{TargetArgs, closest_name, exit_with_usage};
use commands::local_ensemble::{Ensemble, Temporary};

use crate::accept_loss::AcceptDataLoss;
use crate::completions::Completions;
use crate::examples;
use crate::purge::Purge;
use crate::shell::Shell;
use crate::start_report::AwaitStart;
use crate::system::{self, migrate};
use crate::tool::Tool;
use crate::version::Show;
use crate::{help, word};

/// A ZooKeeper-compatible coordination server and its tools, in one native program.
#[derive(Debug, Parser)]
#[command(
    name = "oxkeeper",
    version = env!("CARGO_PKG_VERSION")
)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run a server
    #[command(after_help = examples::SERVER)]
    Server(Server),
    Ensemble(Ensemble),
    /// Read and write znodes: the shell that zkCli.sh starts
    Cli(Shell),
    Txn(apache_tools::shell::Txn),
    #[command(flatten)]
    Coordination(commands::Command),
    /// Send a four-letter word to a server and print the response
    #[command(name = "4lw", after_help = examples::WORD)]
    Word(word::Command),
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
    /// Count the nodes and bytes below each node of a snapshot
    #[command(after_help = examples::SNAPSHOT_SUMMARY)]
    SnapshotSummary(Tool),
    Doctor(commands::doctor::Args),
    Migrate(migrate::Command),
    AcceptDataLoss(AcceptDataLoss),
    /// Benchmark a server
    #[command(after_help = examples::BENCH)]
    Bench(system::load::Command),
    Completions(Completions),
    #[command(hide = true)]
    AwaitStart(AwaitStart),
    #[command(hide = true)]
    WriteConfig,
    /// Without a subcommand, the arguments are those of `server`
    #[command(external_subcommand)]
    Start(Vec<String>),
}

#[derive(Debug, Args)]
pub(crate) struct Server {
    /// A configuration file, or: port dataDir [tickTime] [maxClientCnxns]
    ///
    /// They may be preceded by -Dname=value properties. JVM flags and --main-class X are
    /// accepted and ignored. Without arguments the server runs on
    /// 127.0.0.1:2181 with its data in ./oxkeeper-data. With --from-env it is configured by the
    /// environment variables of the official, Bitnami's and Confluent's container images.
    #[arg(allow_hyphen_values = true, trailing_var_arg = true, value_name = "WORD")]
    words: Vec<String>,
    /// Without a configuration: the client port on 127.0.0.1 [default: 2181]
    #[arg(long, value_name = "PORT")]
    port: Option<String>,
    /// Without a configuration: where the data is kept [default: ./oxkeeper-data]
    #[arg(long, value_name = "DIR")]
    data_dir: Option<String>,
    /// Without a configuration: the admin port on 127.0.0.1 [default: 8080]
    #[arg(long, value_name = "PORT")]
    admin_port: Option<String>,
    // For the help and the completions. `temporary_server` reads a command line with `--temp`.
    #[command(flatten)]
    _temporary: Temporary,
}

impl Server {
    /// The options may also follow a property, where clap leaves them among the words.
    pub(crate) fn into_args(self) -> Vec<String> {
        let options = [
            ("--port", self.port),
            ("--data-dir", self.data_dir),
            ("--admin-port", self.admin_port),
        ];
        let options =
            options.into_iter().filter_map(|(name, value)| Some(format!("{name}={}", value?)));
        options.chain(self.words).collect()
    }
}

impl Cli {
    /// Parses the arguments of this process, or exits.
    pub(crate) fn read() -> Self {
        let command = help::grouped(help::shortened(Cli::command()));
        let args = with_options_after_verb(&command, std::env::args_os().collect());
        let parsed = command.try_get_matches_from(args).and_then(|it| Cli::from_arg_matches(&it));
        parsed.unwrap_or_else(|error| exit_with_usage(&error))
    }
}

/// The shared options may precede the verb, but clap knows them only behind it.
fn with_options_after_verb(command: &clap::Command, mut args: Vec<OsString>) -> Vec<OsString> {
    let texts: Vec<_> = args.iter().map(|arg| arg.to_string_lossy()).collect();
    let mut verb = 1;
    while let Some(rest @ [first, ..]) = texts.get(verb..) {
        let property_len = first.starts_with("-D").then_some(if first == "-D" { 2 } else { 1 });
        let Some(len) = TargetArgs::option_len(rest).or(property_len) else { break };
        verb += len;
    }
    match texts.get(verb) {
        Some(name) if command.find_subcommand(&**name).is_some() => args[1..=verb].rotate_right(1),
        Some(name) if verb > 1 => exit_if_mistyped(&[name.to_string()]),
        _ => {}
    }
    args
}

/// Exits with a usage error if the first argument is a word, and neither a file nor a port.
pub(crate) fn exit_if_mistyped(words: &[String]) {
    let is_name = |word: &&String| {
        word.starts_with(char::is_alphabetic)
            && !word.contains(['.', '/', '\\'])
            && !Path::new(word).exists()
    };
    let Some(word) = words.first().filter(is_name) else { return };
    let mut command = Cli::command();
    let names = command.get_subcommands().filter(|it| !it.is_hide_set()).map(|it| it.get_name());
    let meant = help::synonym(word).or_else(|| closest_name(word, names).map(str::to_owned));
    let advice =
        meant.map_or("See 'oxkeeper --help'.".to_owned(), |it| format!("Did you mean '{it}'?"));
    let message = format!("'{}' is neither a command nor a file. {advice}", word.escape_debug());
    exit_with_usage(&command.error(ErrorKind::InvalidSubcommand, message));
}
