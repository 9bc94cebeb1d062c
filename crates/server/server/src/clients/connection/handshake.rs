//! Handles the first bytes of a connection: a four-letter word or a connect request.

use std::sync::atomic::Ordering::Relaxed;

use peer::{Connect, Input};
use proto::jute::Reader;
use proto::{ConnectRequest, SessionId};
use tracing::{debug, warn};

use super::close_cause::CloseCause;
use super::four_letter::{FourLetterRequest, Word};
use super::state::Conn;
use crate::clients::requests::handler::{RequestHandler, Taken};
use crate::observe::metrics::{Basic, Counter};

/// The size of the argument of `stmk`.
const MASK_BYTES: usize = 8;

impl RequestHandler<'_> {
    /// If the connection starts with a four-letter word, forwards it and returns true.
    pub(in crate::clients) fn is_word(&mut self, conn: &mut Conn, rest: &[u8]) -> bool {
        let Some((head, behind)) = rest.split_first_chunk::<4>() else { return false };
        let Some(word) = Word::from_bytes(*head) else { return false };
        let is_allowed = self.shared.live.get().four_letter_words.allows(word.name());
        if word == Word::TelnetClose && is_allowed {
            // It has no answer, and fails next as an invalid frame length.
            return false;
        }
        let argument = behind.first_chunk::<MASK_BYTES>().map(|mask| i64::from_be_bytes(*mask));
        conn.lifecycle.received_word();
        conn.stats.received += 1;
        // Counted immediately: as in Java, the answer includes its own request.
        self.shared.stats.packets_received.fetch_add(1, Relaxed);
        self.shared.metrics.count(Counter::BytesReceivedCount, 4);
        debug!("Processing {} command from {}", word.name(), net::java_address(conn.address));
        let is_secure = conn.is_on_secure_port;
        let is_same_machine =
            conn.socket.local_addr().is_ok_and(|own| net::is_same_machine(conn.ip(), own.ip()));
        let request = FourLetterRequest {
            conn: conn.id,
            word,
            is_secure,
            is_same_machine,
            argument,
            is_allowed,
        };
        self.clients.four_letter.push(request);
        true
    }

    /// Decodes the connect request and posts it to the core.
    pub(in crate::clients) fn handshake(&mut self, conn: &mut Conn, frame: &[u8]) -> Taken {
        if !self.shared.status.is_serving() {
            self.shared.metrics.count(Counter::CnxnClosedWithoutZkServerRunning, 1);
            return Taken::Close(CloseCause::NotServing);
        }
        let mut reader = Reader::with_limits(frame, self.shared.limits);
        let request = match ConnectRequest::decode(&mut reader) {
            Ok(request) => request,
            Err(error) => return Taken::Close(CloseCause::Malformed("handshake", error)),
        };
        let renews = request.session_id != SessionId(0);
        if !self.clients.throttle.admits(renews, self.now_us / 1000) {
            self.shared.metrics.count(Counter::ConnectionRejected, 1);
            return Taken::Close(CloseCause::ConnectionThrottle);
        }
        self.name_users(conn);
        if let Err(excess) = self.admit_connection(conn, &request) {
            return Taken::Close(CloseCause::TenantLimit(excess));
        }
        self.count_handshake(renews);
        if request.read_only.is_none() {
            warn!(
                "Connection request from old client {}; will be dropped if server is in r-o mode",
                net::java_address(conn.address)
            );
        }
        conn.lifecycle.received_handshake(renews);
        self.time_forwarded(conn, proto::OpCode::CreateSession, &[]);
        let connect = Connect {
            conn: conn.id,
            session: request.session_id,
            password: request.password,
            timeout_ms: request.timeout_ms,
            last_zxid_seen: request.last_zxid_seen,
            with_read_only: request.read_only.is_some(),
            accepts_read_only: request.read_only == Some(true),
            received_us: self.now_us,
        };
        self.core.post(Input::Connect(connect));
        Taken::Yes
    }

    fn count_handshake(&self, renews: bool) {
        let metrics = &self.shared.metrics;
        metrics.count(Counter::ConnectionRequestCount, 1);
        let deficit = i64::from(self.clients.throttle.deficit());
        metrics.basic(Basic::ConnectionTokenDeficit).add(deficit);
        if renews {
            metrics.count(Counter::ConnectionRevalidateCount, 1);
        }
    }
}
