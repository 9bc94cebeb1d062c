//! The shell for ZooKeeper-compatible servers: what `zkCli.sh` starts.
//!
//! Its commands, their output and their exit codes are those of the Java shell of release 3.9.6;
//! `interop/zkcli` compares the two. It also prints JSON (`--json`) and has some
//! commands of its own, listed by `help`.
//!
//! [`main`] reads the options, `interpreter` runs lines, `commands` implements them.

mod catalog;
mod commands;
mod connect_notice;
mod console;
mod examples;
mod failure;
mod format;
mod history;
mod input;
mod interpreter;
mod kafka_tls;
mod snapshot_export;
mod startup;
mod tokenize;
mod txn;

use std::process::ExitCode;
use std::time::Duration;

use console::Console;
use interpreter::Shell;
use startup::Startup;
pub use startup::{Invocation, OPTIONS_HELP};
pub use txn::Txn;

/// Runs the shell with its command-line arguments. `version` is the output of the `version`
/// command.
pub fn main(
    invocation: Invocation,
    words: impl IntoIterator<Item = String>,
    version: &str,
) -> ExitCode {
    let startup = Startup::parse(invocation, words)
        .unwrap_or_else(|error| command_line::exit_with_usage(&error));
    let console = Console::new(startup.is_json);
    // At the end, the input thread may still be blocked in a read, so it is not awaited.
    let code = ops::runtime::run(Duration::ZERO, async {
        match Shell::start(startup, version, console).await {
            Ok(shell) => shell.run().await,
            Err(failure) => {
                console.failure(&failure);
                failure.exit_code
            }
        }
    });
    match code {
        Ok(code) => ExitCode::from(code),
        Err(error) => {
            console.stderr(format!("Cannot start the I/O runtime: {error}"));
            ExitCode::FAILURE
        }
    }
}
