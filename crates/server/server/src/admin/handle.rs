//! The interface through which the admin server and the four-letter words access a server.

use std::io::{self, Read};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::sync::{Arc, MutexGuard, OnceLock, RwLockReadGuard, mpsc};
use std::time::{Duration, Instant};

use admin_types::query::Query;
use admin_types::report::Report;
use config::Config;
use peer::auth::Rules;
use peer::{Input, Peer};
use proto::{SessionId, Zxid};
use tls::rustls::ClientConfig;
use tree::{DataTree, WatchListing, Watches};

use super::backup::snapshots::BackupSnapshots;
use super::figures::Figures;
use super::members::tls::MemberTls;
use super::version::Version;
use crate::access::{AccessLog, PasswordThrottle, Policy};
use crate::clients::{Clients, ConnInfo, FourLetterRequest, HttpCaller, IoMessage, load_report};
use crate::clock::Clock;
use crate::observe::backup_age::BackupAge;
use crate::observe::disk::DiskStatus;
use crate::observe::events::Events;
use crate::observe::memory::MemoryUsage;
use crate::observe::metrics::Metrics;
use crate::observe::path_stats::PathStats;
use crate::observe::slow_requests::SlowRequests;
use crate::observe::snapshot_status::SnapshotFile;
use crate::observe::stats::ServerStats;
use crate::pipeline::{ClientSink, CoreHandle, Restore, RestoreError};
use crate::shared::Shared;
use crate::status::{State, Status};

/// How long another thread may take to answer a query.
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(2);
/// Lets a waiting thread take the lock between two steps of a listing.
const STEP_PAUSE: Duration = Duration::from_micros(100);
/// Java's `ZooTrace` starts with client requests, server packets, sessions and warnings.
const TRACE_MASK: i64 = 306;

/// Facts that are fixed at start-up.
pub(crate) struct ServerInfo {
    pub(crate) version: Version,
    /// `version-2` below dataDir, absolute.
    pub(crate) snap_dir: PathBuf,
    /// `version-2` below dataLogDir, absolute.
    pub(crate) log_dir: PathBuf,
    /// -1 for none, as Java shows it.
    pub(crate) secure_client_port: i32,
}

/// A handle of a running server. Some methods block, so I/O threads must not use it.
pub(crate) struct ServerHandle {
    shared: Arc<Shared>,
    core: CoreHandle,
    clients: Arc<Clients>,
    info: ServerInfo,
    trace_mask: AtomicI64,
    admin_port: OnceLock<u16>,
    member_tls: MemberTls,
    backup_snapshots: BackupSnapshots,
    backup_age: BackupAge,
    figures: Figures,
}

impl ServerHandle {
    pub(crate) fn new(
        shared: Arc<Shared>,
        core: CoreHandle,
        clients: Arc<Clients>,
        info: ServerInfo,
    ) -> Self {
        let (trace_mask, admin_port) = (AtomicI64::new(TRACE_MASK), OnceLock::new());
        ServerHandle {
            shared,
            core,
            clients,
            info,
            trace_mask,
            admin_port,
            member_tls: MemberTls::default(),
            backup_snapshots: BackupSnapshots::default(),
            backup_age: BackupAge::default(),
            figures: Figures::default(),
        }
    }
}

/// Reads that wait for no other thread.
impl ServerHandle {
    pub(super) fn config(&self) -> &Config {
        &self.shared.config
    }

    pub(super) fn history(&self) -> &Arc<history::History> {
        &self.shared.history
    }

    pub(super) fn clock(&self) -> &Clock {
        &self.shared.clock
    }

    pub(super) fn password_checks(&self) -> &crate::access::PasswordChecks {
        &self.shared.password_checks
    }

    pub(super) fn rules(&self) -> &Rules {
        &self.shared.rules
    }

    pub(super) fn policy(&self) -> &Policy {
        &self.shared.policy
    }

    pub(super) fn access_log(&self) -> &AccessLog {
        &self.shared.access_log
    }

    pub(super) fn passwords(&self) -> &PasswordThrottle {
        &self.shared.passwords
    }

    pub(super) fn status(&self) -> &Status {
        &self.shared.status
    }

    pub(super) fn metrics(&self) -> &Metrics {
        &self.shared.metrics
    }

    pub(super) fn events(&self) -> &Events {
        &self.shared.events
    }

    pub(super) fn slow_requests(&self) -> &SlowRequests {
        &self.shared.slow_requests
    }

    pub(super) fn figures(&self) -> &Figures {
        &self.figures
    }

    pub(super) fn memory(&self) -> &MemoryUsage {
        &self.shared.memory
    }

    pub(super) fn disk(&self) -> &DiskStatus {
        &self.shared.disk
    }

    pub(super) fn stats(&self) -> &ServerStats {
        &self.shared.stats
    }

    pub(super) fn tree(&self) -> RwLockReadGuard<'_, DataTree> {
        self.shared.tree()
    }

    pub(super) fn watches(&self) -> MutexGuard<'_, Watches> {
        self.shared.watches()
    }

    pub(super) fn version(&self) -> &Version {
        &self.info.version
    }

    pub(super) fn snap_dir(&self) -> &Path {
        &self.info.snap_dir
    }

    pub(super) fn log_dir(&self) -> &Path {
        &self.info.log_dir
    }

    pub(super) fn client_port(&self) -> i32 {
        self.clients.port.load(Relaxed)
    }

    pub(super) fn secure_client_port(&self) -> i32 {
        self.info.secure_client_port
    }

    /// Set once the port is open.
    pub(super) fn admin_port(&self) -> &OnceLock<u16> {
        &self.admin_port
    }

    pub(super) fn connection_count(&self) -> u32 {
        self.clients.connections.count()
    }

    pub(super) fn connection_drop_probability(&self) -> f64 {
        self.clients.throttle.drop_chance()
    }

    pub(super) fn tls_handshakes(&self) -> i64 {
        self.clients.tls.as_ref().map_or(0, |tls| tls.handshakes.load(Relaxed))
    }

    pub(super) fn path_stats(&self) -> Option<&PathStats> {
        self.clients.path_stats.as_ref()
    }

    pub(super) fn newest_snapshot(&self) -> Option<SnapshotFile> {
        self.shared.snapshots.newest(self.snap_dir())
    }

    pub(super) fn last_written_snapshot(&self) -> Option<Zxid> {
        self.shared.snapshots.last_written()
    }

    pub(super) fn backup_snapshots(&self) -> &BackupSnapshots {
        &self.backup_snapshots
    }

    pub(super) fn backup_age(&self) -> &BackupAge {
        &self.backup_age
    }

    /// It can be read and set for compatibility; nothing is traced.
    pub(super) fn trace_mask(&self) -> &AtomicI64 {
        &self.trace_mask
    }
}

/// Queries and commands for other threads.
impl ServerHandle {
    /// All connections, by id.
    pub(super) fn connections(&self) -> Vec<ConnInfo> {
        let (reply, replies) = mpsc::channel();
        self.clients.broadcast(|| IoMessage::Describe(reply.clone()));
        drop(reply);
        let mut connections = Vec::new();
        while let Ok(some) = replies.recv_timeout(QUERY_TIMEOUT) {
            connections.extend(some);
        }
        connections.sort_unstable_by_key(|info| info.id);
        connections
    }

    /// All data watches. The tables are locked for one step at a time.
    pub(super) fn list_watches(&self) -> WatchListing {
        let mut listing = WatchListing::default();
        while listing.step(&self.watches()) {
            std::thread::sleep(STEP_PAUSE);
        }
        listing
    }

    /// The ephemerals of each session. The tree is locked for one session at a time.
    pub(super) fn list_ephemerals(&self) -> Vec<(SessionId, Vec<String>)> {
        let sessions: Vec<_> = self.tree().sessions_with_ephemerals().collect();
        sessions.into_iter().map(|id| (id, self.tree().ephemerals(id).collect())).collect()
    }

    pub(super) fn load_report(&self, query: &Query) -> Report {
        load_report(&self.shared, &self.clients, query)
    }

    /// `None` if the core does not answer in time.
    pub(super) fn query_core<T: Send + 'static>(
        &self,
        query: impl FnOnce(&Peer) -> T + Send + 'static,
    ) -> Option<T> {
        // The core does not run before the data is loaded.
        if self.status().state() == State::Starting {
            return None;
        }
        let (reply, result) = mpsc::channel();
        // The caller may have timed out.
        self.core.inspect(move |peer| drop(reply.send(query(peer))));
        result.recv_timeout(QUERY_TIMEOUT).ok()
    }

    /// Asks the core until it has an answer.
    pub(super) fn poll_core<T: Send + 'static>(
        &self,
        timeout: Duration,
        query: impl Fn(&Peer) -> Option<T> + Copy + Send + 'static,
    ) -> Option<T> {
        let deadline = Instant::now() + timeout;
        loop {
            let found = self.query_core(query).flatten();
            if found.is_some() || Instant::now() >= deadline {
                return found;
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// For the secure client ports of the other members.
    pub(super) fn member_tls(&self) -> Result<Arc<ClientConfig>, String> {
        self.member_tls.get(self.config())
    }

    /// Opens a client connection that counts as the caller's.
    pub(super) fn connect_as(&self, caller: HttpCaller) -> io::Result<TcpStream> {
        self.clients.connect_as(caller)
    }

    /// Queues an input for the core.
    pub(super) fn post(&self, input: Input) {
        self.core.post(input);
    }

    /// Closes a client's connection; its session stays valid.
    pub(super) fn close_connection(&self, conn: peer::ConnId) {
        self.clients.send(conn.io(), IoMessage::Close(conn));
    }

    /// Resets the counters of all connections, or of those on one kind of port.
    pub(super) fn reset_connections(&self, are_secure: Option<bool>) {
        self.clients.broadcast(|| IoMessage::ResetStats { are_secure });
    }

    pub(super) fn reset_server(&self) {
        self.shared.stats.reset();
        self.shared.metrics.reset();
    }

    /// Takes a new snapshot and waits for it.
    pub(super) fn take_snapshot(&self) -> Result<SnapshotFile, String> {
        if self.status().is_read_only() {
            return Err("the server is read-only until it has a leader again".to_owned());
        }
        let request = || self.core.post(Input::SnapshotWanted);
        self.shared.snapshots.take(request, || self.status().is_serving())
    }

    /// See [`Restore`].
    pub(super) fn restore(
        &self,
        snapshot: Box<dyn Read + Send>,
        is_administrator: bool,
    ) -> Result<Zxid, RestoreError> {
        let (shared, core, io_threads) = (&*self.shared, &self.core, self.clients.io_threads());
        let snap_dir = self.snap_dir();
        Restore { shared, core, snap_dir, io_threads, is_administrator }.run(snapshot, || {
            self.clients.disconnect_all();
            // The replies come after the disconnect, which was sent first.
            drop(self.connections());
        })
    }

    /// Answers four-letter words with `answer` for the life of the process.
    pub(super) fn serve_four_letter(&self, answer: impl Fn(&FourLetterRequest) -> String) {
        let mut requests = Vec::new();
        loop {
            self.clients.four_letter.take(&mut requests, None);
            for request in requests.drain(..) {
                let (conn, answer) = (request.conn, answer(&request).into_bytes());
                self.clients.send(conn.io(), IoMessage::Word { conn, answer });
            }
        }
    }
}
