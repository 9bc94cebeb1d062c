//! `oxkeeper server --temp`, which takes a command where any other server takes its configuration.

use std::ffi::OsString;
use std::process::ExitCode;

use clap::Parser;
use command_line::exit_with_usage;
use commands::local_ensemble::{Shape, Temporary};

/// Run a temporary server for tests
#[derive(Debug, Parser)]
#[command(name = "oxkeeper server", no_binary_name = true)]
struct Arguments {
    /// Create certificates, and require TLS on all ports
    #[arg(long)]
    tls: bool,
    /// A property of the server, such as -Djute.maxbuffer=4194304
    #[arg(short = 'D', value_name = "NAME=VALUE")]
    properties: Vec<String>,
    /// The command to run, and its arguments
    #[arg(last = true)]
    command: Vec<OsString>,
    #[command(flatten)]
    temporary: Temporary,
}

/// Runs the server if the arguments of this process ask for one.
pub(crate) fn run_if_requested() -> Option<ExitCode> {
    let args = Vec::from_iter(std::env::args_os().skip(1));
    let (_, args) = args.split_first().filter(|(verb, _)| *verb == "server")?;
    args.iter().take_while(|arg| *arg != "--").find(|arg| *arg == "--temp")?;
    let Arguments { tls, properties, command, temporary } =
        Arguments::try_parse_from(args).unwrap_or_else(|error| exit_with_usage(&error));
    let shape = Shape { voters: 0, observers: 0, tls, properties: &properties, command: &command };
    Some(temporary.run(&shape))
}
