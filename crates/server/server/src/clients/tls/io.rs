//! TLS between a connection's socket and its buffers. Plaintext connections bypass this module.

use std::io;
use std::net::SocketAddr;
use std::sync::atomic::Ordering::Relaxed;

use peer::ConnId;
use tracing::debug;

use super::session::Session;
use crate::clients::connection::state::Conn;
use crate::clients::io::inbound::{Received, read, receive};
use crate::clients::io::receive_buffer::KEPT_IN_SCRATCH_MAX;
use crate::clients::io::thread::{IoThread, SCRATCH_BYTES};
use crate::observe::metrics::Counter;

/// The first byte of a TLS connection.
const TLS_HANDSHAKE: u8 = 0x16;
/// The size of one read, chosen so that the plaintext fits into the scratch buffer.
const CIPHERTEXT_BYTES: usize = SCRATCH_BYTES - KEPT_IN_SCRATCH_MAX - net::RECORD_MAX_BYTES;

impl IoThread<'_> {
    /// Reads once from a TLS connection, and decrypts into `room`.
    pub(in crate::clients) fn receive_secure(&mut self, id: ConnId, room: &mut [u8]) -> Received {
        let Some(conn) = self.conns.get_mut(&id) else { return Received::Nothing };
        let Some(tls) = &mut conn.tls else { return Received::Nothing };
        if tls.has_ended {
            return Received::End;
        }
        if let Session::Unknown(config) = &tls.session {
            let mut first = [0];
            match conn.socket.peek(&mut first) {
                Ok(0) => return Received::End,
                Ok(_) if first == [TLS_HANDSHAKE] => match Session::begin(config.clone()) {
                    Ok(session) => tls.session = session,
                    Err(error) => return Received::Failed(error),
                },
                Ok(_) => {
                    conn.tls = None;
                    let address = conn.address;
                    let received = receive(conn, room);
                    self.count_plaintext(address);
                    self.end_handshake();
                    return received;
                }
                Err(error) => return conn.not_received(error),
            }
        }
        self.ciphertext.resize(CIPHERTEXT_BYTES, 0);
        let count = match read(&conn.socket, &mut self.ciphertext) {
            Ok(0) => return Received::End,
            Ok(count) => count,
            Err(error) => return conn.not_received(error),
        };
        let opened = tls.open(&self.ciphertext[..count], room);
        conn.readiness.has_read(count == CIPHERTEXT_BYTES || tls.has_ended);
        let is_handshake_done = tls.has_just_finished_handshake();
        if tls.session().is_some_and(|session| session.wants_write()) {
            self.mark_dirty(id);
        }
        if is_handshake_done && !self.authenticate_certificate(id) {
            return Received::Failed(io::Error::other(
                "the client certificate does not match its address",
            ));
        }
        match opened {
            Ok(0) => Received::Nothing,
            Ok(count) => Received::Bytes(count),
            Err(error) => Received::Failed(error),
        }
    }

    /// Adds the certificate's x509 identity; returns false if hostname verification fails.
    fn authenticate_certificate(&mut self, id: ConnId) -> bool {
        self.end_handshake();
        let Some(conn) = self.conns.get_mut(&id) else { return false };
        let address = conn.address;
        let own = conn.tls.as_mut().and_then(|tls| tls.certificate());
        let names = self.clients.tls.as_ref().map(|tls| tls.settings.client_hostname_check);
        // A DNS lookup would block this thread, so only IP addresses are matched.
        let is_mismatch = own
            .zip(names)
            .is_some_and(|(own, names)| !names.allow(own, address.ip(), |_| Vec::new()));
        let subject = own.and_then(|own| tls::subject(own));
        if is_mismatch {
            let reason = format!(
                "certificate {:?} does not name this IP address; add it to the subject alternative \
                 names, or set ssl.clientHostnameVerification=false",
                subject.unwrap_or_default()
            );
            self.count_failed_handshake(address, &reason);
            return false;
        }
        if let (Some(subject), Some(x509)) = (subject, &self.shared.rules.x509) {
            let address = net::java_address(conn.address);
            debug!("Authenticated Id '{subject}' for scheme 'x509' at {address}");
            conn.identities.add(x509.ids(&subject));
        }
        true
    }

    /// Counts a connection that does without TLS.
    pub(in crate::clients) fn count_plaintext(&self, address: SocketAddr) {
        let stats = &self.shared.stats;
        let is_local = address.ip().to_canonical().is_loopback();
        let count = if is_local { &stats.plain_local } else { &stats.plain_remote };
        count.fetch_add(1, Relaxed);
    }

    pub(in crate::clients) fn end_handshake(&self) {
        if let Some(tls) = &self.clients.tls {
            tls.end();
        }
    }

    /// Sends close_notify, and counts an unfinished handshake as failed.
    pub(in crate::clients) fn close_secure(&self, conn: &mut Conn) {
        let Some(tls) = &mut conn.tls else { return };
        tls.send_close_notify(&conn.socket);
        if !tls.is_pending {
            return;
        }
        self.end_handshake();
        if tls.session().is_some() {
            let reason = tls.failure.as_deref().unwrap_or("the connection was closed or timed out");
            self.count_failed_handshake(conn.address, reason);
        }
    }

    fn count_failed_handshake(&self, address: SocketAddr, reason: &str) {
        net::log_refused_handshake("client port", address, reason);
        self.shared.metrics.count(Counter::UnsuccessfulHandshake, 1);
        self.shared.stats.failed_tls_handshakes.fetch_add(1, Relaxed);
    }
}
