//! `cargo xtask failover`: what real clients of the surviving servers see when the leader fails.
//! The client programs are in `interop/failover`.

mod benchmark;
mod clients;
pub mod idle_sessions;
mod program;
mod rounds;
mod session;

use std::process::{Command, ExitCode};

use anyhow::{Context, Result};
use testkit::ensemble::{Ensemble, MyId};
use xshell::cmd;

use crate::process::shell;
use crate::test::PEER_MISSING;

/// Options of `cargo xtask failover`.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example: OXKEEPER_BIN=target/release/oxkeeper cargo xtask failover --benchmark"
)]
pub struct Args {
    /// How often the leader fails [default: 200, or 20 with --benchmark]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: Option<u16>,
    /// The servers' oxkeeper.heartbeatTimeoutMs; a busy machine needs more.
    #[arg(long, default_value_t = 1400, conflicts_with = "benchmark")]
    heartbeat_timeout_ms: u32,
    /// Measure the Java client's longest pause after a kill, with Oxkeeper and with Java servers.
    #[arg(long)]
    benchmark: bool,
    /// Spread this many idle sessions, with 10 watches each, over the survivors.
    #[arg(long, default_value_t = 0, requires = "benchmark")]
    sessions: usize,
}

/// Exit code 1 when a client notices a failover, or misses it with `oxkeeper.keepClients=false`.
pub fn run(args: &Args) -> Result<ExitCode> {
    let sh = shell()?;
    let mut setup = Command::from(cmd!(sh, "interop/setup.sh java kazoo failover"));
    if !setup.stdout(std::io::stderr()).status().context("cannot run interop/setup.sh")?.success() {
        return Ok(ExitCode::from(PEER_MISSING));
    }
    if args.benchmark {
        benchmark::run(args.rounds.unwrap_or(20), args.sessions)?
    } else {
        rounds::run(args.rounds.unwrap_or(200), args.heartbeat_timeout_ms)?
    }
    Ok(ExitCode::SUCCESS)
}

fn survivors(ensemble: &Ensemble, leader: MyId) -> Vec<MyId> {
    ensemble.ids().into_iter().filter(|id| *id != leader).collect()
}
