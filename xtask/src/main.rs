//! What developers run: `cargo xtask <command>`.

mod bench;
mod dist;
mod docs;
mod macos;
mod oracle;
mod proof;
mod sim;
mod test;
mod tidy;
mod trained;

use std::ffi::OsString;
use std::process::ExitCode;

use anyhow::Result;
use clap::{Parser, Subcommand};

/// Development tasks of Oxkeeper.
#[derive(Debug, Parser)]
#[command(name = "cargo xtask")]
struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Measures Oxkeeper and the Java server in turn and writes the numbers down.
    Bench(bench::Args),
    /// Compiles the program for macOS, without running it.
    CheckMacos,
    /// Makes the distribution folder and its archive.
    Dist(dist::Args),
    /// Makes the pages that are made from code.
    Docs(docs::Args),
    /// Has the program in `OXKEEPER_BIN` do what servers do; a step of `dist` and `bench`.
    #[command(hide = true)]
    Lessons,
    /// Compares Oxkeeper's answers with the Java server's on random requests.
    Oracle(oracle::Args),
    /// Kills, pauses, wipes and cuts off servers of ensembles under load, and checks every answer.
    Proof(proof::Args),
    /// Runs the whole server core in simulated worlds full of faults.
    Sim(sim::Args),
    /// Brings the peers and runs every test.
    Test(test::Args),
    /// Checks layering, forbidden words, licences and docs.
    Tidy,
}

fn main() -> Result<ExitCode> {
    match Args::parse().command {
        Command::Bench(args) => bench::run(&args),
        Command::CheckMacos => macos::run(),
        Command::Dist(args) => dist::run(&args),
        Command::Docs(args) => docs::run(&args),
        Command::Lessons => trained::lessons::run(),
        Command::Oracle(args) => oracle::run(&args),
        Command::Proof(args) => proof::run(&args),
        Command::Sim(args) => sim::run(&args),
        Command::Test(args) => test::run(&args),
        Command::Tidy => tidy::run(),
    }
}

/// The cargo that started this program, which may not be the first in the path.
fn cargo_program() -> OsString {
    std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into())
}
