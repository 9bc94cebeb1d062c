//! TLS between the socket and the buffers of a connection. Plain connections have none of this.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use mio::net::TcpStream;
use net::{Flushed, Outbound};
use peer::ConnId;
use tls::rustls::pki_types::CertificateDer;
use tls::rustls::{ServerConfig, ServerConnection};
use tracing::debug;

use super::conn::Conn;
use super::inbound::{KEPT_IN_SCRATCH_MAX, Received, SCRATCH_BYTES, read, receive};
use super::thread::IoThread;
use crate::client_tls::{ClientTls, Door};
use crate::metrics::Counter;
use crate::system::SOCKETS_WAIT_FOR_AN_EMPTY_READ;

/// What every TLS connection begins with.
const TLS_HANDSHAKE: u8 = 0x16;
/// Read at once from a socket, so that there is room for what comes out.
const SEALED_BYTES: usize = SCRATCH_BYTES - KEPT_IN_SCRATCH_MAX - net::RECORD_MAX_BYTES;

/// The TLS side of a connection.
#[derive(Debug)]
pub(super) struct Secure {
    session: Session,
    /// The client has yet to be let in.
    is_pending: bool,
    /// The client said that it sends no more.
    has_ended: bool,
    /// Why the handshake failed, for the log when the connection is closed.
    failure: Option<String>,
}

#[derive(Debug)]
enum Session {
    /// The first byte will tell whether it is TLS.
    Unknown(Arc<ServerConfig>),
    Tls(Box<ServerConnection>),
}

impl Session {
    fn begin(config: Arc<ServerConfig>) -> io::Result<Self> {
        let session = ServerConnection::new(config).map_err(io::Error::other)?;
        Ok(Session::Tls(Box::new(session)))
    }
}

impl Secure {
    /// `None` for a port without TLS.
    pub(super) fn new(tls: Option<&ClientTls>, door: Door) -> io::Result<Option<Box<Self>>> {
        let Some(tls) = tls.filter(|_| door != Door::Plain) else { return Ok(None) };
        let session = match door {
            Door::Secure => Session::begin(tls.config())?,
            _ => Session::Unknown(tls.config()),
        };
        Ok(Some(Box::new(Secure { session, is_pending: true, has_ended: false, failure: None })))
    }

    fn session(&mut self) -> Option<&mut ServerConnection> {
        match &mut self.session {
            Session::Unknown(_) => None,
            Session::Tls(session) => Some(session),
        }
    }

    /// Whether both sides have agreed since this was last asked.
    fn has_just_agreed(&mut self) -> bool {
        let is_pending = self.session().is_none_or(|session| session.is_handshaking());
        std::mem::replace(&mut self.is_pending, is_pending) && !is_pending
    }

    /// The client's certificate, if it showed one.
    fn certificate(&mut self) -> Option<&CertificateDer<'static>> {
        self.session()?.peer_certificates()?.first()
    }

    /// As [`Outbound::flush`], through TLS.
    pub(super) fn flush(&mut self, out: &mut Outbound, socket: &TcpStream) -> io::Result<Flushed> {
        match self.session() {
            Some(session) => net::flush_tls(session, out, socket),
            None => Ok(Flushed::All),
        }
    }

    /// Tells the client that nothing more comes. It may be gone.
    pub(super) fn say_goodbye(&mut self, mut socket: &TcpStream) {
        let Some(session) = self.session() else { return };
        session.send_close_notify();
        while session.wants_write() && session.write_tls(&mut socket).is_ok_and(|sent| sent > 0) {}
    }

    fn open(&mut self, sealed: &[u8], room: &mut [u8]) -> io::Result<usize> {
        let Some(session) = self.session() else { return Ok(0) };
        let opened = net::decrypt_tls(session, sealed, room)
            .inspect_err(|error| self.failure = Some(net::handshake_failure(error)))?;
        self.has_ended |= opened.is_end;
        Ok(opened.count)
    }
}

impl IoThread<'_> {
    /// As [`receive`], through TLS.
    pub(super) fn receive_secure(&mut self, id: ConnId, room: &mut [u8]) -> Received {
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
                    let received = receive(conn, room);
                    self.end_handshake();
                    return received;
                }
                Err(error) => return conn.not_received(error),
            }
        }
        self.sealed.resize(SEALED_BYTES, 0);
        let count = match read(&conn.socket, &mut self.sealed) {
            Ok(0) => return Received::End,
            Ok(count) => count,
            Err(error) => return conn.not_received(error),
        };
        let opened = tls.open(&self.sealed[..count], room);
        conn.is_readable = count == SEALED_BYTES
            || conn.is_half_closed
            || tls.has_ended
            || SOCKETS_WAIT_FOR_AN_EMPTY_READ;
        let has_agreed = tls.has_just_agreed();
        if tls.session().is_some_and(|session| session.wants_write()) {
            self.mark_dirty(id);
        }
        if has_agreed && !self.let_in(id) {
            return Received::Failed(io::Error::other("its certificate is for another address"));
        }
        match opened {
            Ok(0) => Received::Nothing,
            Ok(count) => Received::Bytes(count),
            Err(error) => Received::Failed(error),
        }
    }

    /// The client is who its certificate says, unless that is for somebody elsewhere.
    fn let_in(&mut self, id: ConnId) -> bool {
        self.end_handshake();
        let Some(conn) = self.conns.get_mut(&id) else { return false };
        let address = conn.address;
        let own = conn.tls.as_mut().and_then(|tls| tls.certificate());
        let names = self.shared.client_tls.as_ref().map(|tls| tls.settings.caller_names);
        // A look-up would keep all clients of this thread waiting: only the address counts.
        let is_elsewhere = own
            .zip(names)
            .is_some_and(|(own, names)| !names.allow(own, address.ip(), |_| Vec::new()));
        let subject = own.and_then(|own| tls::subject(own));
        if is_elsewhere {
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
            conn.add_ids(x509.ids(&subject));
        }
        true
    }

    pub(super) fn end_handshake(&self) {
        if let Some(tls) = &self.shared.client_tls {
            tls.end();
        }
    }

    /// Ends the TLS side of a connection that is closed.
    pub(super) fn close_secure(&self, conn: &mut Conn) {
        let Some(tls) = &mut conn.tls else { return };
        tls.say_goodbye(&conn.socket);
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
        self.shared.stats.failed_logins.fetch_add(1, Relaxed);
    }
}
