//! The TLS state of a client connection.

use std::io;
use std::sync::Arc;

use mio::net::TcpStream;
use net::{Flushed, Outbound, TlsWriter};
use tls::rustls::pki_types::CertificateDer;
use tls::rustls::{ServerConfig, ServerConnection};

use super::config::{ClientTls, ListenerKind};
use crate::clients::io::send_buffer::SendBuffer;

/// The TLS side of a connection.
#[derive(Debug)]
pub(in crate::clients) struct TlsSession {
    pub(in crate::clients) session: Session,
    /// The handshake has not finished.
    pub(super) is_pending: bool,
    /// The client has sent close_notify.
    pub(super) has_ended: bool,
    /// Why the handshake failed, for the log when the connection is closed.
    pub(in crate::clients) failure: Option<String>,
}

#[derive(Debug)]
pub(in crate::clients) enum Session {
    /// Port unification: the protocol has not been detected yet.
    Unknown(Arc<ServerConfig>),
    Tls(Box<ServerConnection>),
}

impl Session {
    pub(in crate::clients) fn begin(config: Arc<ServerConfig>) -> io::Result<Self> {
        let session = ServerConnection::new(config).map_err(io::Error::other)?;
        Ok(Session::Tls(Box::new(session)))
    }
}

impl TlsSession {
    /// `None` for a port without TLS.
    pub(in crate::clients) fn new(
        tls: Option<&ClientTls>,
        kind: ListenerKind,
    ) -> io::Result<Option<Box<Self>>> {
        let Some(tls) = tls.filter(|_| kind != ListenerKind::Plain) else { return Ok(None) };
        let session = match kind {
            ListenerKind::Secure => Session::begin(tls.config())?,
            _ => Session::Unknown(tls.config()),
        };
        Ok(Some(Box::new(TlsSession {
            session,
            is_pending: true,
            has_ended: false,
            failure: None,
        })))
    }

    pub(in crate::clients) fn has_begun(&self) -> bool {
        matches!(self.session, Session::Tls(_))
    }

    pub(in crate::clients) fn session(&mut self) -> Option<&mut ServerConnection> {
        match &mut self.session {
            Session::Unknown(_) => None,
            Session::Tls(session) => Some(session),
        }
    }

    /// Whether the handshake has finished since the last call.
    pub(super) fn has_just_finished_handshake(&mut self) -> bool {
        let is_pending = self.session().is_none_or(|session| session.is_handshaking());
        std::mem::replace(&mut self.is_pending, is_pending) && !is_pending
    }

    /// The client's certificate, if it presented one.
    pub(super) fn certificate(&mut self) -> Option<&CertificateDer<'static>> {
        self.session()?.peer_certificates()?.first()
    }

    /// As [`Outbound::flush`], through TLS.
    pub(in crate::clients) fn flush(
        &mut self,
        out: &mut Outbound,
        socket: impl io::Write,
    ) -> io::Result<Flushed> {
        match self.session() {
            Some(session) => net::flush_tls(session, out, socket),
            None => Ok(Flushed::All),
        }
    }

    /// As [`SendBuffer::write_shared`], through TLS.
    pub(in crate::clients) fn write_shared(
        &mut self,
        out: &mut SendBuffer,
        max_bytes: usize,
        socket: impl io::Write,
    ) -> Option<io::Result<Flushed>> {
        let mut writer = TlsWriter { session: self.session()?, socket };
        Some(match out.write_shared(max_bytes, &mut writer)? {
            Ok(Flushed::All) => writer.send_records(),
            other => other,
        })
    }

    /// Sends close_notify, ignoring errors.
    pub(super) fn send_close_notify(&mut self, mut socket: &TcpStream) {
        let Some(session) = self.session() else { return };
        session.send_close_notify();
        while session.wants_write() && session.write_tls(&mut socket).is_ok_and(|sent| sent > 0) {}
    }

    pub(in crate::clients) fn open(
        &mut self,
        ciphertext: &[u8],
        room: &mut [u8],
    ) -> io::Result<usize> {
        let Some(session) = self.session() else { return Ok(0) };
        let opened = net::decrypt_tls(session, ciphertext, room)
            .inspect_err(|error| self.failure = Some(net::handshake_failure(error)))?;
        self.has_ended |= opened.is_end;
        Ok(opened.count)
    }
}
