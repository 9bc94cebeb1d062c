//! `cargo xtask bench-console`: how fast a huge node opens, and what an open console costs.

use std::io::{BufRead, BufReader, Write};
use std::net::{Shutdown, TcpStream};
use std::process::{Command, ExitCode};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use serde_json::Value;
use testkit::java::ox_binary;
use testkit::process::loopback;

use crate::backup::{Server, median, populate, succeed};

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
    /// The length of each run of requests.
    #[arg(long, default_value_t = 6)]
    seconds: u32,
    /// Pairs of runs, with and without a console.
    #[arg(long, default_value_t = 9, value_parser = clap::value_parser!(u16).range(1..))]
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
        let (mut rates, mut changes) = (Vec::new(), Vec::new());
        for run in 0..args.runs {
            let measure = || throughput(&server, workload, args.seconds);
            // The order alternates, so that a drift of the machine cancels out.
            let before = (run % 2 == 0).then(measure).transpose()?;
            let open = with_console(&server, measure)?;
            let alone = before.map_or_else(measure, Ok)?;
            rates.push(alone);
            changes.push(100.0 * (open / alone - 1.0));
        }
        changes.sort_by(f64::total_cmp);
        let (low, high) = (changes[0], changes[changes.len() - 1]);
        println!(
            "| {workload} at {:.0}/s, with a console | {:+.1} % ({low:+.1} to {high:+.1}) | at most 1 % less |",
            median(rates),
            median(changes)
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

fn throughput(server: &Server, workload: &str, seconds: u32) -> Result<f64> {
    let mut command = Command::new(ox_binary()?);
    command.args(["bench", "--json", "--warmup=0.5", "--connections=32", "--depth=16"]).args([
        format!("--servers={}", server.process.connect_string()),
        format!("--workload={workload}"),
        format!("--duration={seconds}"),
    ]);
    let report: Value = serde_json::from_slice(&succeed(&mut command)?.0)?;
    report["ops_per_second"].as_f64().context("the load has no result")
}

/// Makes the requests of an open console during `work`.
fn with_console<T>(server: &Server, work: impl FnOnce() -> Result<T>) -> Result<T> {
    let feed = request(server, "/api/changes?path=/&follow=true&rate=100")?;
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
    Ok(serde_json::from_reader(request(server, target)?)?)
}

/// The body of a successful response. HTTP/1.0 has no chunks.
fn request(server: &Server, target: &str) -> Result<BufReader<TcpStream>> {
    let mut socket = TcpStream::connect(loopback(server.admin_port))?;
    socket.write_all(format!("GET {target} HTTP/1.0\r\nHost: localhost\r\n\r\n").as_bytes())?;
    let (mut response, mut head) = (BufReader::new(socket), String::new());
    while !head.ends_with("\r\n\r\n") && response.read_line(&mut head)? > 0 {}
    ensure!(head.split(' ').nth(1) == Some("200"), "{target} answered {head}");
    Ok(response)
}
