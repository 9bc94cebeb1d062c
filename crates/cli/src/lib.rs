//! The shell for ZooKeeper-compatible servers: what `zkCli.sh` starts.
//!
//! Its commands, their output and their exit codes are those of the Java shell of release 3.9.5;
//! `interop/zkcli` holds one against the other. Beyond that it speaks JSON (`--json`) and has some
//! commands of its own, listed by `help`.
//!
//! [`main`] reads the options, `shell` runs lines, `commands` does what they say.

mod backup;
mod catalog;
mod commands;
mod connect_notice;
mod console;
mod examples;
mod failure;
mod lines;
mod progress;
mod record;
mod secure;
mod sequence;
mod shell;
mod startup;
mod text;
mod walk;
mod words;

use std::process::ExitCode;

use console::Console;
pub use secure::tls_for_words;
use shell::Shell;
use startup::Startup;

/// Runs the shell with the words behind the program's name. `version` is what its command of that
/// name says.
pub fn main(words: impl IntoIterator<Item = String>, version: &str) -> ExitCode {
    let startup = Startup::parse(words);
    let console = Console::new(startup.is_json);
    if !startup.is_answer_all() {
        console.line(format!("Connecting to {}", startup.servers));
    }
    let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            console.remark(format!("the system refuses what a network client needs: {error}"));
            return ExitCode::FAILURE;
        }
    };
    let code = runtime.block_on(async {
        match Shell::start(startup, version, console).await {
            Ok(shell) => shell.run().await,
            Err(failure) => {
                console.failure(&failure);
                failure.exit_code
            }
        }
    });
    // A reader of lines may still sit in its thread, and needs not be waited for.
    runtime.shutdown_background();
    ExitCode::from(code)
}
