//! etcd servers with default settings, and load on them, for comparison.

mod grpc;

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

use self::grpc::{Channel, put_bytes};

pub const KEYS: usize = 1000;
const START_TIMEOUT: Duration = Duration::from_secs(30);
const CALL_TIMEOUT: Duration = Duration::from_secs(10);
/// The field `serializable = 7` of a range request, set to true.
const SERIALIZABLE: [u8; 2] = [7 << 3, 1];
const KEYS_ONLY: [u8; 2] = [8 << 3, 1];

/// One run.
#[derive(Debug, Clone, Copy)]
pub struct Load {
    pub connections: usize,
    pub depth: usize,
    pub warmup: Duration,
    pub duration: Duration,
    pub size: usize,
}

pub struct Measured {
    pub per_second: f64,
}

/// What stands for a request of ZooKeeper.
#[derive(Debug, Clone, Copy)]
pub enum Call {
    Get {
        is_linearizable: bool,
    },
    /// The names of ten keys.
    List,
    Set,
    Create,
    /// A transaction of ten puts.
    Multi,
}

pub struct Etcd {
    servers: Vec<(Child, SocketAddr)>,
    dir: TempDir,
}

impl Etcd {
    /// Starts the cluster and gives each key a value of `size` bytes.
    pub fn start(program: &Path, members: u8, size: usize) -> Result<Self> {
        // The servers have another working directory. A bare name is left to the PATH.
        let program = &program.canonicalize().unwrap_or_else(|_| program.to_owned());
        let mut etcd = Etcd { servers: Vec::new(), dir: tempfile::tempdir()? };
        let peers =
            (0..members).map(|_| free_port().map(loopback)).collect::<Result<Vec<_>, _>>()?;
        for at in 0..peers.len() {
            let client = loopback(free_port()?);
            let child = Command::new(program)
                .current_dir(etcd.dir.path())
                .args(arguments(at, &peers, client))
                .stderr(File::create(etcd.dir.path().join(format!("{at}.log")))?)
                .spawn()?;
            etcd.servers.push((child, client));
        }
        let mut writer = Writer::connect(etcd.find(true)?, CALL_TIMEOUT)?;
        for key in 0..KEYS {
            writer.put(key, size)?;
        }
        Ok(etcd)
    }

    pub fn addresses(&self) -> Vec<SocketAddr> {
        self.servers.iter().map(|(_, address)| *address).collect()
    }

    fn find(&self, is_leader: bool) -> Result<SocketAddr> {
        let mut found = None;
        let is_found = testkit::poll::holds_within(START_TIMEOUT, || {
            let mut addresses = self.servers.iter().map(|(_, address)| *address);
            found = addresses.find(|it| has_role(*it, is_leader).unwrap_or(false));
            found.is_some()
        });
        if let Some(address) = found.filter(|_| is_found) {
            return Ok(address);
        }
        bail!("etcd has no leader:\n{}", fs::read_to_string(self.dir.path().join("0.log"))?)
    }

    pub fn measure(&self, servers: &[SocketAddr], load: Load, call: Call) -> Result<Measured> {
        let start = Instant::now() + load.warmup;
        let mut all = Histogram::default();
        thread::scope(|scope| {
            let spawn = |number| {
                scope.spawn(move || {
                    keep_busy(servers[number % servers.len()], number, load, call, start)
                })
            };
            for thread in (0..load.connections).map(spawn).collect::<Vec<_>>() {
                all.0 += thread.join().map_err(|_| anyhow!("a client of etcd failed"))??.0;
            }
            let per_second = all.0.len() as f64 / load.duration.as_secs_f64();
            Ok(Measured { per_second })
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

/// A connection with one put in flight.
pub struct Writer(Channel);

impl Writer {
    pub fn connect(server: SocketAddr, timeout: Duration) -> Result<Self> {
        Channel::connect(server, Call::Set.method(), timeout).map(Writer)
    }

    pub fn put(&mut self, key: usize, size: usize) -> Result<()> {
        self.0.call(&put(key, size));
        while self.0.exchange(1)?.is_empty() {}
        Ok(())
    }
}

/// The command line of the member at this index of `peers`.
pub fn arguments(member: usize, peers: &[SocketAddr], client: SocketAddr) -> Vec<String> {
    let members = peers.iter().enumerate().map(|(at, peer)| format!("{at}=http://{peer}"));
    let peer = peers[member];
    vec![
        format!("--name={member}"),
        format!("--initial-cluster={}", Vec::from_iter(members).join(",")),
        format!("--listen-peer-urls=http://{peer}"),
        format!("--initial-advertise-peer-urls=http://{peer}"),
        format!("--listen-client-urls=http://{client}"),
        format!("--advertise-client-urls=http://{client}"),
    ]
}

/// Whether the server has a leader, and is or is not that one itself.
pub fn has_role(server: SocketAddr, is_leader: bool) -> Result<bool> {
    let response = testkit::http::open(server, "/metrics", &[], Some(Duration::from_secs(2)))?;
    let metrics = std::io::read_to_string(response.body)?;
    Ok(metrics.contains("\netcd_server_has_leader 1")
        && metrics.contains(&format!("\netcd_server_is_leader {}", u8::from(is_leader))))
}

impl Call {
    fn method(self) -> &'static str {
        match self {
            Call::Get { .. } | Call::List => "/etcdserverpb.KV/Range",
            Call::Set | Call::Create => "/etcdserverpb.KV/Put",
            Call::Multi => "/etcdserverpb.KV/Txn",
        }
    }

    fn request(self, number: usize, size: usize) -> Vec<u8> {
        let (key, first) = (number % KEYS, number % (KEYS - 10));
        match self {
            Call::Get { is_linearizable: true } => key_field(1, key),
            Call::Get { .. } => [&key_field(1, key)[..], &SERIALIZABLE].concat(),
            Call::List => {
                [&key_field(1, first)[..], &key_field(2, first + 10), &SERIALIZABLE, &KEYS_ONLY]
                    .concat()
            }
            Call::Set => put(key, size),
            Call::Create => put(KEYS + number, size),
            Call::Multi => {
                (first..first + 10).flat_map(|key| field(2, &field(2, &put(key, size)))).collect()
            }
        }
    }
}

fn field(number: u8, bytes: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    put_bytes(&mut out, number, bytes);
    out
}

fn key_field(number: u8, key: usize) -> Vec<u8> {
    field(number, format!("/bench/key{key:08}").as_bytes())
}

fn put(key: usize, size: usize) -> Vec<u8> {
    [key_field(1, key), field(2, &vec![b'x'; size])].concat()
}

/// Loads one connection. Returns the latencies of the calls that end after `start`.
fn keep_busy(
    server: SocketAddr,
    connection: usize,
    load: Load,
    call: Call,
    start: Instant,
) -> Result<Histogram> {
    let mut requests =
        (connection..).step_by(load.connections).map(|it| call.request(it, load.size));
    let reply_min_bytes = if matches!(call, Call::Get { .. }) { load.size } else { 1 };
    let mut channel = Channel::connect(server, call.method(), CALL_TIMEOUT)?;
    let (mut sent, mut latencies) = (BTreeMap::new(), Histogram::default());
    let mut now = Instant::now();
    while now < start + load.duration {
        for request in requests.by_ref().take(load.depth - sent.len()) {
            sent.insert(channel.call(&request), now);
        }
        let ended = channel.exchange(reply_min_bytes)?;
        now = Instant::now();
        for stream in ended {
            let sent_at = sent.remove(&stream).context("etcd answers an unknown call")?;
            if now >= start {
                latencies.0.saturating_record((now - sent_at).as_nanos() as u64);
            }
        }
    }
    ensure!(!latencies.0.is_empty(), "etcd has answered no call");
    Ok(latencies)
}
