//! The interface through which the admin server and the four-letter words access a server.

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicI64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, MutexGuard, OnceLock, mpsc};
use std::time::{Duration, Instant};

use admin_types::query::Query;
use admin_types::report::Report;
use config::Config;
use crossbeam_utils::sync::ShardedLockReadGuard;
use peer::auth::Rules;
use peer::{Input, Peer};
use proto::{SessionId, Zxid};
use tls::rustls::ClientConfig;
use tree::{DataTree, EphemeralCursor, WatchListing, WatchSummary, Watches};

use super::member_tls::MemberTls;
use super::monitoring::figures::Figures;
use super::reload::Running;
use super::version::Version;
use crate::clients::{
    Clients, ConnInfo, FourLetterRequest, HandoverSink, HttpCaller, IoMessage, load_report,
};
use crate::clock::Clock;
use crate::memory::MemoryUsage;
use crate::observe::backup_age::BackupAge;
use crate::observe::disk::DiskStatus;
use crate::observe::events::Events;
use crate::observe::metrics::Metrics;
use crate::observe::snapshot_status::{SnapshotError, SnapshotFile};
use crate::observe::stats::ServerStats;
use crate::pipeline::{ClientSink, CoreHandle, Restore, RestoreError, history_id};
use crate::shared::Shared;
use crate::status::{State, Status};

/// How long another thread may take to answer a query.
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(2);
/// Lets a waiting thread take the lock between two steps of a listing.
const STEP_PAUSE: Duration = Duration::from_micros(100);
/// How many ephemerals a listing reads in one step.
const STEP_EPHEMERALS: usize = 4096;
/// Java's `ZooTrace` starts with client requests, server packets, sessions and warnings.
const TRACE_MASK: i64 = 306;

/// Facts that are fixed at start-up.
pub(crate) struct ServerInfo {
    pub(crate) version: Version,
    /// `version-2` below dataDir, absolute.
    pub(crate) snap_dir: PathBuf,
    /// `version-2` below dataLogDir, absolute.
    pub(crate) log_dir: PathBuf,
    /// The number of the TLS client port; -1 for none, as Java shows it.
    pub(crate) secure_client_port: i32,
}

/// A handle of a running server. Some methods block, so I/O threads must not use it.
pub struct ServerHandle {
    pub(super) shared: Arc<Shared>,
    core: CoreHandle,
    pub(super) clients: Arc<Clients>,
    pub(super) running: Running,
    info: ServerInfo,
    trace_mask: AtomicI64,
    admin_port: OnceLock<u16>,
    member_tls: MemberTls,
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
        ServerHandle {
            running: Running::new(&shared.config),
            shared,
            core,
            clients,
            info,
            trace_mask: AtomicI64::new(TRACE_MASK),
            admin_port: OnceLock::new(),
            member_tls: MemberTls::default(),
            backup_age: BackupAge::default(),
            figures: Figures::default(),
        }
    }
}

/// Methods that wait for no other thread.
impl ServerHandle {
    pub fn config(&self) -> &Config {
        &self.shared.config
    }

    pub fn history(&self) -> &Arc<history::History> {
        &self.shared.history
    }

    /// The time since the start, on the monotonic clock.
    pub fn uptime_ms(&self) -> i64 {
        self.shared.clock.monotonic_ms()
    }

    pub(crate) fn clock(&self) -> &Clock {
        &self.shared.clock
    }

    pub fn rules(&self) -> &Rules {
        &self.shared.rules
    }

    pub fn status(&self) -> &Status {
        &self.shared.status
    }

    pub(crate) fn metrics(&self) -> &Metrics {
        self.clients.publish_stats(&self.shared);
        &self.shared.metrics
    }

    pub(crate) fn events(&self) -> &Events {
        &self.shared.events
    }

    /// Sets the threshold of slow requests until the next reload or restart.
    pub fn set_slow_threshold(&self, threshold_ms: u32) {
        self.shared.set_slow_threshold(threshold_ms);
    }

    pub(crate) fn figures(&self) -> &Figures {
        &self.figures
    }

    pub(crate) fn memory(&self) -> &MemoryUsage {
        &self.shared.memory
    }

    pub(crate) fn disk(&self) -> &DiskStatus {
        &self.shared.disk
    }

    pub(crate) fn stats(&self) -> &ServerStats {
        self.clients.publish_stats(&self.shared);
        &self.shared.stats
    }

    pub fn tree(&self) -> ShardedLockReadGuard<'_, DataTree> {
        self.shared.tree()
    }

    pub(crate) fn watches(&self) -> MutexGuard<'_, Watches> {
        self.shared.watches()
    }

    /// The numbers of data watches, of their paths and of their connections.
    pub fn watch_summary(&self) -> WatchSummary {
        self.watches().summary()
    }

    /// The number of watches of all kinds.
    pub fn watch_count(&self) -> usize {
        self.watches().watch_count()
    }

    pub fn version(&self) -> &Version {
        &self.info.version
    }

    pub fn snap_dir(&self) -> &Path {
        &self.info.snap_dir
    }

    pub fn log_dir(&self) -> &Path {
        &self.info.log_dir
    }

    pub fn client_port(&self) -> i32 {
        self.clients.port.load(Relaxed)
    }

    pub fn secure_client_port(&self) -> i32 {
        self.info.secure_client_port
    }

    /// The number of the admin port; 0 unless it is open.
    pub fn admin_port(&self) -> u16 {
        self.admin_port.get().copied().unwrap_or_default()
    }

    /// Records that the admin port is open, so that commands can find it through the client port.
    pub fn announce_admin_port(&self, port: u16) {
        self.admin_port.get_or_init(|| port);
    }

    /// From now on, `sink` gets the HTTP connections of the client ports and of other members.
    pub fn accept_handovers(&self, sink: HandoverSink) {
        self.clients.admin_server.get_or_init(|| sink);
    }

    /// The mode of access control, and what this server has refused.
    pub fn access_status(&self) -> serde_json::Value {
        crate::access::report::status(self.rules(), self.config())
    }

    pub fn connection_count(&self) -> u32 {
        self.clients.connections.count()
    }

    pub(crate) fn session_count(&self) -> u32 {
        self.clients.sessions()
    }

    pub(crate) fn connection_drop_probability(&self) -> f64 {
        self.clients.throttle.drop_chance()
    }

    pub(crate) fn tls_handshakes(&self) -> i64 {
        self.clients.tls.as_ref().map_or(0, |tls| tls.handshakes.load(Relaxed))
    }

    /// The paths that are read or written most, with their counts; `None` without `pathStats.enabled`.
    pub fn top_paths(&self, access: proto::Access) -> Option<Vec<(Box<str>, u64)>> {
        Some(self.clients.path_stats.as_ref()?.top(access, self.clock().monotonic_us()))
    }

    pub fn newest_snapshot(&self) -> Option<SnapshotFile> {
        self.shared.snapshots.newest(self.snap_dir())
    }

    pub fn last_written_snapshot(&self) -> Option<Zxid> {
        self.shared.snapshots.last_written()
    }

    /// The random id of a standalone server's history. The first call writes it to the disk.
    pub fn history_id(&self) -> io::Result<String> {
        history_id::get_or_create(self.snap_dir())
    }

    /// Records that a backup has all that this server had applied at `time_ms`.
    pub fn report_backup(&self, time_ms: i64) {
        self.backup_age.report(time_ms);
    }

    pub(crate) fn backup_age(&self) -> &BackupAge {
        &self.backup_age
    }

    /// Java's trace mask. It can be read and set for compatibility, but nothing is traced.
    pub fn trace_mask(&self) -> i64 {
        self.trace_mask.load(Relaxed)
    }

    pub fn set_trace_mask(&self, mask: i64) {
        self.trace_mask.store(mask, Relaxed);
    }
}

/// Queries and commands for other threads.
impl ServerHandle {
    /// All connections, by id.
    pub fn connections(&self) -> Vec<ConnInfo> {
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
    pub fn list_watches(&self) -> WatchListing {
        let mut listing = WatchListing::default();
        while listing.step(&self.watches()) {
            std::thread::sleep(STEP_PAUSE);
        }
        listing
    }

    /// Visits all ephemerals. The tree is locked for a few of them at a time.
    pub fn each_ephemeral(&self, mut visit: impl FnMut(SessionId, &str)) {
        let mut step = |from| self.tree().next_ephemerals(from, STEP_EPHEMERALS, &mut visit);
        let mut cursor = EphemeralCursor::default();
        while let Some(next) = step(cursor) {
            cursor = next;
            std::thread::sleep(STEP_PAUSE);
        }
    }

    /// The sorted ephemerals of each session.
    pub fn list_ephemerals(&self) -> BTreeMap<SessionId, Vec<String>> {
        let sessions = Vec::from_iter(self.tree().sessions_with_ephemerals());
        let mut listed = BTreeMap::from_iter(sessions.into_iter().map(|id| (id, Vec::new())));
        self.each_ephemeral(|session, path| {
            listed.entry(session).or_default().push(path.to_owned())
        });
        for paths in listed.values_mut() {
            paths.sort_unstable();
            // A node that is created again between two steps may be visited twice.
            paths.dedup();
        }
        listed
    }

    pub fn load_report(&self, query: &Query) -> Report {
        load_report(&self.shared, &self.clients, query)
    }

    /// Runs `query` on the core and waits for it; `None` if the core does not answer in time.
    pub fn query_core<T: Send + 'static>(
        &self,
        query: impl FnOnce(&Peer) -> T + Send + 'static,
    ) -> Option<T> {
        self.query_core_within(QUERY_TIMEOUT, query)
    }

    pub(super) fn query_core_within<T: Send + 'static>(
        &self,
        timeout: Duration,
        query: impl FnOnce(&Peer) -> T + Send + 'static,
    ) -> Option<T> {
        // The core does not run before the data is loaded.
        if self.status().state() == State::Starting {
            return None;
        }
        let (reply, result) = mpsc::channel();
        // The caller may have timed out.
        self.core.inspect(move |peer| drop(reply.send(query(peer))));
        result.recv_timeout(timeout).ok()
    }

    /// Asks the core until it has an answer.
    pub fn poll_core<T: Send + 'static>(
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

    /// The TLS configuration for asking the secure client ports of the other members.
    pub(crate) fn member_tls(&self) -> Result<Arc<ClientConfig>, tls::Error> {
        self.member_tls.get(self.config())
    }

    /// Opens a client connection that counts as the caller's.
    pub fn connect_as(&self, caller: HttpCaller) -> io::Result<TcpStream> {
        self.clients.connect_as(caller)
    }

    /// Queues an input for the core.
    pub(crate) fn post(&self, input: Input) {
        self.core.post(input);
    }

    /// Asks the leader to close a session, and does not wait for that.
    pub fn close_session(&self, session: SessionId) {
        self.post(Input::CloseSession(session));
    }

    /// Closes a client's connection once its requests are answered; its session stays valid.
    pub fn close_connection(&self, conn: peer::ConnId) {
        self.clients.send(conn.io(), IoMessage::Drain(conn));
    }

    /// Resets the counters of all connections, or of those on one kind of port.
    pub fn reset_connections(&self, are_secure: Option<bool>) {
        self.clients.broadcast(|| IoMessage::ResetStats { are_secure });
    }

    pub fn reset_server(&self) {
        self.stats().reset();
        self.shared.metrics.reset();
    }

    /// Takes a new snapshot and waits for it.
    pub fn take_snapshot(&self) -> Result<SnapshotFile, SnapshotError> {
        if self.status().is_read_only() {
            return Err(SnapshotError::ReadOnly);
        }
        let request = || self.core.post(Input::SnapshotWanted);
        self.shared.snapshots.take(request, || self.status().is_serving())
    }

    /// Replaces the tree of a standalone server with `snapshot`, and disconnects all clients.
    pub fn restore(&self, snapshot: Box<dyn Read + Send>) -> Result<Zxid, RestoreError> {
        let shared = &*self.shared;
        let core = &self.core;
        let io_threads = self.clients.io_threads();
        let snap_dir = self.snap_dir();
        Restore { shared, core, snap_dir, io_threads }.run(snapshot, || {
            self.clients.disconnect_all();
            // The replies come after the disconnect, which was sent first.
            drop(self.connections());
        })
    }

    /// Answers four-letter words with `answer` for the life of the process.
    pub(crate) fn serve_four_letter(&self, answer: impl Fn(&FourLetterRequest) -> String) {
        let mut requests = Vec::new();
        loop {
            self.clients.four_letter.take(&mut requests, None);
            for request in requests.drain(..) {
                let conn = request.conn;
                let answer = answer(&request).into_bytes();
                self.clients.send(conn.io(), IoMessage::Word { conn, answer });
            }
        }
    }
}
