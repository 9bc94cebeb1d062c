//! A load generator for any ZooKeeper-compatible server: `oxkeeper bench`.
//!
//! One thread drives many connections over a poller, with a fixed number of requests in flight on
//! each or at a fixed rate. Requests are put together in one buffer per write, and replies are
//! parsed in place. It makes its nodes below a root, measures, and removes them. Start at [`run`].

mod args;
mod command;
mod connection;
mod counts;
mod engine;
mod error;
mod histogram;
mod nodes;
mod outbox;
#[cfg_attr(target_os = "linux", path = "poller/epoll.rs")]
#[cfg_attr(not(target_os = "linux"), path = "poller/poll.rs")]
mod poller;
pub mod real_shape;
mod report;
mod schedule;
mod stream;
mod usage;
mod wire;
mod workloads;

use std::io::{self, ErrorKind, Write};
use std::sync::atomic::Ordering;
use std::thread;
use std::time::{Duration, Instant};

pub use args::{Args, Logins, Rate, Workload};
pub use command::Command;
pub use error::Error;
pub use report::{Latency, Report, ServerUsage};

use counts::Counts;
use engine::{Phase, Worker};
use histogram::Histogram;
use nodes::Nodes;
use usage::Usage;

/// How often the workers are looked at, with a count and without.
const COUNT_POLL: Duration = Duration::from_millis(5);
const POLL: Duration = Duration::from_millis(500);
/// Sessions that are opened at once. Java's listen backlog is 50.
const OPENING_MAX: usize = 40;

/// Whether a file has content that does not begin with the results of a run.
fn is_other_file(path: &std::path::Path) -> bool {
    let has_content = path.metadata().is_ok_and(|file| file.is_file() && file.len() > 0);
    if !has_content || path.starts_with("/dev") {
        return false;
    }
    let Ok(file) = std::fs::File::open(path) else { return true };
    let mut values = serde_json::Deserializer::from_reader(io::BufReader::new(file))
        .into_iter::<serde_json::Value>();
    !matches!(values.next(), Some(Ok(report)) if report.get("lost_connections").is_some())
}

/// Runs the benchmark of the command line and prints its results.
fn main(args: &Args) -> Result<(), Error> {
    if let Some(path) = args.json_file.as_ref().filter(|path| is_other_file(path)) {
        let source =
            io::Error::other("it exists and has no results of a benchmark; name another file");
        return Err(Error::File { path: path.clone(), source });
    }
    let mut json = String::new();
    let mut errors = 0;
    let mut lost = 0;
    let mut printed = Ok(());
    let ended = run_each(args, &mut |report| {
        let value = if args.rate.len() > 1 {
            serde_json::json!(report).to_string()
        } else {
            report.to_json()
        };
        let text = if args.json { value.clone() } else { report.to_string() };
        printed = writeln!(io::stdout(), "{text}");
        json += &(value + "\n");
        errors += report.errors.values().sum::<u64>();
        lost += report.lost_connections.values().sum::<u64>();
    });
    if let Some(path) = args.json_file.as_ref().filter(|_| !json.is_empty()) {
        std::fs::write(path, json).map_err(|source| Error::File { path: path.clone(), source })?;
    }
    ended?;
    match printed {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(Error::Output(error)),
        _ if errors + lost > 0 => Err(Error::Incomplete { errors, lost }),
        _ => Ok(()),
    }
}

/// Makes the nodes, measures, removes the nodes. Returns the report of the last rate.
pub fn run(args: &Args) -> Result<Report, Error> {
    let mut last = Report::new(args, 0, 0.0);
    run_each(args, &mut |report| last = report)?;
    Ok(last)
}

fn run_each(args: &Args, on_report: &mut dyn FnMut(Report)) -> Result<(), Error> {
    let args = &args.checked()?;
    let servers = args.endpoints()?;
    Usage::of_all(&args.pid)?;
    let mut nodes = Nodes::new(args, &servers[0]);
    let start = Instant::now();
    let made = nodes.make();
    let empty = Report::new(args, nodes.layout.node_count(), start.elapsed().as_secs_f64());
    let mut workers = Vec::new();
    let measured = made.and_then(|()| {
        if args.workload == Workload::Load {
            on_report(Report { server: ServerUsage::of(&args.pid, None, 0)?, ..empty });
            return Ok(());
        }
        connect(args, &servers, &*nodes.layout, &mut workers)?;
        for rate in &args.rate {
            on_report(measure(args, &mut workers, *rate, empty.clone())?);
            if !workers.iter().any(Worker::has_connections) {
                break;
            }
        }
        Ok(())
    });
    // What was made is removed also after a failure.
    let scripts = Vec::from_iter(workers.into_iter().map(Worker::close));
    let created = scripts.iter().flat_map(|script| script.created());
    measured.and(if args.keep { Ok(()) } else { nodes.remove(created) })
}

/// Opens all connections and deals them out.
fn connect<'a>(
    args: &Args,
    servers: &[stream::Endpoint],
    layout: &'a dyn workloads::Layout,
    workers: &mut Vec<Worker<'a>>,
) -> Result<(), Error> {
    usage::raise_file_limit();
    let count = args.connections;
    let each = args.connections.div_ceil(args.threads);
    for first in (0..count).step_by(each) {
        workers.push(Worker::new(args, layout.script(first..count.min(first + each)))?);
    }
    let server = |number: usize| &servers[number % servers.len()];
    for first in (0..count).step_by(OPENING_MAX) {
        let numbers = first..count.min(first + OPENING_MAX);
        let opening =
            numbers.clone().map(|number| wire::begin_open(server(number), args.timeout_ms));
        for (number, stream) in numbers.zip(opening.collect::<Result<Vec<_>, _>>()?) {
            let session = wire::finish_open(stream, server(number), &args.logins)?;
            workers[number / each].add(session).map_err(Error::Wait)?;
        }
        workers.iter_mut().for_each(Worker::keep_alive);
    }
    Ok(())
}

/// Runs the workers through their phases and fills the report.
fn measure(
    args: &Args,
    workers: &mut [Worker<'_>],
    Rate(rate): Rate,
    mut report: Report,
) -> Result<Report, Error> {
    let shared = engine::Shared::default();
    let threads = workers.len();
    let session_rate = rate.map(|rate| rate as f64 / args.connections as f64);
    thread::scope(|scope| {
        let handles: Vec<_> = workers
            .iter_mut()
            .map(|worker| scope.spawn(|| worker.run(&shared, session_rate)))
            .collect();
        thread::sleep(args.warmup);
        let before = Usage::of_all(&args.pid);
        let own_before = Usage::of(std::process::id());
        let start = Instant::now();
        shared.set_phase(Phase::Measure);
        while start.elapsed() < args.duration && !shared.is_done(args.count) {
            let left = args.duration.saturating_sub(start.elapsed());
            thread::sleep(left.min(if args.count.is_some() { COUNT_POLL } else { POLL }));
            if shared.workers_gone.load(Ordering::Relaxed) == threads {
                break;
            }
        }
        let elapsed = start.elapsed();
        shared.set_phase(Phase::Drain);
        let own_after = Usage::of(std::process::id());
        let after = Usage::of_all(&args.pid);
        let mut counts = Counts::default();
        for handle in handles {
            counts.merge(handle.join().map_err(|_| Error::WorkerDied)?);
        }
        report.offered_per_second = rate;
        report.client_cpu_us_per_op = usage::cpu_us_per_op(&own_before?, &own_after?, counts.ops);
        // A server may have died.
        if let (Ok(before), Ok(after)) = (before, after) {
            report.server = ServerUsage::of(&args.pid, Some((before, after)), counts.ops)?;
        }
        report.fill(elapsed, counts);
        Ok(report)
    })
}
