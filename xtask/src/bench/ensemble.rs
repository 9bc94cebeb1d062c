//! How several servers behave when one of them goes and comes back.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use testkit::client::{Client, Hello};
use testkit::ensemble::{Ensemble, EnsembleOptions, MyId};
use testkit::java::{ServerKind, ServerOptions};
use testkit::probe;

use super::load::{Target, generator};
use super::{Plan, Side, median};

/// How long clients write before and after a server goes.
const AROUND: Duration = Duration::from_millis(500);
/// Far longer than any failover.
const TIMEOUT: Duration = Duration::from_secs(60);
const NODE: &str = "/failover";

/// An ensemble that loses servers.
#[derive(Debug, Clone)]
pub struct Recovery {
    /// How long no client could write when the leader was killed, each time, ms.
    pub leader_killed_ms: Vec<f64>,
    /// The same when the leader was stopped gracefully.
    pub leader_stopped_ms: Vec<f64>,
    /// How many writes a follower missed.
    pub missed_writes: u32,
    /// From the start of its process until it has them, ms.
    pub caught_up_ms: f64,
    /// From the start of a server without data until it has the whole tree, ms.
    pub new_member_ms: f64,
    /// The size of that tree, bytes of data.
    pub tree_bytes: usize,
}

/// Starts the servers with a production configuration.
pub fn start(kind: ServerKind, options: &ServerOptions, members: u8) -> Result<Ensemble> {
    Ok(voters(kind, options, members).start()?)
}

pub fn voters(kind: ServerKind, options: &ServerOptions, members: u8) -> EnsembleOptions {
    let server = options.clone().config("initLimit", 10).config("syncLimit", 5);
    EnsembleOptions::voters((0..members).map(|_| kind)).server(server).alternate_io_threads(None)
}

/// Kills, stops and starts members of an ensemble.
pub fn recovery(side: &Side, members: u8, plan: Plan) -> Result<Recovery> {
    let name = &side.name;
    let mut ensemble = start(side.kind, &side.options, members)?;
    let leader = ensemble.wait_for_leader()?;
    ensemble.client(leader)?.create(NODE, b"0", 0)?;
    let leader_killed_ms = (0..plan.failures)
        .map(|_| {
            lose_leader(&mut ensemble, |ensemble, id| {
                ensemble.kill(id);
                Ok(())
            })
        })
        .collect::<Result<Vec<f64>>>()?;
    let leader_stopped_ms = (0..plan.failures)
        .map(|_| lose_leader(&mut ensemble, |ensemble, id| Ok(ensemble.stop(id)?)))
        .collect::<Result<Vec<f64>>>()?;
    eprintln!(
        "{name}: leader killed {leader_killed_ms:.0?} ms, stopped {leader_stopped_ms:.0?} ms"
    );
    let missed_writes = plan.missed_writes;
    let caught_up_ms = catch_up(&mut ensemble, missed_writes)?;
    let (keys, size) = (plan.big_nodes / 5, 1024);
    let new_member_ms = fill_new_member(&mut ensemble, keys, size)?;
    eprintln!("{name}: caught up in {caught_up_ms:.0} ms, new member in {new_member_ms:.0} ms");
    Ok(Recovery {
        leader_killed_ms,
        leader_stopped_ms,
        missed_writes,
        caught_up_ms,
        new_member_ms,
        tree_bytes: keys * size,
    })
}

/// The longest time without a successful write, while the leader goes and the others are written to
/// without pause. Then it comes back.
fn lose_leader(
    ensemble: &mut Ensemble,
    lose: impl FnOnce(&mut Ensemble, MyId) -> Result<()>,
) -> Result<f64> {
    let leader = ensemble.wait_for_leader()?;
    let others: Vec<SocketAddr> =
        ensemble.ids().into_iter().filter(|id| *id != leader).map(|id| ensemble.addr(id)).collect();
    let (sender, successes) = channel();
    let is_over = AtomicBool::new(false);
    let gap = thread::scope(|scope| {
        for server in &others {
            let sender = sender.clone();
            scope.spawn(|| write_without_pause(*server, &is_over, sender));
        }
        let gap = || -> Result<Duration> {
            let first = successes.recv_timeout(TIMEOUT).context("nobody can write")?;
            thread::sleep(AROUND);
            let lost = Instant::now();
            lose(ensemble, leader)?;
            let (mut last, mut longest) = (first, Duration::ZERO);
            while last < lost + AROUND {
                let next = successes.recv_timeout(TIMEOUT).context("nobody can write any more")?;
                longest = longest.max(next.saturating_duration_since(last));
                last = last.max(next);
            }
            Ok(longest)
        };
        let gap = gap();
        is_over.store(true, Ordering::Relaxed);
        gap
    })?;
    ensemble.start(leader)?;
    ensemble.wait_until_all_serve()?;
    Ok(gap.as_secs_f64() * 1000.0)
}

fn write_without_pause(server: SocketAddr, is_over: &AtomicBool, successes: Sender<Instant>) {
    while !is_over.load(Ordering::Relaxed) {
        let Ok(mut client) = Client::connect(server, &Hello::with_timeout_ms(10_000)) else {
            thread::sleep(Duration::from_millis(2));
            continue;
        };
        while !is_over.load(Ordering::Relaxed) && client.set_data(NODE, b"1", -1).is_ok() {
            if successes.send(Instant::now()).is_err() {
                return;
            }
        }
    }
}

/// A follower is away while the others write, and comes back.
fn catch_up(ensemble: &mut Ensemble, writes: u32) -> Result<f64> {
    let leader = ensemble.wait_for_leader()?;
    let away = other_than(ensemble, leader)?;
    ensemble.kill(away);
    let count = writes.to_string();
    let target = Target::of_ensemble(ensemble);
    generator(&target, &["--workload", "set", "--duration", "600", "--count", &count])?;
    time_to_join(ensemble, leader, away)
}

/// A follower loses its disk and gets the tree from the leader.
fn fill_new_member(ensemble: &mut Ensemble, keys: usize, size: usize) -> Result<f64> {
    let (keys, size) = (keys.to_string(), size.to_string());
    let target = Target::of_ensemble(ensemble);
    generator(&target, &["--workload", "load", "--keys", &keys, "--size", &size, "--keep"])?;
    let leader = ensemble.wait_for_leader()?;
    let away = other_than(ensemble, leader)?;
    ensemble.kill(away);
    ensemble.wipe(away)?;
    time_to_join(ensemble, leader, away)
}

pub fn other_than(ensemble: &Ensemble, leader: MyId) -> Result<MyId> {
    ensemble.ids().into_iter().find(|id| *id != leader).context("there is nobody but the leader")
}

/// From the start of a member until it serves what the leader had then, ms.
fn time_to_join(ensemble: &mut Ensemble, leader: MyId, member: MyId) -> Result<f64> {
    let target = probe::zxid(ensemble.addr(leader))?;
    let start = Instant::now();
    ensemble.start(member)?;
    while ensemble.mode(member).is_none()
        || probe::zxid(ensemble.addr(member)).is_ok_and(|zxid| zxid < target)
    {
        ensure!(start.elapsed() < TIMEOUT * 10, "server {member} does not come back");
        thread::sleep(Duration::from_millis(5));
    }
    Ok(start.elapsed().as_secs_f64() * 1000.0)
}

impl Recovery {
    /// The median and the maximum of the times without a leader, ms.
    pub fn summary(times_ms: &[f64]) -> (f64, f64) {
        (median(times_ms.iter().copied()), times_ms.iter().copied().fold(0.0, f64::max))
    }
}
