//! Stages each fault on a new cluster.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use testkit::poll;

use super::cluster::{Cluster, QUORUM_PORT};
use super::network::{Network, address};
use super::writers::Writers;
use super::{Side, hung_disk};

/// A longer stall is not waited for.
const STALL_MAX: Duration = Duration::from_secs(45);
/// Short, so that a lost request adds little to the stall that is measured.
const WRITE_TIMEOUT: Duration = Duration::from_secs(1);
/// Lets all servers log the same writes.
const SETTLE_TIME: Duration = Duration::from_secs(1);

pub struct Row {
    /// Its key in the recorded figures.
    pub name: &'static str,
    /// Continues "the leader".
    pub title: &'static str,
    servers: usize,
    /// Gets the leader, and returns the text of the cell.
    stage: fn(&mut Cluster<'_>, usize) -> Result<String>,
}

pub const ROWS: [Row; 5] = [
    Row {
        name: "small-mtu",
        title: "has links that drop large packets",
        servers: 3,
        stage: small_mtu,
    },
    Row {
        name: "hung-disk",
        title: "has a disk that hangs for reads too, while a follower returns",
        servers: 3,
        stage: hung_disk,
    },
    Row {
        name: "blocked-port",
        title: "has its quorum port blocked",
        servers: 3,
        stage: blocked_port,
    },
    // Five, so that a healthy majority remains without the old leader and the new one.
    Row {
        name: "hung-successor",
        title: "is newly elected, and its disk hangs",
        servers: 5,
        stage: hung_successor,
    },
    Row { name: "starved", title: "runs for a tenth of each second", servers: 3, stage: starved },
];

impl Row {
    pub fn measure(&self, side: Side) -> Result<String> {
        let network = Network::new(self.servers)?;
        network.router.run(|| {
            let mut cluster = Cluster::start(side, &network)?;
            let leader = cluster.leader()?;
            (self.stage)(&mut cluster, leader)
        })
    }
}

/// One link after the other, so that the leader never loses both followers at once.
fn small_mtu(cluster: &mut Cluster<'_>, leader: usize) -> Result<String> {
    let followers = cluster.others(leader);
    let writers = start_writers(&followers, WRITE_TIMEOUT)?;
    let shrink = |follower| {
        let ends = format!("{{ {}, {} }}", address(leader), address(follower));
        cluster.network.drop_packets(&format!("ip saddr {ends} ip daddr {ends} meta length > 1200"))
    };
    shrink(followers[0])?;
    thread::sleep(Duration::from_secs(4));
    shrink(followers[1])?;
    Ok(stall(&writers))
}

fn hung_disk(cluster: &mut Cluster<'_>, leader: usize) -> Result<String> {
    let followers = cluster.others(leader);
    let returning = followers[0];
    cluster.servers[returning].terminate(STALL_MAX)?;
    // The follower misses these writes, so it needs the leader's log when it returns.
    drop(start_writers(&followers[1..], WRITE_TIMEOUT)?);
    thread::sleep(SETTLE_TIME);
    let _hung = hung_disk::hang_files(cluster.pid(leader)?, &cluster.data_dir(leader))?;
    let writers = Writers::start(&followers, WRITE_TIMEOUT);
    ensure!(writers.count_for(Duration::from_secs(2)) == 0, "the disk does not hang");
    cluster.start_again(returning)?;
    Ok(stall(&writers))
}

fn blocked_port(cluster: &mut Cluster<'_>, leader: usize) -> Result<String> {
    let writers = start_writers(&cluster.others(leader), WRITE_TIMEOUT)?;
    let host = address(leader);
    cluster.network.drop_packets(&format!("ip daddr {host} tcp dport {QUORUM_PORT}"))?;
    cluster.network.drop_packets(&format!("ip saddr {host} tcp sport {QUORUM_PORT}"))?;
    Ok(stall(&writers))
}

/// Nothing is written between the fault and the election, so that all histories are equal and the
/// highest id wins.
fn hung_successor(cluster: &mut Cluster<'_>, leader: usize) -> Result<String> {
    let mut healthy = cluster.others(leader);
    let successor = healthy.pop().context("the leader has no follower")?;
    drop(start_writers(&healthy, WRITE_TIMEOUT)?);
    thread::sleep(SETTLE_TIME);
    let _hung = hung_disk::hang_syncs(cluster.pid(successor)?)?;
    cluster.servers[leader].kill();
    Ok(stall(&Writers::start(&healthy, WRITE_TIMEOUT)))
}

fn starved(cluster: &mut Cluster<'_>, leader: usize) -> Result<String> {
    const PHASE: Duration = Duration::from_secs(10);
    let all = Vec::from_iter(0..cluster.servers.len());
    // These clients outwait the leader's pauses.
    let writers = start_writers(&all, 5 * WRITE_TIMEOUT)?;
    // Java has to compile its code first.
    thread::sleep(PHASE);
    let before = writers.count_for(PHASE);
    ensure!(before > 0, "the healthy servers take no writes");
    let _starvation = cluster.servers[leader].starve();
    thread::sleep(PHASE);
    let after = writers.count_for(PHASE);
    Ok(format!("{} % of the writes", 100 * after / before))
}

/// Returns when each of them has written.
fn start_writers(hosts: &[usize], timeout: Duration) -> Result<Writers> {
    let start = Instant::now();
    let writers = Writers::start(hosts, timeout);
    ensure!(wait_for_writes(&writers, start).is_some(), "the healthy servers take no writes");
    Ok(writers)
}

/// The time from now until all clients write again.
fn stall(writers: &Writers) -> String {
    match wait_for_writes(writers, Instant::now()) {
        Some(time) => format!("{:.1} s", time.as_secs_f64()),
        None => format!("over {} s", STALL_MAX.as_secs()),
    }
}

fn wait_for_writes(writers: &Writers, start: Instant) -> Option<Duration> {
    let mut back = None;
    let is_back = poll::holds_within(STALL_MAX, || {
        back = writers.all_wrote_after(start);
        back.is_some()
    });
    back.filter(|_| is_back).map(|back| back - start)
}
