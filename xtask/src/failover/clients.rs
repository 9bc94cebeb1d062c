//! Drives the programs of `interop/failover`, which only relay requests and results.
//!
//! A session is named by the path of its node. The commands are `open PATH SERVER TIMEOUT_MS`,
//! `cycle PATH NUMBER` (see [`super::session`]) and `close PATH`. A report is the path and one of
//! `opened`, `read VERSION`, `set VERSION`, `created PATH`, `changed` (the watch fired),
//! `state STATE`, `error TEXT` and `deposed` (the latch lost its leadership).

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow};
use testkit::ensemble::TIMEOUT;

use super::program::{self, Program};
use super::session::Session;

/// A server keeps a connection for a third of this, which must cover a failover on a busy machine.
pub const SESSION_TIMEOUT_MS: u32 = 30_000;
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// One client library and its sessions.
pub struct Client {
    pub name: &'static str,
    pub sessions: BTreeMap<String, Session>,
    has_latch: bool,
    orders_events: bool,
    program: Program,
}

pub fn start_all() -> Result<Vec<Client>> {
    Ok(vec![
        Client { has_latch: true, ..Client::start("curator", program::java("CuratorClient")?)? },
        Client::start("c", program::c_client())?,
        // It calls watchers and completions on different threads.
        Client { orders_events: false, ..Client::start("kazoo", program::kazoo())? },
    ])
}

/// Keeps requests in flight during `action`, and then until every session has completed a cycle
/// that began after it, or has noticed a failure.
pub fn under_load(clients: &mut [Client], action: impl FnOnce() -> Result<()>) -> Result<()> {
    let is_over = &AtomicBool::new(false);
    thread::scope(|scope| {
        let drivers: Vec<_> =
            clients.iter_mut().map(|client| scope.spawn(move || client.drive(is_over))).collect();
        let result = action();
        is_over.store(true, Relaxed);
        for driver in drivers {
            driver.join().map_err(|_| anyhow!("the driver of a client panicked"))??;
        }
        result
    })
}

impl Client {
    fn start(name: &'static str, command: Command) -> Result<Self> {
        let program = Program::start(name, command)?;
        let sessions = BTreeMap::new();
        Ok(Client { name, sessions, has_latch: false, orders_events: true, program })
    }

    /// The node at `path` must be new.
    pub fn open(&mut self, path: String, server: SocketAddr) -> Result<()> {
        self.program.send(&format!("open {path} {server} {SESSION_TIMEOUT_MS}"))?;
        self.sessions.insert(path, Session::new(self.orders_events));
        Ok(())
    }

    pub fn close_all(&mut self) -> Result<()> {
        let mut paths = std::mem::take(&mut self.sessions).into_keys();
        paths.try_for_each(|path| self.program.send(&format!("close {path}")))
    }

    /// Whether the application was told of a lost connection.
    pub fn has_noticed(&self, session: &Session) -> bool {
        session.has_changed_state && (session.has_lost_latch || !self.has_latch)
    }

    fn drive(&mut self, is_over: &AtomicBool) -> Result<()> {
        while !is_over.load(Relaxed) {
            self.step()?;
        }
        let deadline = Instant::now() + TIMEOUT;
        let marks: Vec<_> =
            self.sessions.iter().map(|(path, session)| (path.clone(), session.sent())).collect();
        for (path, sent) in marks {
            while self.sessions[&path].done() <= sent && !self.has_noticed(&self.sessions[&path]) {
                if Instant::now() > deadline {
                    self.record(&format!("{path} no progress"))?;
                    break;
                }
                self.step()?;
            }
        }
        Ok(())
    }

    fn step(&mut self) -> Result<()> {
        self.program.poll(POLL_INTERVAL)?.map_or(Ok(()), |line| self.record(&line))
    }

    fn record(&mut self, line: &str) -> Result<()> {
        let parts = line.split_once(' ').filter(|(path, _)| path.starts_with('/'));
        let (path, report) = parts.with_context(|| format!("{} reports '{line}'", self.name))?;
        // A session that is being closed still reports.
        let Some(session) = self.sessions.get_mut(path) else { return Ok(()) };
        session.record(report);
        while let Some(number) = session.next_cycle() {
            self.program.send(&format!("cycle {path} {number}"))?;
        }
        Ok(())
    }
}
