//! The `oxkeeper` program: a server, and the small tools around it.

mod accept_loss;
mod cli;
#[cfg(test)]
mod command_tree_tests;
mod completions;
mod data_owner;
mod examples;
mod help;
mod java;
mod purge;
mod recover;
mod self_check;
mod serve;
mod server_options;
mod shell;
mod start_report;
mod system;
mod systemd;
mod temporary_server;
mod tool;
mod version;
mod word;

use std::process::ExitCode;

use crate::cli::{Cli, Command};
use apache_tools::toolkit;

/// Half the memory of the system's allocator under many small nodes, and less time.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let special = commands::run_supervisor_if_requested().or_else(java::run);
    if let Some(code) = special.or_else(temporary_server::run_if_requested) {
        return code;
    }
    match Cli::read().command {
        None => serve::run(&[]),
        Some(Command::Server(server)) => serve::run(&server.into_args()),
        Some(Command::Start(words)) => {
            cli::exit_if_mistyped(&words);
            serve::run(&words)
        }
        Some(Command::Coordination(command)) => command.run(recover::run),
        Some(Command::Completions(completions)) => completions.run(),
        Some(Command::Ensemble(ensemble)) => ensemble.run(),
        Some(Command::Cli(shell)) => shell.run(),
        Some(Command::Txn(txn)) => txn.run(),
        Some(Command::Word(word)) => word.run(),
        Some(Command::Version(show)) => show.run(),
        Some(Command::Purge(purge)) => purge.run(),
        Some(Command::Txnlog(tool)) => tool.run(toolkit::txnlog_strict),
        Some(Command::Snapshot(tool)) => tool.run(toolkit::snapshot),
        Some(Command::SnapshotCompare(tool)) => tool.run(toolkit::snapshot_compare),
        Some(Command::SnapshotSummary(tool)) => tool.run(toolkit::snapshot_summary),
        Some(Command::Doctor(args)) => commands::doctor::main(&args).into(),
        Some(Command::Migrate(migrate)) => migrate.run(),
        Some(Command::AcceptDataLoss(accept)) => accept.run(),
        Some(Command::AwaitStart(start)) => start.run(),
        Some(Command::WriteConfig) => serve::write_config(),
        Some(Command::Bench(bench)) => bench.run().into(),
    }
}
