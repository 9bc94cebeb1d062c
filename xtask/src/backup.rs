//! `cargo xtask bench-backup` and `cargo xtask restore-points`.

use std::io::{self, BufReader};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};
use std::time::{Duration, Instant};
use std::{fs, thread};

use anyhow::{Context, Result, anyhow, ensure};
use conformance::{recovery, restore_points};
use proto::{OpCode, Zxid};
use serde_json::Value;
use testkit::client::request::{self, Part};
use testkit::client::{Client, Hello};
use testkit::java::{ServerKind, ServerOptions, ox_binary};
use testkit::process::{ServerProcess, free_port, loopback};

use crate::bench::median;
use crate::process::{Running, stdout_of};

const CONSUMERS: usize = 10;
const BATCH_NODES: usize = 1000;
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(60);

/// Options of `cargo xtask restore-points`.
#[derive(Debug, clap::Args)]
pub struct ProofArgs {
    /// How many points are restored.
    #[arg(long, default_value_t = 1000)]
    points: usize,
    /// Decides the requests and the points.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// The member whose data directory half of the points come from: ox or java.
    #[arg(long, default_value = "java")]
    member: ServerKind,
}

/// Options of `cargo xtask recovery`.
#[derive(Debug, clap::Args)]
pub struct RecoveryArgs {
    /// The first seed.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// How many seeds are run, each on a new ensemble.
    #[arg(long, default_value_t = 30)]
    seeds: u64,
    /// The steps of each.
    #[arg(long, default_value_t = 200)]
    steps: usize,
}

/// Options of `cargo xtask bench-backup`.
#[derive(Debug, clap::Args)]
pub struct BenchArgs {
    /// Nodes of 100 bytes to restore; a hundredth of them is undeleted.
    #[arg(long, default_value_t = 1_000_000)]
    nodes: usize,
    /// The length of each run of writes.
    #[arg(long, default_value_t = 4)]
    seconds: u32,
    /// Runs with and without readers.
    #[arg(long, default_value_t = 3)]
    runs: usize,
    /// Bytes of each write.
    #[arg(long, default_value_t = 100)]
    size: usize,
}

/// Exit code 1 at the first point that differs from the model.
pub fn prove(args: &ProofArgs) -> Result<ExitCode> {
    let ProofArgs { points, seed, member: third_member } = *args;
    let options = restore_points::Options { seed, requests: 4500, points, third_member };
    restore_points::run(options).map_err(|error| anyhow!(error))?;
    println!("{points} restore points equal the model (seed {seed})");
    Ok(ExitCode::SUCCESS)
}

/// Exit code 1 at the first command whose result differs from the model.
pub fn recover(args: &RecoveryArgs) -> Result<ExitCode> {
    for seed in args.seed..args.seed + args.seeds {
        let counts = recovery::run(seed, args.steps).map_err(|error| anyhow!(error))?;
        println!("seed {seed}: [succeeded, failed] {counts:?}");
    }
    Ok(ExitCode::SUCCESS)
}

/// Prints a Markdown table.
pub fn bench(args: &BenchArgs) -> Result<ExitCode> {
    ensure!(args.runs > 0, "--runs must be at least 1");
    println!("| Measure | Result | Target |\n| --- | --- | --- |");
    for (connections, depth) in [(10, 1), (32, 16)] {
        let load = Load { args, connections, depth };
        let (mut rates, mut lag) = ([const { Vec::new() }; 3], Duration::ZERO);
        for _ in 0..args.runs {
            for (rates, readers) in rates.iter_mut().zip([None, Some(0), Some(CONSUMERS)]) {
                let measured = load.measure(readers)?;
                rates.push(measured.0);
                lag = lag.max(measured.1);
            }
        }
        let [alone, backup, all] = rates.map(median);
        let name = format!("{connections}x{depth} writes of {} bytes", args.size);
        let cost = |rate: f64| format!("{rate:.0}/s ({:+.1} %)", 100.0 * (rate / alone - 1.0));
        println!("| {name} | {alone:.0}/s | |");
        println!("| with a backup | {} | |", cost(backup));
        println!(
            "| with a backup and {CONSUMERS} feed consumers | {} | at most 15 % less |",
            cost(all)
        );
        println!("| highest lag of the backup | {:.2} s | 1 s |", lag.as_secs_f64());
    }
    restore_and_undelete(args.nodes)?;
    Ok(ExitCode::SUCCESS)
}

pub(crate) struct Server {
    pub process: ServerProcess,
    pub admin_port: u16,
}

impl Server {
    pub fn start() -> Result<Self> {
        Server::start_with(ServerOptions::new())
    }

    pub fn start_with(options: ServerOptions) -> Result<Self> {
        let admin_port = free_port()?;
        let options = options
            .property("zookeeper.admin.enableServer", true)
            .config("admin.serverAddress", "127.0.0.1")
            .config("admin.serverPort", admin_port);
        Ok(Server { process: options.start(ServerKind::Ox)?, admin_port })
    }

    fn command(&self, name: &str) -> Result<Command> {
        let mut command = Command::new(ox_binary()?);
        command.args([name, "--admin", &loopback(self.admin_port).to_string()]);
        Ok(command)
    }

    pub fn client(&self) -> Result<Client> {
        Ok(Client::connect(self.process.client_addr(), &Hello::default())?)
    }

    /// The body of a successful response to a caller with the server's token. The server must have
    /// the default data directory.
    pub fn request(&self, target: &str) -> Result<BufReader<TcpStream>> {
        let file = self.process.folder().join("data/version-2/oxkeeper.token");
        let line = fs::read_to_string(file).context("cannot read the server's token")?;
        let header = line.trim_end().split_once(": ").context("the token is no header")?;
        let response = testkit::http::open(loopback(self.admin_port), target, &[header], None)?;
        ensure!(response.status == 200, "{target} answered {}", response.status);
        Ok(response.body)
    }

    /// The consumer reads until the server is gone.
    fn start_consumer(&self) -> Result<()> {
        let feed = self.request("/changes?path=/&follow=true")?;
        thread::spawn(move || {
            io::copy(&mut BufReader::with_capacity(256 << 10, feed), &mut io::sink())
        });
        Ok(())
    }
}

struct Load<'a> {
    args: &'a BenchArgs,
    connections: usize,
    depth: usize,
}

impl Load<'_> {
    /// Writes per second and the highest lag, with a backup and so many consumers, or with neither.
    fn measure(&self, consumers: Option<usize>) -> Result<(f64, Duration)> {
        let server = Server::start()?;
        let (backup, mut client) = (server.process.folder().join("backup"), server.client()?);
        let mut follower = None;
        if let Some(consumers) = consumers {
            let mut command = server.command("backup")?;
            command.args(["--follow", "--to"]).arg(&backup).stderr(Stdio::null());
            follower = Some(Running(command.spawn()?));
            await_zxid(&backup, client.ping()?)?;
            (0..consumers).try_for_each(|_| server.start_consumer())?;
        }
        let mut command = Command::new(ox_binary()?);
        command.args(["bench", "--json", "--keep", "--workload=set", "--warmup=0.5"]).args([
            format!("--servers={}", server.process.connect_string()),
            format!("--connections={}", self.connections),
            format!("--depth={}", self.depth),
            format!("--size={}", self.args.size),
            format!("--duration={}", self.args.seconds),
        ]);
        let load = thread::spawn(move || succeed(&mut command));
        let mut lag = Duration::ZERO;
        // Each sample begins right after a write of the backup, which is the worst moment.
        while follower.is_some() && !load.is_finished() {
            lag = lag.max(await_zxid(&backup, client.ping()?)?);
        }
        let report = load.join().map_err(|_| anyhow!("the load panicked"))??;
        let report: Value = serde_json::from_str(&report.0)?;
        Ok((report["ops_per_second"].as_f64().context("the load has no result")?, lag))
    }
}

/// How long it takes until the backup has the transaction.
pub(crate) fn await_zxid(backup: &Path, zxid: Zxid) -> Result<Duration> {
    let began = Instant::now();
    let last = || {
        let manifest = fs::read_to_string(backup.join("manifest")).ok()?;
        let json: Value = serde_json::from_str(manifest.split_once('\n')?.1).ok()?;
        i64::from_str_radix(json["ranges"][0]["last"].as_str()?.get(2..)?, 16).ok()
    };
    loop {
        thread::sleep(Duration::from_millis(10));
        if last() >= Some(zxid.0) {
            return Ok(began.elapsed());
        }
        ensure!(began.elapsed() < CATCH_UP_TIMEOUT, "the backup does not reach {zxid}");
    }
}

fn restore_and_undelete(nodes: usize) -> Result<()> {
    let server = Server::start()?;
    let (folder, mut client) = (server.process.folder(), server.client()?);
    let deleted = nodes / 100;
    populate(&mut client, "/app", deleted)?;
    populate(&mut client, "/rest", nodes - deleted)?;
    let (backup, restored) = (folder.join("backup"), folder.join("restored"));
    let (_, took) = succeed(server.command("backup")?.arg("--to").arg(&backup))?;
    println!("| back up {nodes} nodes | {took:.2} s | |");
    let mut restore = Command::new(ox_binary()?);
    let (_, took) =
        succeed(restore.args(["restore", "--from"]).arg(&backup).arg("--data-dir").arg(&restored))?;
    let started = ServerOptions::new().data_dir(&restored).start(ServerKind::Ox)?.start_took();
    println!("| restore {nodes} nodes | {took:.2} s | 10 s |");
    println!("| start a server on them | {:.2} s | |", started.as_secs_f64());
    let servers = server.process.connect_string();
    succeed(Command::new(ox_binary()?).args(["cli", "-server", &servers, "deleteall", "/app"]))?;
    let (_, took) = succeed(server.command("undelete")?.args(["--yes", "/app"]))?;
    let children = server.client()?.get_children("/app", false)?.len();
    ensure!(children == deleted, "{children} of {deleted} nodes came back");
    println!("| undelete {deleted} nodes among {nodes} | {took:.2} s | 2 s |");
    Ok(())
}

pub(crate) fn populate(client: &mut Client, parent: &str, count: usize) -> Result<()> {
    client.create(parent, b"", 0)?;
    let acl = request::open_acl();
    for first in (0..count).step_by(BATCH_NODES) {
        let create = |number| {
            let path = format!("{parent}/node-{number}");
            Part::new(OpCode::Create, request::create(Some(&path), Some(&[7; 100]), Some(&acl), 0))
        };
        client.multi(&(first..count.min(first + BATCH_NODES)).map(create).collect::<Vec<_>>())?;
    }
    Ok(())
}

/// Standard output, and the seconds that the command took.
fn succeed(command: &mut Command) -> Result<(String, f64)> {
    let began = Instant::now();
    Ok((stdout_of(command)?, began.elapsed().as_secs_f64()))
}
