//! Measures the transfer of a large tree to an empty server.

use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context as _, Result, ensure};
use testkit::ensemble::Ensemble;
use testkit::probe;

use super::ensemble::{other_than, start};
use super::load::{Target, Writers, generator};
use super::{Plan, Side};

const NODE_BYTES: usize = 1024;
/// What a server without history begins with.
const EMPTY: &str = "snapshot.0";
const WARM_UP: Duration = Duration::from_secs(3);
const TIMEOUT: Duration = Duration::from_secs(300);

/// How a new server got the leader's tree.
#[derive(Debug, Clone)]
pub struct Stream {
    /// The size of the tree, bytes of data.
    pub tree_bytes: u64,
    /// From the start of the new server until the whole tree is on its disk, seconds.
    pub received_seconds: f64,
    /// From its start until it serves the tree, seconds.
    pub seconds: f64,
    /// A snapshot of the same tree from its file over a loopback connection into another, synced,
    /// seconds.
    pub copy_seconds: f64,
    /// The peak growth of the leader's memory.
    pub leader_growth_bytes: u64,
    /// The new server's memory at its peak.
    pub learner_peak_bytes: u64,
    /// Its memory when it has the tree.
    pub learner_bytes: u64,
}

/// The same while clients write as much as they can.
#[derive(Debug, Clone)]
pub struct BusyStream {
    /// From the start of the new server until it serves, seconds.
    pub seconds: f64,
    /// How many writes there were in that time.
    pub writes: u64,
    /// The peak growth of the leader's memory.
    pub leader_growth_bytes: u64,
    /// The new server's memory at its peak.
    pub learner_peak_bytes: u64,
}

/// Fills an Oxkeeper ensemble and transfers the tree to a new server: several times, and once under
/// load.
pub fn measure(side: &Side, members: u8, plan: Plan) -> Result<(Vec<Stream>, BusyStream)> {
    let mut ensemble = start(side.kind, &side.options, members)?;
    let (keys, size) = (plan.streamed_nodes.to_string(), NODE_BYTES.to_string());
    let target = Target::of_ensemble(&mut ensemble);
    generator(&target, &["--workload", "load", "--keys", &keys, "--size", &size, "--keep"])?;
    let quiet =
        (0..plan.starts).map(|_| replace_disk(&mut ensemble, plan)).collect::<Result<_>>()?;
    Ok((quiet, replace_disk_under_load(&mut ensemble)?))
}

/// Replaces the disk of one server by an empty one.
fn replace_disk(ensemble: &mut Ensemble, plan: Plan) -> Result<Stream> {
    let since = take_snapshots(ensemble)?;
    let leader = ensemble.wait_for_leader()?;
    let new = other_than(ensemble, leader)?;
    ensemble.kill(new);
    // Not the leader's file: the page cache would keep what was read of it.
    let snapshot = snapshot_since(since, ensemble.data_dir(new)).context("there is a snapshot")?;
    let copy_seconds = copy(&snapshot, ensemble.data_dir(new))?;
    ensemble.wipe(new)?;
    let before = ensemble.usage(leader)?;
    let (since, start) = (SystemTime::now(), Instant::now());
    ensemble.start(new)?;
    // It gets its name when it is synced.
    while snapshot_since(since, ensemble.data_dir(new)).is_none() {
        ensure!(start.elapsed() < TIMEOUT, "server {new} does not get the tree");
        thread::sleep(Duration::from_millis(5));
    }
    let received_seconds = start.elapsed().as_secs_f64();
    ensemble.wait_until_equal()?;
    let seconds = start.elapsed().as_secs_f64();
    let (after, learner) = (ensemble.usage(leader)?, ensemble.usage(new)?);
    let stream = Stream {
        tree_bytes: (plan.streamed_nodes * NODE_BYTES) as u64,
        received_seconds,
        seconds,
        copy_seconds,
        // The system counts roughly.
        leader_growth_bytes: after.rss_peak_bytes.saturating_sub(before.rss_peak_bytes),
        learner_peak_bytes: learner.rss_peak_bytes,
        learner_bytes: learner.rss_bytes,
    };
    eprintln!("{stream:?}");
    Ok(stream)
}

fn replace_disk_under_load(ensemble: &mut Ensemble) -> Result<BusyStream> {
    take_snapshots(ensemble)?;
    let leader = ensemble.wait_for_leader()?;
    let new = other_than(ensemble, leader)?;
    ensemble.kill(new);
    ensemble.wipe(new)?;
    let _writers = Writers::start(&Target::of_ensemble(ensemble), TIMEOUT)?;
    thread::sleep(WARM_UP);
    let (before, first) = (ensemble.usage(leader)?, probe::zxid(ensemble.addr(leader))?);
    let start = Instant::now();
    ensemble.start(new)?;
    while ensemble.mode(new).is_none() {
        ensure!(start.elapsed() < TIMEOUT - WARM_UP, "server {new} does not catch up");
        thread::sleep(Duration::from_millis(50));
    }
    let last = probe::zxid(ensemble.addr(leader))?;
    ensure!(last > first && last.epoch() == first.epoch(), "the writes did not go on");
    let stream = BusyStream {
        seconds: start.elapsed().as_secs_f64(),
        writes: last.0.abs_diff(first.0),
        leader_growth_bytes: ensemble
            .usage(leader)?
            .rss_peak_bytes
            .saturating_sub(before.rss_peak_bytes),
        learner_peak_bytes: ensemble.usage(new)?.rss_peak_bytes,
    };
    eprintln!("{stream:?}");
    Ok(stream)
}

/// Restarts every server, which then writes a snapshot, and waits for it. A new server then gets
/// the whole tree as a snapshot, not half of it from the log, and the disks are otherwise idle.
/// Returns when the old processes had ended.
fn take_snapshots(ensemble: &mut Ensemble) -> Result<SystemTime> {
    ensemble.ids().into_iter().for_each(|id| ensemble.kill(id));
    let since = SystemTime::now();
    ensemble.start_all()?;
    let start = Instant::now();
    for id in ensemble.ids() {
        while snapshot_since(since, ensemble.data_dir(id)).is_none() {
            ensure!(start.elapsed() < TIMEOUT, "server {id} writes no snapshot of its tree");
            thread::sleep(Duration::from_millis(50));
        }
    }
    Ok(since)
}

/// A complete snapshot that was written since then, if there is one.
fn snapshot_since(since: SystemTime, data_dir: &Path) -> Option<PathBuf> {
    let mut files = std::fs::read_dir(data_dir.join("version-2")).ok()?.flatten();
    let file = files.find(|file| {
        let name = file.file_name();
        let is_snapshot = name.to_string_lossy().starts_with("snapshot.") && name != EMPTY;
        let modified = file.metadata().and_then(|meta| meta.modified());
        is_snapshot && modified.is_ok_and(|at| at > since)
    });
    file.map(|file| file.path())
}

/// How long the machine needs to read a file, send it, and have it on disk again, seconds.
fn copy(file: &Path, dir: &Path) -> Result<f64> {
    let path = dir.join("copy");
    let mut source = File::open(file)?;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let to = listener.local_addr()?;
    let start = Instant::now();
    let sender = thread::spawn(move || {
        let mut source = io::BufReader::with_capacity(1 << 20, &mut source);
        io::copy(&mut source, &mut io::BufWriter::with_capacity(1 << 20, TcpStream::connect(to)?))
    });
    let mut file = File::create(&path)?;
    let (mut from, _) = listener.accept()?;
    let mut buffer = vec![0; 1 << 20];
    loop {
        match from.read(&mut buffer)? {
            0 => break,
            count => file.write_all(&buffer[..count])?,
        }
    }
    file.sync_data()?;
    let copy_seconds = start.elapsed().as_secs_f64();
    // The sender has sent everything, or the file would be short.
    let sent = sender.join().map_err(|_| io::Error::other("the sender panicked"))??;
    ensure!(file.metadata()?.len() == sent, "not everything came");
    std::fs::remove_file(&path)?;
    Ok(copy_seconds)
}
