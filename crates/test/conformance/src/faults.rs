//! An ensemble under load while its servers and links fail, again and again.
//!
//! Clients work and record the replies ([`crate::history`]). Meanwhile servers are killed, paused,
//! wiped, cut off and slowed down, one fault at a time, and a quorum of disks always survives. In
//! the end all servers must hold the same tree, and the whole history must be consistent. Start at
//! [`run`].

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use super::Error;
use super::workload::{self, Reads};
use crate::rng::Rng;
use testkit::ensemble::{Ensemble, EnsembleOptions, Flow, HEARTBEAT_TIMEOUT, MyId};
use testkit::java::ServerKind;
use testkit::process::free_port;

/// The property that makes reads linearizable.
pub const LINEARIZABLE_READS: &str = "zookeeper.oxkeeper.linearizableReads";

/// What to run.
#[derive(Debug, Clone)]
pub struct Options {
    /// All draws follow from it; what the servers do meanwhile does not.
    pub seed: u64,
    /// How many faults.
    pub rounds: usize,
    /// No fault begins later than this.
    pub time_max: Duration,
    /// Whose servers vote.
    pub voters: Vec<ServerKind>,
    /// Whose servers observe.
    pub observers: Vec<ServerKind>,
    /// How many clients write and read.
    pub clients: usize,
    /// Which faults are drawn; [`Fault::ALL`] unless a specific fault is investigated.
    pub faults: Vec<Fault>,
    /// Whether the servers have `oxkeeper.linearizableReads=true`.
    pub linearizable_reads: bool,
    /// What is demanded of reads.
    pub reads: Reads,
}

impl Default for Options {
    fn default() -> Self {
        Options {
            seed: 1,
            rounds: 12,
            time_max: Duration::from_secs(60),
            voters: vec![ServerKind::Ox; 3],
            observers: Vec::new(),
            clients: 4,
            faults: Fault::ALL.to_vec(),
            linearizable_reads: false,
            reads: Reads::Ordinary,
        }
    }
}

/// What happens to an ensemble.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// kill -9 of the leader; it comes back.
    KillLeader,
    /// kill -9 of another server; it comes back.
    KillOther,
    /// All servers are killed at once, as by a power cut.
    KillAll,
    /// The leader is asked to stop; it comes back.
    StopLeader,
    /// The leader is paused for longer than the others' timeout, then resumes.
    PauseLeader,
    /// Another server stands still.
    PauseOther,
    /// Another server loses its disk.
    WipeOther,
    /// The leader's disk is full for a while.
    FillLeader,
    /// Another server's disk is full for a while.
    FillOther,
    /// The leader is cut off from all others.
    CutLeader,
    /// A server other than the leader is cut off.
    CutOther,
    /// The leader's outgoing traffic is blocked; its incoming traffic is not.
    MuteLeader,
    /// The leader's incoming traffic is blocked.
    DeafLeader,
    /// All traffic to and from one server is delayed.
    Slow,
    /// Each read, write and sync of the leader's disk is delayed.
    SlowLeaderDisk,
    /// Another server's disk is slow.
    SlowOtherDisk,
    /// No read, write or sync of the leader's disk returns.
    HangLeaderDisk,
    /// Another server's disk hangs.
    HangOtherDisk,
    /// The leader runs for a tenth of each second.
    StarveLeader,
    /// Another server is starved.
    StarveOther,
    /// The leader's connections stall at their first large packet.
    SmallMtuLeader,
    /// Another server's links have a small MTU.
    SmallMtuOther,
    /// The leader's links lose packets.
    LossyLeader,
    /// Another server's links lose packets.
    LossyOther,
    /// Another server's outgoing traffic is blocked.
    MuteOther,
    /// Another server's incoming traffic is blocked.
    DeafOther,
    /// The leader's quorum port is blocked; its election port is not.
    BlockQuorumPort,
}

impl Fault {
    /// All of them.
    pub const ALL: &[Fault] = &[
        Fault::KillLeader,
        Fault::KillOther,
        Fault::KillAll,
        Fault::StopLeader,
        Fault::PauseLeader,
        Fault::PauseOther,
        Fault::WipeOther,
        Fault::FillLeader,
        Fault::FillOther,
        Fault::CutLeader,
        Fault::CutOther,
        Fault::MuteLeader,
        Fault::DeafLeader,
        Fault::Slow,
        Fault::SlowLeaderDisk,
        Fault::SlowOtherDisk,
        Fault::HangLeaderDisk,
        Fault::HangOtherDisk,
        Fault::StarveLeader,
        Fault::StarveOther,
        Fault::SmallMtuLeader,
        Fault::SmallMtuOther,
        Fault::LossyLeader,
        Fault::LossyOther,
        Fault::MuteOther,
        Fault::DeafOther,
        Fault::BlockQuorumPort,
    ];
}

/// What came out.
#[derive(Debug, Default)]
pub struct Report {
    /// What clients saw, and whether it is consistent.
    pub workload: workload::Report,
    /// How often each fault happened.
    pub faults: BTreeMap<Fault, usize>,
    /// The longest time from a fault's beginning until all servers served again.
    pub slowest_recovery: Duration,
}

/// More than syncLimit, so that every server notices.
const LONG_PAUSE: Duration = Duration::from_secs(3);
/// The longest time of undisturbed load between two faults.
const CALM_MAX_MS: usize = 500;

/// Runs it all. `progress` gets a line per fault.
///
/// # Errors
/// When the ensemble cannot be started or its files cannot be read; what servers do wrong is a
/// finding.
pub fn run(options: &Options, mut progress: impl FnMut(&str)) -> Result<Report, Error> {
    let mut ensemble = ensemble(options)?.start()?;
    let mut report = Report::default();
    report.workload = workload::observe_with(
        options.reads,
        &mut ensemble,
        options.clients,
        options.seed,
        |ensemble| inject_faults(ensemble, options, &mut report, &mut progress),
    )?;
    Ok(report)
}

fn ensemble(options: &Options) -> Result<EnsembleOptions, Error> {
    let ensemble = workload::options(options.voters.iter().copied())
        .observers(options.observers.iter().copied())
        .with_links()
        .with_disks()
        .alternate_io_threads(Some(options.seed as usize))
        // The server's default, so that heartbeats detect the faults before syncLimit does.
        .property(HEARTBEAT_TIMEOUT, 1400)
        .config("tickTime", 250)
        .config("initLimit", 60)
        // In every other ensemble, a sick server has to give way before syncLimit ends its role.
        .config("syncLimit", if options.seed.is_multiple_of(2) { 40 } else { 8 })
        .property("zookeeper.preAllocSize", 1024)
        // Snapshots happen, and more old transactions are wanted than the memory holds.
        .property("zookeeper.snapCount", 3000)
        .property("zookeeper.commitLogCount", 200)
        // A server that returns late gets a snapshot with the one, and old logs with the other.
        .property("zookeeper.snapshotSizeFactor", [-1, 1_000_000][options.seed as usize % 2]);
    let ensemble = if options.linearizable_reads || options.reads == Reads::Strict {
        ensemble.property(LINEARIZABLE_READS, options.linearizable_reads)
    } else {
        ensemble
    };
    // All are at one address, so that only one follower has the port. Oxkeeper servers do without
    // it.
    let mut kinds = options.voters.iter().chain(&options.observers);
    Ok(if kinds.all(|kind| *kind == ServerKind::Ox) {
        ensemble.config("observerMasterPort", free_port()?)
    } else {
        ensemble
    })
}

/// One fault after the other.
fn inject_faults(
    ensemble: &mut Ensemble,
    options: &Options,
    report: &mut Report,
    progress: &mut impl FnMut(&str),
) -> Result<(), Error> {
    let mut rng = Rng::new(options.seed);
    let begun = Instant::now();
    for round in 0..options.rounds {
        thread::sleep(Duration::from_millis(rng.below(CALM_MAX_MS) as u64));
        if begun.elapsed() > options.time_max {
            break;
        }
        // Every kind once before any comes twice.
        let fault = options.faults[(round + options.seed as usize) % options.faults.len()];
        let leader = ensemble.wait_for_leader()?;
        ensemble.keep_logs()?;
        let since = Instant::now();
        inject_and_recover(ensemble, fault, leader, rng.next())?;
        let took = since.elapsed();
        report.slowest_recovery = report.slowest_recovery.max(took);
        *report.faults.entry(fault).or_default() += 1;
        progress(&format!(
            "{:5.1} s: {fault:?}, server {leader} led, {:?} leads; {:.1} s",
            begun.elapsed().as_secs_f64(),
            ensemble.leader(),
            took.as_secs_f64()
        ));
    }
    Ok(())
}

/// Injects one fault, ends it, and waits until all members serve.
///
/// # Errors
/// When they do not.
pub fn inject_and_recover(
    ensemble: &mut Ensemble,
    fault: Fault,
    leader: MyId,
    seed: u64,
) -> Result<(), Error> {
    inject(ensemble, fault, leader, &mut Rng::new(seed))?;
    ensemble.links().heal();
    ensemble.start_all()?;
    Ok(ensemble.wait_until_all_serve()?)
}

fn inject(ensemble: &mut Ensemble, fault: Fault, leader: MyId, rng: &mut Rng) -> Result<(), Error> {
    let others: Vec<MyId> = ensemble.ids().into_iter().filter(|id| *id != leader).collect();
    let other = others[rng.below(others.len())];
    let short = Duration::from_millis(rng.below(1500) as u64);
    // A gray fault ends before, while or after the servers react to it.
    let gray = LONG_PAUSE + 2 * short;
    match fault {
        Fault::KillLeader | Fault::KillOther => {
            ensemble.kill(if fault == Fault::KillLeader { leader } else { other });
            thread::sleep(short);
        }
        Fault::KillAll => ensemble.ids().into_iter().for_each(|id| ensemble.kill(id)),
        Fault::StopLeader => ensemble.stop(leader)?,
        Fault::PauseLeader | Fault::PauseOther => {
            let id = if fault == Fault::PauseLeader { leader } else { other };
            ensemble.pause(id)?;
            thread::sleep(LONG_PAUSE);
            ensemble.resume(id)?;
        }
        Fault::WipeOther => ensemble.wipe(other)?,
        Fault::FillLeader | Fault::FillOther => {
            let id = if fault == Fault::FillLeader { leader } else { other };
            // Java's server ends when it cannot write.
            if ensemble.kind(id) == ServerKind::Ox {
                ensemble.set_disk_space(id, false)?;
                thread::sleep(LONG_PAUSE);
                ensemble.set_disk_space(id, true)?;
            }
        }
        Fault::CutLeader | Fault::CutOther => {
            let id = if fault == Fault::CutLeader { leader } else { other };
            ensemble.links().set_around(id, Flow::Cut);
            thread::sleep(short);
        }
        Fault::MuteLeader | Fault::MuteOther => {
            let id = if fault == Fault::MuteLeader { leader } else { other };
            ensemble.links().set_from(id, Flow::Silent);
            thread::sleep(LONG_PAUSE);
        }
        Fault::DeafLeader | Fault::DeafOther => {
            let id = if fault == Fault::DeafLeader { leader } else { other };
            ensemble.links().set_to(id, Flow::Silent);
            thread::sleep(LONG_PAUSE);
        }
        Fault::Slow => {
            let id = if rng.chance(500) { leader } else { other };
            ensemble.links().set_around(id, Flow::Slow(Duration::from_millis(40)));
            thread::sleep(LONG_PAUSE);
        }
        Fault::SlowLeaderDisk | Fault::SlowOtherDisk => {
            let id = if fault == Fault::SlowLeaderDisk { leader } else { other };
            ensemble.slow_disk(id, Duration::from_millis(rng.number(&[20, 100, 500])))?;
            thread::sleep(gray);
            ensemble.heal_disk(id)?;
        }
        Fault::HangLeaderDisk | Fault::HangOtherDisk => {
            let id = if fault == Fault::HangLeaderDisk { leader } else { other };
            ensemble.hang_disk(id)?;
            thread::sleep(gray);
            ensemble.heal_disk(id)?;
        }
        Fault::StarveLeader | Fault::StarveOther => {
            let id = if fault == Fault::StarveLeader { leader } else { other };
            ensemble.starve(id);
            thread::sleep(gray);
            ensemble.feed(id);
            // It keeps its role, but refuses clients until it has run normally for a while.
            ensemble
                .wait_until("the starved server takes clients", |all| all.client(id).is_ok())?;
        }
        Fault::SmallMtuLeader | Fault::SmallMtuOther => {
            let id = if fault == Fault::SmallMtuLeader { leader } else { other };
            ensemble.links().set_around(id, Flow::SmallMtu);
            thread::sleep(gray);
        }
        Fault::LossyLeader | Fault::LossyOther => {
            let id = if fault == Fault::LossyLeader { leader } else { other };
            ensemble.links().set_around(id, Flow::Lossy);
            thread::sleep(gray);
        }
        Fault::BlockQuorumPort => {
            ensemble.links().block_quorum_port(leader);
            thread::sleep(gray);
        }
    }
    Ok(())
}
