//! `cargo xtask bench-console`: how fast a huge node opens, and what an open console costs.

use std::io::BufRead;
use std::net::Shutdown;
use std::process::{Command, ExitCode, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use serde_json::Value;
use testkit::java::ox_binary;

use crate::backup::{Server, median, populate};
use crate::bench::ratio::Ratio;

/// What the Tree view requests for a node that is opened, or has changed.
const OPEN: [&str; 2] = ["/api/node?path=/big", "/api/children?path=/big"];
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Options of `cargo xtask bench-console`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: OXKEEPER_BIN=target/release/oxkeeper cargo xtask bench-console")]
pub struct Args {
    /// The children of the node that is opened.
    #[arg(long, default_value_t = 1_000_000)]
    children: usize,
    /// Pairs of two-second periods, with and without a console.
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u16).range(2..))]
    runs: u16,
}

/// Prints a Markdown table.
pub fn bench(args: &Args) -> Result<ExitCode> {
    println!("| Measure | Result | Target |\n| --- | --- | --- |");
    let ms = time_to_open(args.children)?.as_secs_f64() * 1000.0;
    println!("| opening a node with {} children | {ms:.0} ms | 1 s |", args.children);
    let server = Server::start()?;
    populate(&mut server.client()?, "/big", 1000)?;
    for workload in ["get", "set"] {
        let pairs = under_load(&server, workload, args.runs, || alternate(&server, args.runs))?;
        let rate = median(pairs.iter().map(|(alone, _)| *alone).collect());
        let Ratio { mean, error } = Ratio::of(pairs);
        ensure!(error.is_finite(), "a period of the {workload} load completed no operation");
        println!(
            "| {workload} at {rate:.0}/s, with a console | {:+.1} % ± {:.1} | at most 1 % less |",
            100.0 * (mean - 1.0),
            100.0 * error
        );
    }
    println!("\nThe console has the Ensemble, Tree and Clients views open at once.");
    Ok(ExitCode::SUCCESS)
}

/// The first time, so that it includes opening a session.
fn time_to_open(children: usize) -> Result<Duration> {
    let server = Server::start()?;
    populate(&mut server.client()?, "/big", children)?;
    let began = Instant::now();
    get(&server, OPEN[0])?;
    let page = get(&server, OPEN[1])?;
    let took = began.elapsed();
    ensure!(page["total"] == children, "the node has {} children", page["total"]);
    Ok(took)
}

/// One load lasts for all periods, because separate runs differ by far more than a console costs.
fn under_load<T>(
    server: &Server,
    workload: &str,
    runs: u16,
    work: impl FnOnce() -> Result<T>,
) -> Result<T> {
    let mut command = Command::new(ox_binary()?);
    command.args(["bench", "--connections=32", "--depth=16", "--size=100"]).args([
        format!("--servers={}", server.process.connect_string()),
        format!("--workload={workload}"),
        format!("--duration={}", 4 * u64::from(runs) * POLL_INTERVAL.as_secs()),
    ]);
    let mut load = command.stdout(Stdio::null()).spawn().context("cannot start the load")?;
    thread::sleep(POLL_INTERVAL);
    let result = work();
    ensure!(load.try_wait()?.is_none(), "the load has ended early");
    load.kill()?;
    load.wait()?;
    result
}

/// Pairs of requests a second, without and with a console.
fn alternate(server: &Server, runs: u16) -> Result<Vec<(f64, f64)>> {
    let pair = |run: u16| {
        // The order alternates, so that a drift of the machine cancels out.
        let before = run.is_multiple_of(2).then(|| throughput(server, wait)).transpose()?;
        let open = throughput(server, || with_console(server, wait))?;
        Ok((before.map_or_else(|| throughput(server, wait), Ok)?, open))
    };
    (0..runs).map(pair).collect()
}

/// Ends just before the console's next poll, so that a period has one.
fn wait() -> Result<()> {
    thread::sleep(POLL_INTERVAL.mul_f64(0.95));
    Ok(())
}

fn throughput(server: &Server, period: impl FnOnce() -> Result<()>) -> Result<f64> {
    let received = || testkit::probe::received(server.process.client_addr());
    let (before, began) = (received()?, Instant::now());
    period()?;
    Ok((received()? - before) as f64 / began.elapsed().as_secs_f64())
}

/// Makes the requests of an open console during `work`.
fn with_console<T>(server: &Server, work: impl FnOnce() -> Result<T>) -> Result<T> {
    let feed = server.request("/api/changes?path=/&follow=true&rate=100")?;
    let socket = feed.get_ref().try_clone()?;
    let (stop, stopped) = channel::<()>();
    thread::scope(|scope| {
        let polls = scope.spawn(move || poll(server, &stopped));
        let reloads = scope.spawn(move || {
            let mut skips = feed.lines().map_while(Result::ok).filter(|it| it.contains("skipped"));
            skips.try_for_each(|_| OPEN.iter().try_for_each(|target| get(server, target).map(drop)))
        });
        let result = work();
        drop(stop);
        socket.shutdown(Shutdown::Both)?;
        for view in [polls, reloads] {
            view.join().map_err(|_| anyhow!("the console panicked"))??;
        }
        result
    })
}

fn poll(server: &Server, stopped: &Receiver<()>) -> Result<()> {
    loop {
        for target in ["/api/session", "/api/ensemble", "/api/clients"] {
            get(server, target)?;
        }
        if stopped.recv_timeout(POLL_INTERVAL) != Err(RecvTimeoutError::Timeout) {
            return Ok(());
        }
    }
}

fn get(server: &Server, target: &str) -> Result<Value> {
    Ok(serde_json::from_reader(server.request(target)?)?)
}
