//! The longest pause of the Java client when the leader is killed.

use std::process::Command;
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result};
use testkit::ensemble::Ensemble;
use testkit::java::{ServerKind, ServerOptions};

use super::program::{self, Program};
use super::{idle_sessions, survivors};
use crate::bench::ensemble::{self, Recovery};

/// How long the client writes before the kill, and at least after it.
const AROUND: Duration = Duration::from_millis(500);
/// Only a hung server takes this long.
const TIMEOUT: Duration = Duration::from_secs(300);

pub fn run(rounds: u16, sessions: usize) -> Result<()> {
    let options = ServerOptions::new()
        .full_speed()
        .config("maxClientCnxns", 0)
        .config("maxSessionTimeout", idle_sessions::SESSION_TIMEOUT_MS);
    let mut rows = Vec::new();
    for (name, kind) in [("Oxkeeper", ServerKind::Ox), ("Java", ServerKind::Java)] {
        let mut ensemble = ensemble::start(kind, &options, 3)?;
        let mut meter = Program::start("the Java client", program::java("PauseMeter")?)?;
        let (mut pauses_ms, mut reconnects) = (Vec::new(), 0);
        for round in 1..=rounds {
            let (pause_ms, lost) = kill_leader(&mut ensemble, &mut meter, sessions)?;
            eprintln!("{name}, round {round}: {pause_ms:.1} ms, {lost} idle sessions reconnected");
            pauses_ms.push(pause_ms);
            reconnects += lost;
        }
        let (median, worst) = Recovery::summary(&pauses_ms);
        rows.push(format!("| {name} | {median:.1} | {worst:.1} | {reconnects} |"));
    }
    println!("| servers | median, ms | worst, ms | reconnects of idle sessions |");
    println!("| --- | ---: | ---: | ---: |\n{}\n", rows.join("\n"));
    println!(
        "The longest time between two acknowledged writes of a Java client of each survivor, in \
         {rounds} kills, with {sessions} idle sessions and {} watches.",
        sessions * idle_sessions::WATCHES
    );
    Ok(())
}

/// The longest pause in ms, and how many idle sessions lost their connection.
fn kill_leader(
    ensemble: &mut Ensemble,
    meter: &mut Program,
    sessions: usize,
) -> Result<(f64, u64)> {
    let leader = ensemble.wait_for_leader()?;
    let servers: Vec<String> =
        survivors(ensemble, leader).into_iter().map(|id| ensemble.addr(id).to_string()).collect();
    let mut holders = hold_idle_sessions(&servers, sessions)?;
    meter.send(&servers.join(","))?;
    meter.expect("opened", TIMEOUT)?;
    thread::sleep(AROUND);
    ensemble.kill(leader);
    thread::sleep(AROUND);
    let pause_us = stop(meter)?;
    let reconnects = holders.iter_mut().map(stop).sum::<Result<u64>>()?;
    ensemble.start(leader)?;
    ensemble.wait_until_all_serve()?;
    Ok((pause_us as f64 / 1000.0, reconnects))
}

/// One process for each server, so that none needs more open files than a server does.
fn hold_idle_sessions(servers: &[String], sessions: usize) -> Result<Vec<Program>> {
    let mut holders = Vec::new();
    for (index, server) in servers.iter().enumerate() {
        let count = (sessions + index) / servers.len();
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["idle-sessions", server, &count.to_string()]);
        holders.push(Program::start("the holder of idle sessions", command)?);
    }
    holders.iter().try_for_each(|holder| holder.expect("opened", TIMEOUT))?;
    Ok(holders)
}

/// Ends a program's measurement and returns its figure.
fn stop(program: &mut Program) -> Result<u64> {
    program.send("stop")?;
    let line = program.receive(TIMEOUT)?;
    line.parse().with_context(|| format!("'{line}' is not a number"))
}
