//! The parts of a client connection, and the questions that need several of them.

use std::net::{IpAddr, SocketAddr};

use mio::net::TcpStream;
use peer::{ConnId, Fence};
use proto::SessionId;

use super::activity::Activity;
use super::identities::Identities;
use super::info::{ConnInfo, ConnStats};
use super::lifecycle::Lifecycle;
use super::logins::Logins;
use super::pacing::Pacing;
use super::readiness::Readiness;
use super::schedule::Schedule;
use super::stall::Stall;
use crate::access::Principal;
use crate::clients::authorization::PendingAdministration;
use crate::clients::io::buffer_memory::CountedMemory;
use crate::clients::io::receive_buffer::ReceiveBuffer;
use crate::clients::io::send_buffer::SendBuffer;
use crate::clients::observe::accounting::ConnLoad;
use crate::clients::observe::timing::ConnTiming;
use crate::clients::requests::large_set_watches::LargeSetWatches;
use crate::clients::tls::session::TlsSession;
use crate::clients::watch_replay::ConnReplay;
use crate::limits::InFlight;
use crate::limits::tenants::ConnLimits;

/// Backpressure: a connection with more unsent bytes than this is not read from.
const OUT_PAUSE_BYTES: usize = 1 << 20;

/// A client connection. Each concern is a type that owns its state.
#[derive(Debug)]
pub(in crate::clients) struct Conn {
    pub(in crate::clients) id: ConnId,
    pub(in crate::clients) socket: TcpStream,
    pub(in crate::clients) address: SocketAddr,
    /// `None` for plaintext.
    pub(in crate::clients) tls: Option<Box<TlsSession>>,
    /// The connection was accepted on `secureClientPort`.
    pub(in crate::clients) is_on_secure_port: bool,
    pub(in crate::clients) lifecycle: Lifecycle,
    /// See `Clients::sessions`.
    pub(in crate::clients) session_count: Option<std::sync::Arc<()>>,
    pub(in crate::clients) activity: Activity,

    // Who the client is, and what it may do.
    pub(in crate::clients) identities: Identities,
    pub(in crate::clients) logins: Logins,
    pub(in crate::clients) administration: PendingAdministration,
    /// `None` while the server has no limits of tenants.
    pub(in crate::clients) tenant_limits: Option<Box<ConnLimits>>,
    /// The client has asked for the features of ClickHouse's dialect.
    pub(in crate::clients) has_read_features: bool,

    // Bytes and turns.
    pub(in crate::clients) readiness: Readiness,
    pub(in crate::clients) schedule: Schedule,
    pub(in crate::clients) inbound: ReceiveBuffer,
    pub(in crate::clients) out: SendBuffer,
    pub(in crate::clients) pacing: Pacing,

    // Requests that are under way.
    pub(in crate::clients) fence: Fence,
    pub(in crate::clients) in_flight: InFlight,
    pub(in crate::clients) stall: Stall,
    pub(in crate::clients) set_watches: LargeSetWatches,
    pub(in crate::clients) replay: ConnReplay,

    // What is counted.
    pub(in crate::clients) memory: CountedMemory,
    pub(in crate::clients) stats: ConnStats,
    pub(in crate::clients) load: ConnLoad,
    pub(in crate::clients) timing: ConnTiming,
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
            address,
            tls: None,
            is_on_secure_port: false,
            lifecycle: Lifecycle::default(),
            session_count: None,
            activity: Activity::new(timeout_ms, now_ms),
            identities: Identities::of_address(address.ip().to_canonical()),
            logins: Logins::default(),
            administration: PendingAdministration::default(),
            tenant_limits: None,
            has_read_features: false,
            readiness: Readiness::default(),
            schedule: Schedule::default(),
            inbound: ReceiveBuffer::default(),
            out: SendBuffer::default(),
            pacing: Pacing::default(),
            fence: Fence::default(),
            in_flight: InFlight::default(),
            stall: Stall::default(),
            set_watches: LargeSetWatches::default(),
            replay: ConnReplay::default(),
            memory: CountedMemory::default(),
            stats: ConnStats::new(),
            load: ConnLoad::default(),
            timing: ConnTiming::new(now_ms * 1000),
        }
    }

    /// The client's address, with IPv4-mapped addresses converted to IPv4.
    pub(in crate::clients) fn ip(&self) -> IpAddr {
        self.address.ip().to_canonical()
    }

    pub(in crate::clients) fn principal(&self) -> Principal<'_> {
        Principal { ids: self.identities.ids(), address: self.ip() }
    }

    /// Whether reading is paused because of unsent replies.
    pub(in crate::clients) fn is_slow_reader(&self) -> bool {
        self.out.reply_bytes() > OUT_PAUSE_BYTES
    }

    /// Whether the client leaves many watch events unread.
    pub(in crate::clients) fn has_event_backlog(&self) -> bool {
        self.readiness.is_blocked() && self.pacing.has_many_events(&self.out)
    }

    /// Whether the connection has input for which no readiness event will come.
    pub(in crate::clients) fn has_pending_input(&self) -> bool {
        self.inbound.is_held() || self.readiness.is_readable()
    }

    /// Whether the connection is draining, and the core owes it no answer.
    pub(in crate::clients) fn is_drained(&self) -> bool {
        self.lifecycle.is_draining()
            && !self.lifecycle.is_connecting()
            && self.fence.with_core() == 0
    }

    /// The session; 0 until the handshake has succeeded.
    pub(in crate::clients) fn session_id(&self) -> SessionId {
        self.lifecycle.session().unwrap_or_default()
    }

    /// The session as logs show it.
    pub(in crate::clients) fn session_text(&self) -> String {
        self.session_id().to_string()
    }

    pub(in crate::clients) fn info(&self, expires_ms: i64) -> ConnInfo {
        const OP_READ: u8 = 1;
        const OP_WRITE: u8 = 4;
        let read = if self.lifecycle.is_closing() { 0 } else { OP_READ };
        let write = if self.out.is_empty() { 0 } else { OP_WRITE };
        let interest = if self.lifecycle.is_word() { 0 } else { read | write };
        ConnInfo {
            id: self.id,
            address: self.address,
            is_secure: self.is_on_secure_port,
            is_plain: (!self.identities.is_http_caller())
                .then(|| !self.tls.as_deref().is_some_and(TlsSession::has_begun)),
            ids: self.identities.ids().clone(),
            interest,
            queued: self.fence.with_core(),
            session: self.lifecycle.session(),
            timeout_ms: self.activity.timeout_ms(),
            expires_ms,
            stats: self.stats.clone(),
        }
    }
}
