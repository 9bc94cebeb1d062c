//! A load generator for any ZooKeeper-compatible server: `oxkeeper bench`.
//!
//! One thread drives many connections over a poller, keeps a fixed number of requests in flight on
//! each, and costs less per request than any server does: requests are put together in one buffer
//! per write, replies are parsed in place. It makes its nodes below a root, measures, and removes
//! them. It ends by itself. Start at [`run`].

mod args;
mod command;
mod connection;
mod engine;
mod error;
mod histogram;
mod nodes;
#[cfg_attr(target_os = "linux", path = "poller/epoll.rs")]
#[cfg_attr(not(target_os = "linux"), path = "poller/poll.rs")]
mod poller;
mod report;
mod stream;
mod usage;
mod wire;
mod workload;

use std::io::{self, ErrorKind, Write};
use std::sync::atomic::Ordering;
use std::thread;
use std::time::{Duration, Instant};

pub use args::{Args, Logins, Workload};
pub use command::Command;
pub use error::Error;
pub use histogram::Histogram;
pub use report::{Latency, Report, ServerUsage};

use engine::{Counts, Phase, Worker};
use nodes::Nodes;
use usage::Usage;

/// How often the clock is looked at while measuring with a count.
const POLL: Duration = Duration::from_millis(5);

/// Runs the benchmark of the command line and prints its result.
fn main(args: &Args) -> Result<(), Error> {
    let report = run(args)?;
    let text = if args.json { report.to_json() } else { report.to_string() };
    let printed = writeln!(io::stdout(), "{text}");
    if let Some(path) = &args.json_file {
        let file_error = |source| Error::File { path: path.clone(), source };
        std::fs::write(path, report.to_json() + "\n").map_err(file_error)?;
    }
    if let Err(error) = printed
        && error.kind() != ErrorKind::BrokenPipe
    {
        return Err(Error::Output(error));
    }
    match (report.errors.values().sum(), report.lost_connections.values().sum()) {
        (0, 0) => Ok(()),
        (errors, lost) => Err(Error::Incomplete { errors, lost }),
    }
}

/// Makes the nodes, measures, removes the nodes.
pub fn run(args: &Args) -> Result<Report, Error> {
    let servers = args.endpoints()?;
    let nodes = Nodes::new(args);
    let prepare_start = Instant::now();
    let owns_root = nodes.make(&servers[0])?;
    let prepare_seconds = prepare_start.elapsed().as_secs_f64();
    let mut report = Report::new(args, prepare_seconds);
    let measured = match args.workload {
        Workload::Load => {
            report.server = ServerUsage::of(&args.pid, None, 0)?;
            Ok(Vec::new())
        }
        _ => measure(args, &servers, &nodes, &mut report),
    };
    // What was made is removed also when measuring failed.
    let removed = if args.keep { Ok(()) } else { nodes.remove(&servers[0], &measured, owns_root) };
    measured?;
    removed?;
    Ok(report)
}

/// Runs the workers through their phases and fills the report; returns how many nodes each
/// connection created.
fn measure(
    args: &Args,
    servers: &[stream::Endpoint],
    nodes: &Nodes,
    report: &mut Report,
) -> Result<Vec<u64>, Error> {
    let shared = engine::Shared::default();
    let threads = args.threads.clamp(1, args.connections.max(1));
    let workers = Worker::all(args, servers, nodes, threads)?;
    thread::scope(|scope| {
        let handles: Vec<_> =
            workers.into_iter().map(|worker| scope.spawn(|| worker.run(&shared))).collect();
        thread::sleep(args.warmup);
        let before = Usage::of_all(&args.pid);
        let own_before = Usage::of(std::process::id());
        let start = Instant::now();
        shared.set_phase(Phase::Measure);
        while start.elapsed() < args.duration && !shared.is_done(args.count) {
            let left = args.duration.saturating_sub(start.elapsed());
            thread::sleep(if args.count.is_some() { POLL.min(left) } else { left });
            if shared.workers_gone.load(Ordering::Relaxed) == threads {
                break;
            }
        }
        let elapsed = start.elapsed();
        shared.set_phase(Phase::Drain);
        let own_after = Usage::of(std::process::id());
        let after = Usage::of_all(&args.pid);
        let mut counts = Counts::default();
        let mut created = Vec::new();
        for handle in handles {
            let (worker_counts, worker_created) = handle.join().map_err(|_| Error::WorkerDied)?;
            counts.merge(&worker_counts);
            created.extend(worker_created);
        }
        report.fill(elapsed, &counts);
        report.client_cpu_us_per_op = usage::cpu_us_per_op(&own_before?, &own_after?, counts.ops());
        report.server = ServerUsage::of(&args.pid, Some((before?, after?)), counts.ops())?;
        Ok(created)
    })
}
