//! A server with the data that the jobs work on.

use std::fs::{self, File};
use std::net::SocketAddr;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use proto::OpCode;
use tempfile::TempDir;
use testkit::client::request::{self, Part};
use testkit::client::{Client, Hello};
use testkit::java::{ServerOptions, java_class_path, ox_binary};
use testkit::process::{ProcessUsage, loopback};

use super::jobs::{Call, Job};
use super::link;
use crate::backup::Server;

const ROUND_TRIP: Duration = Duration::from_millis(10);
const VALUE: [u8; 100] = [b'v'; 100];
const INSTANCE: &[u8] = br#"{"name":"s","id":"i","address":"10.0.0.1","port":80,"registrationTimeUTC":1,"serviceType":"DYNAMIC"}"#;
/// The password is `secret`.
const SUPER_DIGEST: &str = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=";
/// A topic with ten partitions has this many nodes.
const TOPIC_NODES: usize = 22;
const EPHEMERAL_SEQUENTIAL: i32 = 3;
/// The session of the locks sends nothing while the jobs run.
const SESSION_TIMEOUT_MS: i32 = 3_600_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shape {
    Flat,
    /// Kafka's `TOPIC/partitions/N/state`.
    Bushy,
    /// The same in a data directory with one snapshot and one log for each topic.
    Old,
}

#[derive(Debug, Clone, Copy, Default)]
pub struct Cost {
    pub time: Duration,
    /// The most that the client had resident. A run of a few ms may show less.
    pub peak_bytes: u64,
}

pub struct Site {
    server: Server,
    far: SocketAddr,
    dir: TempDir,
    _locks: Client,
}

impl Site {
    pub fn new(shape: Shape, nodes: usize) -> Result<Self> {
        let options = ServerOptions::new()
            .full_speed()
            .config("maxSessionTimeout", SESSION_TIMEOUT_MS)
            .config("oxkeeper.console", "read-write")
            .config("oxkeeper.console.hosts", "test")
            .config("preAllocSize", 64)
            .config("admin.rateLimiterIntervalInMS", 0)
            .config("DigestAuthenticationProvider.superDigest", SUPER_DIGEST);
        let server = Server::start_with(options)?;
        let address = server.process.client_addr();
        let mut client = Client::connect(address, &Hello::with_timeout_ms(SESSION_TIMEOUT_MS))?;
        client.create("/one", b"", 0)?;
        for _ in 0..if shape == Shape::Old { nodes / TOPIC_NODES } else { 0 } {
            client.set_data("/", b"older", -1)?;
            server.request("/commands/snapshot?streaming=false")?;
        }
        create(&mut client, &tree(shape, nodes), &VALUE, 0)?;
        create_recipes(&mut client, nodes / TOPIC_NODES)?;
        let far = link::distant(address, ROUND_TRIP)?;
        let site = Site { server, far, dir: tempfile::tempdir()?, _locks: client };
        site.ox("export /t t.jsonl", false)?;
        site.ox("config pull /t pulled", false)?;
        let export = fs::read_to_string(site.dir.path().join("t.jsonl"))?;
        fs::write(site.dir.path().join("other.jsonl"), export.replace("vvvv", "wwww"))?;
        let script = (0..nodes / TOPIC_NODES).map(|number| format!("create /w/{number} v\n"));
        fs::write(
            site.dir.path().join("script.txt"),
            "create /w\n".to_owned() + &String::from_iter(script),
        )?;
        Ok(site)
    }

    /// `None` for a request to the API from afar, which only adds one round trip.
    pub fn run(&self, job: &Job, is_far: bool) -> Result<Option<Cost>> {
        if is_far && matches!(job.call, Call::Api(..)) {
            return Ok(None);
        }
        self.prepare(job)?;
        Ok(Some(match job.call {
            Call::Command(words) => self.ox(words, is_far)?,
            Call::Api(method, target) => self.request(method, target)?,
        }))
    }

    pub fn run_java(&self, job: &Job, is_far: bool) -> Result<Option<Cost>> {
        let Some(words) = job.java else { return Ok(None) };
        self.prepare(job)?;
        let mut command = Command::new("java");
        command.args(["-cp", &java_class_path()?, "org.apache.zookeeper.ZooKeeperMain", "-server"]);
        self.time(command.arg(self.address(is_far)).args(words.split(' '))).map(Some)
    }

    fn prepare(&self, job: &Job) -> Result<()> {
        let fresh = self.dir.path().join("fresh");
        if fresh.exists() {
            fs::remove_dir_all(fresh)?;
        }
        ["rm -rf /w"]
            .iter()
            .chain(job.prepare)
            .try_for_each(|words| self.ox(words, false).map(drop))
    }

    fn address(&self, is_far: bool) -> String {
        if is_far { self.far.to_string() } else { self.server.process.connect_string() }
    }

    fn ox(&self, words: &str, is_far: bool) -> Result<Cost> {
        let mut command = Command::new(ox_binary()?);
        command.args(words.split(' ')).env("XDG_STATE_HOME", self.dir.path().join("state"));
        command.env("OXKEEPER_SERVERS", self.address(is_far));
        self.time(command.env("OXKEEPER_AUTH", "digest:super:secret"))
    }

    fn time(&self, command: &mut Command) -> Result<Cost> {
        let errors = self.dir.path().join("errors");
        command.current_dir(&self.dir).stdin(Stdio::null()).stdout(Stdio::null());
        let began = Instant::now();
        let mut child = command.stderr(File::create(&errors)?).spawn()?;
        let pid = child.id();
        let has_ended = AtomicBool::new(false);
        let (status, cost) = thread::scope(|scope| {
            let peak = scope.spawn(|| peak_bytes(pid, &has_ended));
            let status = child.wait();
            let time = began.elapsed();
            has_ended.store(true, Relaxed);
            (status, Cost { time, peak_bytes: peak.join().unwrap_or(0) })
        });
        ensure!(status?.success(), "{command:?} has failed: {}", fs::read_to_string(errors)?);
        Ok(cost)
    }

    /// A search is continued to its end.
    fn request(&self, method: &str, target: &str) -> Result<Cost> {
        let body = match method {
            "PUT" => br#"{"acl":["world:anyone:cdrw"],"version":-1}"#.to_vec(),
            _ if target.starts_with("/api/import") => fs::read(self.dir.path().join("t.jsonl"))?,
            _ => Vec::new(),
        };
        let headers =
            [("Authorization", "digest super:secret"), ("Content-Type", "application/json")];
        let admin = loopback(self.server.admin_port);
        let began = Instant::now();
        let mut next = Some(target.to_owned());
        while let Some(page) = next {
            let answer = testkit::http::ask(admin, method, &page, &headers, &body);
            ensure!(answer.status == 200, "{page}: {}", answer.text());
            let search = target.starts_with("/api/search").then(|| answer.json());
            next = search.and_then(|it| Some(format!("{target}&cursor={}", it["next"].as_str()?)));
        }
        Ok(Cost { time: began.elapsed(), peak_bytes: 0 })
    }
}

fn peak_bytes(pid: u32, has_ended: &AtomicBool) -> u64 {
    let mut peak = 0;
    while !has_ended.load(Relaxed) {
        thread::sleep(Duration::from_millis(3));
        peak = ProcessUsage::of(pid).map_or(0, |usage| usage.rss_peak_bytes).max(peak);
    }
    peak
}

fn tree(shape: Shape, nodes: usize) -> Vec<String> {
    let mut paths = vec!["/t".to_owned()];
    if shape == Shape::Flat {
        paths.extend((0..nodes).map(|number| format!("/t/node-{number:07}")));
        return paths;
    }
    for topic in 0..nodes / TOPIC_NODES {
        let partitions = format!("/t/topic-{topic}/partitions");
        paths.extend([format!("/t/topic-{topic}"), partitions.clone()]);
        for number in 0..10 {
            paths
                .extend([format!("{partitions}/{number}"), format!("{partitions}/{number}/state")]);
        }
    }
    paths
}

/// One lock with so many waiters, and as many locks and services.
fn create_recipes(client: &mut Client, count: usize) -> Result<()> {
    let each = |path: &dyn Fn(usize) -> String| Vec::from_iter((0..count).map(path));
    create(client, &["/queue", "/locks", "/services"].map(str::to_owned), b"", 0)?;
    create(client, &each(&|number| format!("/locks/{number}")), b"", 0)?;
    create(client, &each(&|number| format!("/services/{number}")), b"", 0)?;
    create(client, &each(&|number| format!("/services/{number}/i")), INSTANCE, 0)?;
    create(client, &each(&|_| "/queue/lock-".to_owned()), b"host", EPHEMERAL_SEQUENTIAL)?;
    create(client, &each(&|number| format!("/locks/{number}/lock-")), b"host", EPHEMERAL_SEQUENTIAL)
}

fn create(client: &mut Client, paths: &[String], data: &[u8], flags: i32) -> Result<()> {
    let acl = request::open_acl();
    for some in paths.chunks(500) {
        let part = |path: &String| {
            Part::new(OpCode::Create, request::create(Some(path), Some(data), Some(&acl), flags))
        };
        client.multi(&Vec::from_iter(some.iter().map(part)))?;
    }
    Ok(())
}
