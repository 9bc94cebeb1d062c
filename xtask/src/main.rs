//! What developers run: `cargo xtask <command>`.

mod applications;
mod backup;
mod bench;
mod client_features;
mod commands;
mod differential;
mod dist;
mod docs;
mod failover;
mod faults;
mod install;
mod macos;
mod metadata;
mod open_files;
mod pgo;
mod procedures;
mod process;
mod release;
mod sim;
mod soak;
mod test;
mod tidy;
mod upgrade;

use std::ffi::OsString;
use std::process::ExitCode;

use anyhow::Result;
use clap::{Parser, Subcommand};

use release::Tier;

/// Development tasks of Oxkeeper.
#[derive(Debug, Parser)]
#[command(name = "cargo xtask")]
struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Runs Kafka and HBase on three servers whose leader is killed under load.
    Applications(applications::Args),
    /// Benchmarks Oxkeeper against the Java server or against another Oxkeeper program.
    Bench(bench::Args),
    /// Measures the lag and cost of a backup, and the speed of restore and undelete.
    BenchBackup(backup::BenchArgs),
    /// Measures each command and API route that touches many nodes, beside Java's shell.
    BenchCommands(commands::Args),
    /// Compiles the client library with each feature alone and checks its dependencies.
    CheckClient,
    /// Installs the checkout with `cargo install --git` and uses the result elsewhere.
    CheckInstall,
    /// Compiles the program for macOS, without running it.
    CheckMacos,
    /// Runs the tests and, meanwhile, the script linters and build checks; a missing peer fails.
    Ci(test::CiArgs),
    /// Compares Oxkeeper's replies with the Java server's on random requests.
    Differential(differential::Args),
    /// Makes the distribution folder and its archive.
    Dist(dist::Args),
    /// Writes the generated pages of the documentation.
    Docs(docs::Args),
    /// Checks that Curator, the C client and kazoo do not notice the leader's failure.
    Failover(failover::Args),
    /// Holds idle sessions with watches; a step of `failover --benchmark`.
    #[command(hide = true)]
    IdleSessions(failover::idle_sessions::Args),
    /// Kills, pauses, wipes and partitions ensemble members under load, and checks every reply.
    Faults(faults::Args),
    /// Runs the training workload of profile-guided optimization; a step of `dist` and `bench`.
    #[command(hide = true)]
    PgoWorkload(pgo::workload::Args),
    /// Checks that an operator's random steps end no worse on Oxkeeper than on Java.
    Procedures(procedures::Args),
    /// Restores random points of a history and compares each with a model of the tree.
    RestorePoints(backup::ProofArgs),
    /// Runs backup, restore and undelete under faults, and compares them with a model.
    Recovery(backup::RecoveryArgs),
    /// Runs the fuzzers, the soak test, other settings, cross builds and benchmarks.
    Recurring(release::Args),
    /// Builds the distribution, and runs each correctness suite on it.
    Release(release::Args),
    /// Runs the whole server core in simulated worlds full of faults.
    Sim(sim::Args),
    /// Checks that memory, disk, threads and descriptors stay flat under load and faults.
    Soak(soak::Args),
    /// Runs the Rust tests that need no peer and no root; with --peers, all tests.
    Test(test::Args),
    /// Checks layering, forbidden words and generated docs.
    Tidy,
    /// Upgrades an ensemble from the preceding release and back, and opens the stored data of each one.
    Upgrade,
}

impl Command {
    /// Whether it starts the program under test, and does not build that itself.
    fn needs_program(&self) -> bool {
        matches!(
            self,
            Command::Applications(_)
                | Command::BenchBackup(_)
                | Command::BenchCommands(_)
                | Command::Differential(_)
                | Command::Failover(_)
                | Command::Faults(_)
                | Command::PgoWorkload(_)
                | Command::Procedures(_)
                | Command::Recovery(_)
                | Command::RestorePoints(_)
                | Command::Soak(_)
                | Command::Upgrade
        )
    }
}

fn main() -> Result<ExitCode> {
    let command = Args::parse().command;
    if command.needs_program() {
        process::provide_program()?;
    }
    match command {
        Command::Applications(args) => applications::run(&args),
        Command::Bench(args) => bench::run(&args),
        Command::BenchBackup(args) => backup::bench(&args),
        Command::BenchCommands(args) => commands::bench(&args),
        Command::CheckClient => client_features::run(),
        Command::CheckInstall => install::run(),
        Command::CheckMacos => macos::run(),
        Command::Ci(args) => test::run_ci(&args),
        Command::Differential(args) => differential::run(&args),
        Command::Dist(args) => dist::run(&args),
        Command::Docs(args) => docs::run(&args),
        Command::Failover(args) => failover::run(&args),
        Command::IdleSessions(args) => failover::idle_sessions::run(&args),
        Command::Faults(args) => faults::run(&args),
        Command::PgoWorkload(args) => pgo::workload::run(&args),
        Command::Procedures(args) => procedures::run(&args),
        Command::Recovery(args) => backup::recover(&args),
        Command::RestorePoints(args) => backup::prove(&args),
        Command::Recurring(args) => release::run(&args, Tier::Recurring),
        Command::Release(args) => release::run(&args, Tier::Gate),
        Command::Sim(args) => sim::run(&args),
        Command::Soak(args) => soak::run(&args),
        Command::Test(args) => test::run(&args),
        Command::Tidy => tidy::run(),
        Command::Upgrade => upgrade::run(),
    }
}

/// The cargo that started this program, which may not be the first in the path.
fn cargo_program() -> OsString {
    std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into())
}
