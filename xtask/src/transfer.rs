//! `cargo xtask transfer`: the time without writes when the leader changes on purpose.

use std::net::SocketAddr;
use std::process::{Command, ExitCode};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use testkit::client::{Client, Hello};
use testkit::ensemble::{Ensemble, EnsembleOptions};
use testkit::java::{ServerKind, ServerOptions, ox_binary};
use testkit::process::free_port;

/// How long the clients write before and after the change.
const AROUND: Duration = Duration::from_millis(300);

/// Options of `cargo xtask transfer`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: OXKEEPER_BIN=target/release/oxkeeper cargo xtask transfer")]
pub struct Args {
    /// How often each change is measured.
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
}

/// What one client has seen during one change.
struct Observed {
    longest_gap: Duration,
    reconnects: u32,
}

pub fn run(args: &Args) -> Result<ExitCode> {
    let admin_port = free_port()?;
    let server = ServerOptions::new().full_speed().config("initLimit", 10).config("syncLimit", 5);
    let mut ensemble = EnsembleOptions::voters([ServerKind::Ox; 3])
        .server(server)
        .config_of(1, "admin.enableServer", true)
        .config_of(1, "admin.serverPort", admin_port)
        .alternate_io_threads(None)
        .start()?;
    ensemble.wait_until_all_serve()?;
    let (mut idle, mut transfers, mut stops) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..args.rounds {
        idle.extend(observe(ensemble.addrs(), || Ok(()))?);
        transfers.extend(observe(ensemble.addrs(), || transfer(admin_port))?);
        stops.extend(stop_leader(&mut ensemble)?);
    }
    println!("| change | median, ms | longest, ms | reconnects |\n| --- | ---: | ---: | ---: |");
    for (name, mut all) in [("none", idle), ("transfer-leader", transfers), ("SIGTERM", stops)] {
        all.sort_by_key(|it| it.longest_gap);
        let ms = |at: usize| all[at].longest_gap.as_secs_f64() * 1000.0;
        let reconnects: u32 = all.iter().map(|it| it.reconnects).sum();
        println!("| {name} | {:.1} | {:.1} | {reconnects} |", ms(all.len() / 2), ms(all.len() - 1));
    }
    println!(
        "\nThe longest time between two acknowledged writes, for a client of each server that stays."
    );
    Ok(ExitCode::SUCCESS)
}

fn transfer(admin_port: u16) -> Result<()> {
    let admin = format!("--admin=127.0.0.1:{admin_port}");
    let output = Command::new(ox_binary()?).args(["member", "transfer-leader", &admin]).output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

fn stop_leader(ensemble: &mut Ensemble) -> Result<Vec<Observed>> {
    let leader = ensemble.wait_for_leader()?;
    let others = ensemble.ids().into_iter().filter(|id| *id != leader);
    let others = others.map(|id| ensemble.addr(id)).collect();
    let observed = observe(others, || Ok(ensemble.stop(leader)?))?;
    ensemble.start(leader)?;
    ensemble.wait_until_all_serve()?;
    Ok(observed)
}

fn observe(servers: Vec<SocketAddr>, change: impl FnOnce() -> Result<()>) -> Result<Vec<Observed>> {
    let is_over = &AtomicBool::new(false);
    thread::scope(|scope| {
        let spawn = |server| scope.spawn(move || write_until(server, is_over));
        let writers: Vec<_> = servers.into_iter().map(spawn).collect();
        thread::sleep(AROUND);
        let changed = change();
        thread::sleep(AROUND);
        is_over.store(true, Relaxed);
        changed?;
        writers.into_iter().map(|it| it.join().map_err(|_| anyhow!("a client failed"))?).collect()
    })
}

/// Writes to an ephemeral node, whose version shows a lost write or a lost session.
fn write_until(server: SocketAddr, is_over: &AtomicBool) -> Result<Observed> {
    const EPHEMERAL_SEQUENTIAL: i32 = 3;
    let mut client = Client::connect(server, &Hello::with_timeout_ms(10_000))?;
    let path = client.create("/writer-", b"", EPHEMERAL_SEQUENTIAL)?;
    let resume = Hello::resume(client.greeting());
    let mut observed = Observed { longest_gap: Duration::ZERO, reconnects: 0 };
    let (mut last, mut version, mut is_connected) = (Instant::now(), 0, true);
    while !is_over.load(Relaxed) || !is_connected {
        ensure!(last.elapsed() < Duration::from_secs(30), "the session of {path} cannot write");
        match client.set_data(&path, b"1", -1) {
            Ok(stat) => {
                ensure!(stat.version > version, "an acknowledged write to {path} is lost");
                observed.longest_gap = observed.longest_gap.max(last.elapsed());
                (last, version, is_connected) = (Instant::now(), stat.version, true);
            }
            Err(_) => {
                observed.reconnects += u32::from(std::mem::take(&mut is_connected));
                thread::sleep(Duration::from_millis(2));
                client = Client::connect(server, &resume).unwrap_or(client);
            }
        }
    }
    client.close_session().context("closing the session")?;
    Ok(observed)
}
