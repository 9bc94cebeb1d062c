//! Three etcd servers with default settings, and reads from one follower.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, bail, ensure};
use bench::Histogram;
use tempfile::TempDir;
use testkit::process::{free_port, loopback};

use super::grpc::{Channel, put_bytes};
use super::{KEYS, Load, Measured};

const START_TIMEOUT: Duration = Duration::from_secs(30);
/// The field `serializable = 7` of a range request, set to true.
const SERIALIZABLE: [u8; 2] = [7 << 3, 1];

pub(super) struct Etcd {
    /// With its version.
    pub(super) name: String,
    servers: Vec<(Child, SocketAddr)>,
    dir: TempDir,
}

impl Etcd {
    /// Starts the cluster and gives each key a value of `size` bytes.
    pub(super) fn start(program: &Path, size: usize) -> Result<Self> {
        let version = Command::new(program).arg("--version").output();
        let version = version.with_context(|| format!("--etcd {}", program.display()))?.stdout;
        let version = String::from_utf8_lossy(&version);
        let name = version.lines().next().unwrap_or("etcd").replace(" Version:", "");
        let mut etcd = Etcd { name, servers: Vec::new(), dir: tempfile::tempdir()? };
        let peers = [free_port()?, free_port()?, free_port()?].map(loopback);
        let members = [0, 1, 2].map(|at| format!("{at}=http://{}", peers[at])).join(",");
        for (at, peer) in peers.into_iter().enumerate() {
            let client = loopback(free_port()?);
            let child = Command::new(program)
                .current_dir(etcd.dir.path())
                .args([format!("--name={at}"), format!("--initial-cluster={members}")])
                .arg(format!("--listen-peer-urls=http://{peer}"))
                .arg(format!("--initial-advertise-peer-urls=http://{peer}"))
                .arg(format!("--listen-client-urls=http://{client}"))
                .arg(format!("--advertise-client-urls=http://{client}"))
                .stderr(File::create(etcd.dir.path().join(format!("{at}.log")))?)
                .spawn()?;
            etcd.servers.push((child, client));
        }
        let mut channel = Channel::connect(etcd.follower()?, "/etcdserverpb.KV/Put")?;
        for key in 0..KEYS {
            let mut request = key_field(key);
            put_bytes(&mut request, 2, &vec![b'x'; size]);
            channel.call(&request);
            while channel.exchange(1)?.is_empty() {}
        }
        Ok(etcd)
    }

    fn follower(&self) -> Result<SocketAddr> {
        let mut found = None;
        let has_follower = testkit::poll::holds_within(START_TIMEOUT, || {
            let mut addresses = self.servers.iter().map(|(_, address)| *address);
            found = addresses.find(|it| is_follower(*it).unwrap_or(false));
            found.is_some()
        });
        if let Some(address) = found.filter(|_| has_follower) {
            return Ok(address);
        }
        bail!("etcd has no leader:\n{}", fs::read_to_string(self.dir.path().join("0.log"))?)
    }

    pub(super) fn measure(&self, load: Load, is_linearizable: bool) -> Result<Measured> {
        let follower = self.follower()?;
        let start = Instant::now() + load.warmup;
        let mut all = Histogram::default();
        thread::scope(|scope| {
            let spawn = |_| scope.spawn(|| read(follower, load, is_linearizable, start));
            for thread in (0..load.connections).map(spawn).collect::<Vec<_>>() {
                all.merge(&thread.join().map_err(|_| anyhow!("a client of etcd failed"))??);
            }
            let reads_per_second = all.count() as f64 / load.duration.as_secs_f64();
            Ok(Measured { reads_per_second, latency: (&all).into() })
        })
    }
}

impl Drop for Etcd {
    fn drop(&mut self) {
        for (child, _) in &mut self.servers {
            // It may have ended already.
            let _ = child.kill().and_then(|()| child.wait());
        }
    }
}

fn is_follower(server: SocketAddr) -> Result<bool> {
    let response = testkit::http::open(server, "/metrics", &[], Some(Duration::from_secs(2)))?;
    let metrics = std::io::read_to_string(response.body)?;
    Ok(metrics.contains("\netcd_server_has_leader 1")
        && metrics.contains("\netcd_server_is_leader 0"))
}

/// Put and range requests both begin with the key.
fn key_field(key: usize) -> Vec<u8> {
    let mut out = Vec::new();
    put_bytes(&mut out, 1, format!("/bench/key{key}").as_bytes());
    out
}

/// Keeps one connection busy. Returns the latencies of the reads that end after `start`.
fn read(
    server: SocketAddr,
    load: Load,
    is_linearizable: bool,
    start: Instant,
) -> Result<Histogram> {
    let option: &[u8] = if is_linearizable { &[] } else { &SERIALIZABLE };
    let requests: Vec<_> = (0..KEYS).map(|key| [&key_field(key), option].concat()).collect();
    let mut requests = requests.iter().cycle();
    let mut channel = Channel::connect(server, "/etcdserverpb.KV/Range")?;
    let (mut sent, mut latencies) = (BTreeMap::new(), Histogram::default());
    let mut now = Instant::now();
    while now < start + load.duration {
        for request in requests.by_ref().take(load.depth - sent.len()) {
            sent.insert(channel.call(request), now);
        }
        let ended = channel.exchange(load.size)?;
        now = Instant::now();
        for stream in ended {
            let sent_at = sent.remove(&stream).context("etcd answers an unknown call")?;
            if now >= start {
                latencies.record((now - sent_at).as_nanos() as u64);
            }
        }
    }
    ensure!(latencies.count() > 0, "etcd has answered no read");
    Ok(latencies)
}
