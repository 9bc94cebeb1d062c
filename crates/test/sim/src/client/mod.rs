//! A simulated client: it keeps a session alive, sends requests and records the replies.

mod acl_requests;
mod clickhouse_requests;
mod memory_requests;
mod requests;
mod watches;

use std::collections::VecDeque;
use std::sync::Arc;

use proto::jute::Put;
use proto::{ConnectRequest, Id, OpCode, RequestHeader, ServerId, SessionId, Zxid};

pub(crate) use acl_requests::{rules, user};
pub(crate) use requests::ClientRequest;
pub(crate) use watches::{ClientWatches, WatchKind};

/// A client's state.
#[derive(Debug)]
pub(crate) struct Client {
    /// Its session; 0 while it has none.
    pub(crate) session: SessionId,
    password: Option<Box<[u8]>>,
    /// The requested session timeout, then the negotiated one, ms.
    pub(crate) timeout_ms: i64,
    asks_timeout_ms: i32,
    /// It never changes anything.
    pub(crate) only_reads: bool,
    /// Its authenticated identities.
    pub(crate) ids: Arc<[Id]>,
    /// The last zxid it has seen.
    pub(crate) seen: Zxid,
    /// The same, excluding replies of read-only servers.
    pub(crate) decided: Zxid,
    last_xid: i32,
    /// Its connection.
    pub(crate) conn: Option<u64>,
    pub(crate) is_up: bool,
    /// How many handshakes have succeeded, and how many events came.
    pub(crate) connections: usize,
    pub(crate) events: usize,
    /// It has asked to close the session, whatever comes of it.
    pub(crate) is_leaving: bool,
    /// Requests of this connection without an answer, in order.
    pub(crate) waiting: VecDeque<PendingRequest>,
    pub(crate) watching: ClientWatches,
    /// When it last received and last sent a packet.
    pub(crate) last_received_ms: i64,
    pub(crate) last_sent_ms: i64,
    /// The client is paused until then.
    pub(crate) paused_until_ms: i64,
    /// The only server it connects to; `None` is any.
    pub(crate) home: Option<ServerId>,
}

/// A request that waits for its answer.
#[derive(Debug, Clone)]
pub(crate) struct PendingRequest {
    pub(crate) xid: i32,
    /// Its number in the history; pings have none.
    pub(crate) call: Option<usize>,
    /// The watch that it sets.
    pub(crate) watch: Option<WatchKind>,
    /// The path whose watches it removes.
    pub(crate) unwatch: Option<String>,
}

impl Client {
    pub(crate) fn new(asks_timeout_ms: i32, only_reads: bool, ids: Arc<[Id]>) -> Self {
        Client {
            session: SessionId(0),
            password: None,
            timeout_ms: asks_timeout_ms.into(),
            asks_timeout_ms,
            only_reads,
            ids,
            seen: Zxid::ZERO,
            decided: Zxid::ZERO,
            last_xid: 0,
            conn: None,
            is_up: false,
            connections: 0,
            events: 0,
            is_leaving: false,
            waiting: VecDeque::new(),
            watching: ClientWatches::default(),
            last_received_ms: 0,
            last_sent_ms: 0,
            paused_until_ms: 0,
            home: None,
        }
    }

    /// The handshake of a new connection.
    pub(crate) fn connect_request(&self, accepts_read_only: bool) -> Vec<u8> {
        let request = ConnectRequest {
            protocol_version: 0,
            last_zxid_seen: self.seen,
            timeout_ms: self.asks_timeout_ms,
            session_id: self.session,
            password: self.password.clone().or(Some([0; 16].into())),
            read_only: Some(accepts_read_only),
        };
        let mut out = Vec::new();
        request.encode(&mut out);
        out
    }

    /// The session is open on this connection.
    pub(crate) fn session_opened(
        &mut self,
        session: SessionId,
        password: [u8; 16],
        timeout_ms: i32,
    ) {
        self.session = session;
        self.password = Some(password.into());
        self.timeout_ms = timeout_ms.into();
        self.is_up = true;
        self.connections += 1;
    }

    /// The session is over: a new one begins with nothing but what was seen.
    pub(crate) fn forget_session(&mut self) {
        self.session = SessionId(0);
        self.is_leaving = false;
        self.password = None;
        self.watching = ClientWatches::default();
    }

    pub(crate) fn disconnect(&mut self) {
        self.conn = None;
        self.is_up = false;
        self.waiting.clear();
        if self.is_leaving {
            self.forget_session();
        }
    }

    pub(crate) fn restart_xids(&mut self) {
        self.last_xid = 0;
    }

    /// The next xid. None is used twice on one connection.
    pub(crate) fn next_xid(&mut self) -> i32 {
        self.last_xid += 1;
        self.last_xid
    }
}

/// A request in wire format, without its length.
pub(crate) fn frame(xid: i32, op: OpCode, body: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(RequestHeader::LEN + body.len());
    out.put_i32(xid);
    out.put_i32(op.code());
    out.extend_from_slice(body);
    out
}
