use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use credentials::ServerExchange;
use mio::net::TcpStream;
use peer::auth::Rules;
use peer::{BarrierTicket, ConnId, Fence, SetWatchesSlices};
use proto::{Id, SessionId};

use super::info::{ConnInfo, ConnStats};
use crate::access::{Origin, Principal};
use crate::clients::authorization::PendingAdministration;
use crate::clients::io::send_buffer::SendBuffer;
use crate::clients::observe::accounting::ConnLoad;
use crate::clients::observe::timing::ConnTiming;
use crate::clients::tls::session::TlsSession;
use crate::clients::watch_replay::ConnReplay;
use crate::limits::InFlight;
use crate::limits::tenants::ConnLimits;
use crate::memory::ConnectionMemory;

/// Backpressure: a connection with more unsent bytes than this is not read from.
const OUT_PAUSE_BYTES: usize = 1 << 20;
/// A connection that does not read is closed when more bytes of watch events wait for it.
const EVENTS_MAX_BYTES: usize = 16 << 20;

/// A client connection.
///
/// ```text
///  New ──first frame──► Connecting ──reply from core──► Ready
///   │                                                     │
///   └─four-letter word──► Word              is_closing ◄──┘ after the last reply
/// ```
#[derive(Debug)]
pub(in crate::clients) struct Conn {
    pub(in crate::clients) id: ConnId,
    pub(in crate::clients) socket: TcpStream,
    /// `None` for plaintext.
    pub(in crate::clients) tls: Option<Box<TlsSession>>,
    /// Accepted on `secureClientPort`.
    pub(in crate::clients) is_on_secure_port: bool,
    pub(in crate::clients) address: SocketAddr,
    pub(in crate::clients) phase: Phase,
    pub(in crate::clients) session: Option<SessionId>,
    /// The handshake resumes an existing session.
    pub(in crate::clients) renews: bool,
    /// The session has moved to another server, so the next input closes the connection.
    pub(in crate::clients) has_moved: bool,
    /// The idle timeout; `nio.sessionlessCnxnTimeout` until there is a session.
    pub(in crate::clients) timeout_ms: i32,
    /// When something was last received or sent.
    pub(in crate::clients) last_io_ms: i64,
    /// When something was last received.
    pub(in crate::clients) last_seen_ms: i64,
    pub(in crate::clients) ids: Arc<[Id]>,
    /// For a connection that stands for a caller of the admin port: where that caller is.
    pub(in crate::clients) http_origin: Option<Origin>,
    /// When the next request, a login that has been held back, may be answered.
    pub(in crate::clients) login_ready_us: Option<i64>,
    /// The next request is a login that waits for a password hash.
    pub(in crate::clients) awaits_hash: bool,
    /// Its requests wait while an earlier login is compared with a new password.
    pub(in crate::clients) is_unverified: bool,
    /// Its digest logins.
    pub(in crate::clients) logins: Vec<rbac::Login>,
    /// The SASL exchange, once one has started.
    pub(in crate::clients) sasl: Option<Box<ServerExchange>>,
    /// See [`peer::read::Client::has_read_features`].
    pub(in crate::clients) has_read_features: bool,
    pub(in crate::clients) grant_cache: Option<Box<peer::auth::GrantCache>>,
    pub(in crate::clients) fence: Fence,
    /// Invalidated whenever bytes are added to `inbound`.
    pub(in crate::clients) barrier: BarrierTicket,
    /// Bytes received and not yet processed.
    pub(in crate::clients) inbound: Vec<u8>,
    /// `inbound` may start with complete frames that were held back.
    pub(in crate::clients) is_held: bool,
    /// The next request is waiting for pipeline capacity or for a read barrier.
    pub(in crate::clients) is_stalled: bool,
    /// When the request throttle first held the next request back.
    pub(in crate::clients) stalled_us: Option<i64>,
    /// A large setWatches request that is partly served.
    pub(in crate::clients) set_watches: Option<Box<SetWatchesSlices>>,
    /// The current request is a slice of that request, and not its last.
    pub(in crate::clients) omits_reply: bool,
    pub(in crate::clients) out: SendBuffer,
    /// When the socket last accepted bytes.
    pub(in crate::clients) last_sent_ms: i64,
    /// What the next turn may send beyond the usual amount.
    pub(in crate::clients) extra_send_bytes: usize,
    /// What the thread has counted for it.
    pub(in crate::clients) memory: ConnectionMemory,
    /// Its last turn was used up.
    pub(in crate::clients) is_heavy: bool,
    /// In the thread's background queue for sending.
    pub(in crate::clients) is_sending: bool,
    /// The socket may have something to read.
    pub(in crate::clients) is_readable: bool,
    /// The client has closed its write side.
    pub(in crate::clients) is_half_closed: bool,
    /// Rescheduled, or in the background queue for receiving.
    pub(in crate::clients) is_queued: bool,
    /// In the thread's list of connections to flush.
    pub(in crate::clients) is_dirty: bool,
    /// The socket's send buffer is full.
    pub(in crate::clients) is_blocked: bool,
    /// Its output waits for the next leader.
    pub(in crate::clients) is_paused: bool,
    /// To be closed once `out` is flushed; nothing is read any more.
    pub(in crate::clients) is_closing: bool,
    /// The bytes of watch events that were copied into `out`.
    pub(in crate::clients) unsent_event_bytes: usize,
    pub(in crate::clients) in_flight: InFlight,
    pub(in crate::clients) replay: ConnReplay,
    pub(in crate::clients) stats: ConnStats,
    pub(in crate::clients) load: ConnLoad,
    pub(in crate::clients) tenant_limits: Option<Box<ConnLimits>>,
    pub(in crate::clients) administration: PendingAdministration,
    pub(in crate::clients) backlog_bytes: usize,
    pub(in crate::clients) timing: ConnTiming,
}

/// The state of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::clients) enum Phase {
    /// No frame has been received yet.
    New,
    /// The core is processing the handshake; further frames wait.
    Connecting,
    /// The session is established.
    Ready,
    /// The client sent a four-letter word.
    Word,
}

impl Conn {
    pub(in crate::clients) fn new(
        id: ConnId,
        socket: TcpStream,
        address: SocketAddr,
        timeout_ms: i32,
        now_ms: i64,
    ) -> Self {
        Conn {
            id,
            socket,
            tls: None,
            is_on_secure_port: false,
            address,
            phase: Phase::New,
            session: None,
            renews: false,
            has_moved: false,
            timeout_ms,
            last_io_ms: now_ms,
            last_seen_ms: now_ms,
            ids: Rules::initial_ids(address.ip().to_canonical()).into(),
            http_origin: None,
            login_ready_us: None,
            awaits_hash: false,
            is_unverified: false,
            logins: Vec::new(),
            sasl: None,
            has_read_features: false,
            grant_cache: None,
            fence: Fence::default(),
            barrier: BarrierTicket::default(),
            inbound: Vec::new(),
            is_held: false,
            is_stalled: false,
            stalled_us: None,
            set_watches: None,
            omits_reply: false,
            out: SendBuffer::default(),
            last_sent_ms: now_ms,
            extra_send_bytes: 0,
            memory: ConnectionMemory::default(),
            is_heavy: false,
            is_sending: false,
            is_readable: false,
            is_half_closed: false,
            is_queued: false,
            is_dirty: false,
            is_blocked: false,
            is_paused: false,
            is_closing: false,
            unsent_event_bytes: 0,
            in_flight: InFlight::default(),
            replay: ConnReplay::default(),
            stats: ConnStats::new(),
            load: ConnLoad::default(),
            tenant_limits: None,
            administration: PendingAdministration::default(),
            backlog_bytes: 0,
            timing: ConnTiming::new(now_ms * 1000),
        }
    }

    /// The client's address, with IPv4-mapped addresses converted to IPv4.
    pub(in crate::clients) fn ip(&self) -> IpAddr {
        self.address.ip().to_canonical()
    }

    pub(in crate::clients) fn principal(&self) -> Principal<'_> {
        let of_socket = || match self.socket.local_addr() {
            Ok(own) => Origin::of(self.ip(), own.ip()),
            Err(_) => Origin::Remote,
        };
        let origin = self.http_origin.unwrap_or_else(of_socket);
        Principal { ids: &self.ids, address: self.ip(), origin }
    }

    /// Adds identities that are new.
    pub(in crate::clients) fn add_ids(&mut self, more: Vec<Id>) {
        let mut ids = self.ids.to_vec();
        for id in more {
            if !ids.contains(&id) {
                ids.push(id);
            }
        }
        self.ids = ids.into();
    }

    /// Whether reading is paused because of unsent replies.
    pub(in crate::clients) fn is_slow_reader(&self) -> bool {
        self.out.reply_bytes() > OUT_PAUSE_BYTES
    }

    /// Whether the unsent watch events exceed their limit.
    pub(in crate::clients) fn has_event_backlog(&self) -> bool {
        self.is_blocked
            && self.unsent_event_bytes + self.out.event_backlog_bytes() > EVENTS_MAX_BYTES
    }

    /// The session as logs show it.
    pub(in crate::clients) fn session_text(&self) -> String {
        self.session.unwrap_or_default().to_string()
    }

    pub(in crate::clients) fn info(&self, expires_ms: i64) -> ConnInfo {
        let reads = self.phase != Phase::Word && !self.is_closing;
        let interest = match (self.phase, self.out.is_empty()) {
            (Phase::Word, _) => 0,
            (_, true) => u8::from(reads),
            (_, false) => u8::from(reads) | 4,
        };
        ConnInfo {
            id: self.id,
            address: self.address,
            is_secure: self.is_on_secure_port,
            interest,
            queued: self.fence.with_core(),
            session: self.session,
            timeout_ms: self.timeout_ms,
            expires_ms,
            stats: self.stats.clone(),
        }
    }
}
