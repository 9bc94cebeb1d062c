//! `cargo xtask soak`: long mixed load with faults, a backup and feeds, in which nothing may grow.

mod load;
mod usage;

use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::process::{Command, ExitCode, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use conformance::faults::{Fault, inject_and_recover};
use conformance::{SUPER_AUTH, workload};
use testkit::ensemble::{Ensemble, HEARTBEAT_TIMEOUT, MyId};
use testkit::java::{ServerKind, ox_binary};
use testkit::poll;
use testkit::process::{free_port, loopback};

use crate::process::{Running, stdout_of};
use usage::Usage;

/// A restart would hide a leak, so only this server is killed, and the others are measured.
const RESTARTED: MyId = 3;
/// A leader uses more than a follower, so this server leads at every sample.
const LEADER: MyId = 1;
const FAULTS: [Fault; 9] = [
    Fault::PauseLeader,
    Fault::PauseOther,
    Fault::FillLeader,
    Fault::FillOther,
    Fault::CutLeader,
    Fault::CutOther,
    Fault::MuteLeader,
    Fault::DeafLeader,
    Fault::Slow,
];
const CLIENTS: usize = 6;
/// Undisturbed load before each sample.
const SETTLE_TIME: Duration = Duration::from_secs(8);
/// Created last, and awaited in the feed.
const LAST_NODE: &str = "/end-of-soak";

/// Options of `cargo xtask soak`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// How long. Caches and retention periods have to fill in the first quarter.
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u64).range(2..=100_000))]
    minutes: u64,
}

struct Site {
    ensemble: Ensemble,
    admin: Vec<SocketAddr>,
}

pub fn run(args: &Args) -> Result<ExitCode> {
    let mut site = Site::start()?;
    let outcome = site.soak(Duration::from_secs(60 * args.minutes));
    if outcome.is_err()
        && let Some(folder) = site.ensemble.keep_files()
    {
        eprintln!("{}{}", workload::FILES_KEPT, folder.display());
    }
    outcome.map(|()| ExitCode::SUCCESS)
}

impl Site {
    fn start() -> Result<Self> {
        let mut options = workload::options([ServerKind::Ox; 3])
            .with_links()
            .property(HEARTBEAT_TIMEOUT, 1400)
            .config("tickTime", 500)
            .config("initLimit", 60)
            .config("maxClientCnxns", 0)
            .config("autopurge.purgeInterval", "10s")
            .config("autopurge.snapRetainCount", 6)
            // The cache of recent changes is a share of this, and has to fill early.
            .config("oxkeeper.memoryLimit", "128m")
            .property("zookeeper.preAllocSize", 1024)
            .property("zookeeper.snapCount", 10_000);
        let admin = [free_port()?, free_port()?, free_port()?].map(loopback).to_vec();
        for (id, address) in (1..).zip(&admin) {
            options = options
                .config_of(id, "admin.enableServer", true)
                .config_of(id, "admin.serverAddress", address.ip())
                .config_of(id, "admin.serverPort", address.port());
        }
        Ok(Site { ensemble: options.start()?, admin })
    }

    fn command(&self, words: &str) -> Result<Command> {
        let admin = Vec::from_iter(self.admin.iter().map(SocketAddr::to_string)).join(",");
        let mut command = Command::new(ox_binary()?);
        command.args(words.split(' ')).args(["--admin", &admin]);
        command.arg(format!("--auth=digest:{}", SUPER_AUTH.escape_ascii()));
        Ok(command)
    }

    fn soak(&mut self, duration: Duration) -> Result<()> {
        load::prepare(&mut self.ensemble.client(LEADER)?)?;
        let folder = tempfile::tempdir()?;
        let destination = folder.path().join("backup");
        let mut backup = self.command("backup --follow --keep=3m")?;
        let backup = Running(backup.arg("--to").arg(&destination).spawn()?);
        let (feed, changes) = self.follow_feed()?;
        let (mut usage, pids) = (Usage::default(), self.ensemble.pids());
        usage.watch("leader", pids[0], Some(self.ensemble.data_dir(1)));
        usage.watch("follower", pids[1], Some(self.ensemble.data_dir(2)));
        usage.watch("backup", backup.0.id(), Some(&destination));
        usage.watch("feed", feed.0.id(), None);

        let (servers, stop) = (&self.ensemble.addrs(), &AtomicBool::new(false));
        let (faults, requests) = thread::scope(|scope| {
            let start = |number| scope.spawn(move || load::run(number, servers, stop));
            let clients = Vec::from_iter((0..CLIENTS).map(start));
            let faults = self.inject_faults(duration, &mut usage);
            stop.store(true, Ordering::Relaxed);
            let requests = clients.into_iter().map(|it| it.join().expect("no client panics"));
            (faults, requests.sum::<Result<u64>>())
        });
        let (faults, requests) = (faults?, requests?);

        let mut client = self.ensemble.client(LEADER)?;
        let is_idle = || load::has_no_ephemerals(&mut client);
        ensure!(
            poll::try_holds_within(poll::TIMEOUT, is_idle)?,
            "ephemerals outlive their sessions"
        );
        client.create(LAST_NODE, b"", 0)?;
        let changes =
            changes.recv_timeout(poll::TIMEOUT).context("the feed lacks the last write")?;
        crate::backup::await_zxid(&destination, client.ping()?)?;
        drop(backup);
        stdout_of(Command::new(ox_binary()?).args(["backup", "verify"]).arg(&destination))?;
        let mut findings = usage.report();
        workload::compare(&mut self.ensemble, &mut findings)?;
        ensure!(findings.is_empty(), "{}", findings.join("\n"));
        println!("\n{faults} faults, {requests} requests answered, {changes} changes in the feed.");
        Ok(())
    }

    /// The receiver gets the number of changes before [`LAST_NODE`].
    fn follow_feed(&self) -> Result<(Running, Receiver<usize>)> {
        let mut feed = Running(self.command("changes / --follow")?.stdout(Stdio::piped()).spawn()?);
        let output = BufReader::new(feed.0.stdout.take().context("no pipe")?);
        let (sender, receiver) = channel();
        thread::spawn(move || {
            let count = output.lines().map_while(Result::ok).position(|it| it.contains(LAST_NODE));
            count.map(|count| sender.send(count))
        });
        Ok((feed, receiver))
    }

    /// Returns how many there were.
    fn inject_faults(&mut self, duration: Duration, usage: &mut Usage) -> Result<u64> {
        let (start, mut faults) = (Instant::now(), 0);
        for (round, fault) in
            (0..).zip(FAULTS.into_iter().cycle()).take_while(|_| start.elapsed() < duration)
        {
            eprintln!("{} s: {fault:?}", start.elapsed().as_secs());
            // This consumer goes away without a word.
            let feed = self.command("changes / --follow --data")?.stdout(Stdio::null()).spawn();
            let feed = Running(feed?);
            let leader = self.ensemble.wait_for_leader()?;
            inject_and_recover(&mut self.ensemble, fault, leader, round)?;
            drop(feed);
            match round % 4 {
                0 => self.ensemble.wipe(RESTARTED)?,
                _ => self.ensemble.kill(RESTARTED),
            }
            self.ensemble.start(RESTARTED)?;
            self.ensemble.wait_until_all_serve()?;
            faults += 2;
            if self.ensemble.wait_for_leader()? != LEADER {
                stdout_of(&mut self.command(&format!("member transfer-leader {LEADER}"))?)?;
            }
            thread::sleep(SETTLE_TIME);
            usage.sample()?;
        }
        Ok(faults)
    }
}
