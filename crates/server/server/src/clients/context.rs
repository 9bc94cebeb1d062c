//! What all I/O threads share, and how other threads reach them.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicI32, AtomicUsize};
use std::sync::{Arc, OnceLock, mpsc};
use std::{fmt, io};

use mio::Poll;
use net::LogRateLimiter;
use peer::IoBatch;
use queues::Mailbox;
use quorum_net::{Reactor, ReadHalf};
use tree::{DataTree, Watches};

use super::auth::sasl_config::ClientSasl;
use super::connection::four_letter::FourLetterRequest;
use super::connection::http::HandoverSink;
use super::io::inbox::{IoInbox, IoMessage};
use super::observe::load_report::LoadReports;
use super::observe::local_stats::GatheredStats;
use super::tls::config::ClientTls;
use super::watch_replay::WatchReplay;
use crate::limits::tenants::TenantLimits;
use crate::limits::{ConnectionLimits, ConnectionThrottle};
use crate::observe::metrics::CoreRound;
use crate::observe::path_stats::PathStats;
use crate::pipeline::ClientSink;
use crate::shared::Shared;
use crate::system::descriptors_max;

pub(crate) struct Clients {
    /// An inbox for each I/O thread. The first thread accepts connections for all.
    pub(super) inboxes: Vec<IoInbox>,
    /// Spreads quorum connections over the threads.
    next_reactor: AtomicUsize,
    pub(crate) four_letter: Mailbox<FourLetterRequest>,
    pub(crate) admin_server: OnceLock<HandoverSink>,
    pub(crate) connections: Arc<ConnectionLimits>,
    /// Each connection that has a session and is not the admin port's own holds a clone.
    pub(super) session_count: Arc<()>,
    pub(crate) throttle: ConnectionThrottle,
    pub(crate) path_stats: Option<PathStats>,
    pub(super) tenant_limits: TenantLimits,
    pub(super) load: LoadReports,
    pub(super) stats: GatheredStats,
    /// Limits the log lines about refused requests, which clients repeat at once.
    pub(super) refusal_log: LogRateLimiter,
    pub(crate) watch_replay: Option<WatchReplay>,
    pub(crate) tls: Option<ClientTls>,
    pub(crate) sasl: Option<ClientSasl>,
    /// The plaintext port; -1 for none, as Java shows it.
    pub(crate) port: AtomicI32,
}

impl Clients {
    /// The connections with a session, without those of the console and its API.
    pub(crate) fn sessions(&self) -> u32 {
        u32::try_from(Arc::strong_count(&self.session_count) - 1).unwrap_or(u32::MAX)
    }

    /// `polls` has one entry for each I/O thread.
    pub(crate) fn new(
        shared: &Shared,
        polls: &[Poll],
        port: i32,
        tls: Option<ClientTls>,
        sasl: Option<ClientSasl>,
        seed: u64,
    ) -> io::Result<Self> {
        let config = &shared.config;
        let listeners = &shared.config.listeners;
        let now_ms = shared.clock.monotonic_ms();
        Ok(Clients {
            inboxes: polls.iter().map(IoInbox::new).collect::<io::Result<_>>()?,
            next_reactor: AtomicUsize::new(0),
            four_letter: Mailbox::default(),
            admin_server: OnceLock::new(),
            connections: Arc::new(ConnectionLimits::new(
                listeners.max_client_cnxns,
                listeners.max_cnxns,
                descriptors_max(),
            )),
            session_count: Arc::default(),
            throttle: ConnectionThrottle::new(config.connection_throttle.clone(), now_ms, seed),
            path_stats: config.path_stats.clone().map(PathStats::new),
            tenant_limits: TenantLimits::default(),
            load: LoadReports::default(),
            stats: GatheredStats::new(polls.len()),
            refusal_log: LogRateLimiter::default(),
            watch_replay: config.extensions.watch_replay.then(WatchReplay::default),
            tls,
            sasl,
            port: AtomicI32::new(port),
        })
    }

    pub(crate) fn io_threads(&self) -> u16 {
        self.inboxes.len() as u16
    }

    /// Brings the server's statistics and metrics up to date with the requests so far.
    pub(crate) fn publish_stats(&self, shared: &Shared) {
        self.stats.publish(shared);
    }

    pub(crate) fn send(&self, io: u16, message: IoMessage) {
        self.inboxes[usize::from(io)].send(message);
    }

    /// Sends a message to every I/O thread.
    pub(crate) fn broadcast(&self, message: impl Fn() -> IoMessage) {
        self.inboxes.iter().for_each(|inbox| inbox.send(message()));
    }

    /// Closes the connections of all clients once their requests are answered, and waits for that.
    pub(crate) fn drain_all(&self) {
        let (waiting_stop, drained) = mpsc::channel();
        self.broadcast(|| IoMessage::DrainAll(Some(waiting_stop.clone())));
        drop(waiting_stop);
        // Nothing is sent: the wait ends when the last I/O thread drops its sender.
        let _ = drained.recv();
    }
}

impl ClientSink for Clients {
    fn push(&self, io: u16, batch: IoBatch, round: CoreRound) {
        self.inboxes[usize::from(io)].queue.push(IoMessage::Batch(batch, round));
    }

    fn wake(&self, io: u16) {
        self.inboxes[usize::from(io)].wake();
    }

    fn disconnect_all(&self) {
        self.broadcast(|| IoMessage::DisconnectAll);
    }

    fn shed_all(&self) {
        self.broadcast(|| IoMessage::DrainAll(None));
    }

    fn close_for_watches(&self, conn: peer::ConnId, bytes: usize) {
        self.inboxes[usize::from(conn.io())].queue.push(IoMessage::CloseForWatches { conn, bytes });
        self.wake(conn.io());
    }

    fn users_changed(&self) {
        self.broadcast(|| IoMessage::UsersChanged);
    }

    fn are_limits_outdated(&self, tree: &DataTree) -> bool {
        self.tenant_limits.is_outdated(tree)
    }

    fn reload_limits(&self, tree: &mut DataTree, watches: &mut Watches) {
        self.tenant_limits.reload(tree, watches);
        self.broadcast(|| IoMessage::LimitsChanged);
    }
}

impl Reactor for Clients {
    fn register(&self, half: ReadHalf) {
        let io = self.next_reactor.fetch_add(1, Relaxed) % self.inboxes.len();
        self.inboxes[io].send(IoMessage::QuorumConn(half));
    }
}

impl fmt::Debug for Clients {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Clients").field("io_threads", &self.inboxes.len()).finish_non_exhaustive()
    }
}
