//! The servers of a row, under a memory cap.

use std::fs;
use std::net::SocketAddr;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;
use testkit::java::ServerOptions;
use testkit::process::{ProcessUsage, ServerProcess, free_port, loopback};

use super::seed::{self, Shape};
use super::{Run, wire};

/// The credentials of the superuser, and their digest.
pub const SUPERUSER: &str = "super:secret";
const SUPERUSER_DIGEST: &str = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=";
/// Java needs most of it for the large tree.
const HEAP_MB: u32 = 8000;
const CAP_BYTES: u64 = 10_000_000_000;
const START_TIMEOUT: Duration = Duration::from_secs(240);
const SETTLE_STEP: Duration = Duration::from_millis(500);
const SAMPLE_INTERVAL: Duration = Duration::from_millis(50);

/// The options that all rows share.
pub fn options(run: &Run<'_>) -> ServerOptions {
    run.side
        .options
        .clone()
        .config("maxSessionTimeout", wire::SESSION_TIMEOUT_MS)
        .property("zookeeper.DigestAuthenticationProvider.superDigest", SUPERUSER_DIGEST)
        // zkServer.sh, too, ends a JVM whose heap is full.
        .env("JAVA_TOOL_OPTIONS", "-XX:+ExitOnOutOfMemoryError")
        .heap_mb(HEAP_MB)
        .start_timeout(START_TIMEOUT)
}

/// A standalone server that writes no snapshot unless it is asked to.
pub struct Server {
    // Dropped in this order: the cap must not outlive the process id.
    cap: Option<MemoryCap>,
    process: ServerProcess,
    data: TempDir,
    pub addr: SocketAddr,
    pub admin: Option<SocketAddr>,
}

impl Server {
    pub fn start(run: &Run<'_>) -> Result<Self> {
        Self::start_with(run, options(run), None)
    }

    /// With a seeded tree, if any, and then once the server is idle.
    pub fn start_with(run: &Run<'_>, options: ServerOptions, tree: Option<Shape>) -> Result<Self> {
        let data = tempfile::Builder::new().prefix("isolation-").tempdir()?;
        if let Some(shape) = tree {
            seed::write(data.path(), shape).context("cannot write the tree")?;
        }
        let options = options.data_dir(data.path()).property("zookeeper.snapCount", 100_000_000);
        let process = options.start(run.side.kind)?;
        let cap = Some(MemoryCap::watch(process.pid(), CAP_BYTES));
        let server = Server { cap, addr: process.client_addr(), process, data, admin: None };
        if tree.is_some() {
            server.settle()?;
        }
        Ok(server)
    }

    /// With a seeded tree and an admin server.
    pub fn start_with_admin(run: &Run<'_>, tree: Shape) -> Result<Self> {
        let admin = loopback(free_port()?);
        let options = options(run)
            .property("zookeeper.admin.enableServer", true)
            .property("zookeeper.admin.serverAddress", admin.ip())
            .property("zookeeper.admin.serverPort", admin.port())
            .property("zookeeper.admin.snapshot.enabled", true);
        Ok(Server { admin: Some(admin), ..Self::start_with(run, options, Some(tree))? })
    }

    /// Kills the server, and returns how long it takes until it serves again.
    pub fn restart(&mut self) -> Result<Duration> {
        self.cap = None;
        self.process.kill();
        self.process.start_again()?;
        self.cap = Some(MemoryCap::watch(self.process.pid(), CAP_BYTES));
        Ok(self.process.start_took())
    }

    pub fn usage(&self) -> Result<ProcessUsage> {
        let usage = self.process.usage().ok().filter(|usage| usage.rss_bytes > 0);
        usage.context("the server has died")
    }

    /// Waits until the snapshot that a server writes at its start is on the disk.
    fn settle(&self) -> Result<()> {
        let deadline = Instant::now() + START_TIMEOUT;
        let folder = self.data.path().join("version-2");
        let files = || -> Result<Vec<_>> {
            let entries = fs::read_dir(&folder)?.flatten();
            Ok(entries.filter_map(|it| Some((it.path(), it.metadata().ok()?.len()))).collect())
        };
        loop {
            let (before, usage) = (files()?, self.usage()?);
            thread::sleep(SETTLE_STEP);
            if files()? == before && self.usage()?.cpu_since(&usage) < SETTLE_STEP / 10 {
                // Java does not sync that snapshot, and its writeback would slow the log.
                return before
                    .iter()
                    .try_for_each(|(path, _)| Ok(fs::File::open(path)?.sync_all()?));
            }
            ensure!(Instant::now() < deadline, "the server is still busy long after its start");
        }
    }
}

/// Kills a process whose resident memory exceeds a cap, as a container runtime would.
pub struct MemoryCap {
    stop: Sender<()>,
    thread: Option<JoinHandle<u64>>,
}

impl MemoryCap {
    /// The processes must be children that are not waited for while the cap exists.
    pub fn watch(pids: impl IntoIterator<Item = u32>, cap_bytes: u64) -> Self {
        let pids: Vec<u32> = pids.into_iter().collect();
        let (stop, stopped) = mpsc::channel();
        let thread = thread::spawn(move || {
            let mut peak_bytes = 0;
            loop {
                let is_last =
                    stopped.recv_timeout(SAMPLE_INTERVAL) != Err(RecvTimeoutError::Timeout);
                for pid in &pids {
                    peak_bytes = peak_bytes.max(enforce(*pid, cap_bytes));
                }
                if is_last {
                    return peak_bytes;
                }
            }
        });
        MemoryCap { stop, thread: Some(thread) }
    }

    /// Ends the cap, and returns the highest resident memory of any of the processes.
    pub fn finish(&mut self) -> u64 {
        let _ = self.stop.send(());
        self.thread.take().and_then(|thread| thread.join().ok()).unwrap_or(0)
    }
}

impl Drop for MemoryCap {
    fn drop(&mut self) {
        self.finish();
    }
}

/// Returns the peak resident memory of the process.
fn enforce(pid: u32, cap_bytes: u64) -> u64 {
    let peak_bytes = ProcessUsage::of(pid).map_or(0, |usage| usage.rss_peak_bytes);
    if peak_bytes > cap_bytes
        && let Some(pid) = Pid::from_raw(pid as i32)
    {
        // It may have ended meanwhile.
        let _ = kill_process(pid, Signal::KILL);
    }
    peak_bytes
}
