//! Quorum TLS: keys, port unification and handshakes.

use std::fmt;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, TcpStream};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::{Duration, Instant};

use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, ClientConnection, Connection, ServerConfig, ServerConnection};
use thiserror::Error;

use net::handshake_failure;

/// The first byte of a TLS connection.
const TLS_HANDSHAKE: u8 = 0x16;
/// How often a wait checks for cancellation.
pub(super) const CANCEL_CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// Verifies that a trusted certificate is for the peer at this address. The host is the one that was
/// dialed, and `None` for a peer that has connected to this server. May block.
pub type HostCheck =
    dyn Fn(&CertificateDer<'_>, Option<&str>, IpAddr) -> Result<(), String> + Send + Sync;

/// The refusal of a [`HostCheck`]. It says what to do, and must not be lost among other failures.
#[derive(Debug, Error)]
#[error("{0}")]
pub(super) struct WrongHost(String);

impl WrongHost {
    pub(super) fn is(error: &io::Error) -> bool {
        error.get_ref().is_some_and(|cause| cause.is::<WrongHost>())
    }
}

/// The TLS configuration of quorum connections.
pub struct QuorumTls {
    keys: RwLock<QuorumKeys>,
    /// Whether connections that this server opens have TLS (`sslQuorum`).
    pub connects_with_tls: bool,
    /// Whether incoming plaintext connections are accepted (`portUnification`).
    pub accepts_plaintext: bool,
    /// How long to wait for the first byte, which distinguishes TLS from plaintext.
    pub detection_timeout: Duration,
}

/// The key and trust configuration for both directions.
#[derive(Clone)]
pub struct QuorumKeys {
    /// For outgoing connections.
    pub connecting: Arc<ClientConfig>,
    /// For incoming connections.
    pub accepting: Arc<ServerConfig>,
    /// Hostname verification, for both.
    pub host_check: Arc<HostCheck>,
}

impl QuorumKeys {
    /// A caller has no certificate if `clientAuth` lets it do without.
    fn check_host(
        &self,
        session: &Connection,
        host: Option<&str>,
        socket: &TcpStream,
    ) -> io::Result<()> {
        match session.peer_certificates().and_then(|chain| chain.first()) {
            Some(certificate) => (self.host_check)(certificate, host, socket.peer_addr()?.ip())
                .map_err(|why| io::Error::other(WrongHost(why))),
            None => Ok(()),
        }
    }
}

impl QuorumTls {
    /// Requires TLS in both directions.
    pub fn new(keys: QuorumKeys) -> Self {
        QuorumTls {
            keys: RwLock::new(keys),
            connects_with_tls: true,
            accepts_plaintext: false,
            detection_timeout: Duration::from_secs(5),
        }
    }

    /// Replaces the keys for new connections.
    pub fn set_keys(&self, keys: QuorumKeys) {
        *self.keys.write().unwrap_or_else(PoisonError::into_inner) = keys;
    }

    fn keys(&self) -> QuorumKeys {
        self.keys.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Performs the client handshake with `host`. `None` for plaintext.
    pub(super) fn connect(
        &self,
        socket: &TcpStream,
        host: &str,
        timeout: Duration,
        is_wanted: &dyn Fn() -> bool,
    ) -> io::Result<Option<Connection>> {
        if !self.connects_with_tls {
            return Ok(None);
        }
        // A name that is invalid in TLS may still resolve, so fall back to the IP address.
        let name = match ServerName::try_from(host.to_owned()) {
            Ok(name) => name,
            Err(_) => socket.peer_addr()?.ip().into(),
        };
        let keys = self.keys();
        let session = ClientConnection::new(keys.connecting.clone(), name);
        let session =
            handshake(session.map_err(io::Error::other)?.into(), socket, timeout, is_wanted)?;
        keys.check_host(&session, Some(host), socket)?;
        Ok(Some(session))
    }

    /// Performs the server handshake. `None` for plaintext.
    pub(super) fn accept(
        &self,
        socket: &TcpStream,
        timeout: Duration,
        is_wanted: &dyn Fn() -> bool,
    ) -> io::Result<Option<Connection>> {
        if !self.begins_with_tls(socket, is_wanted)? {
            return if self.accepts_plaintext {
                Ok(None)
            } else {
                Err(io::Error::other(
                    "it connected without TLS; set sslQuorum=true there, or portUnification=true \
                     here",
                ))
            };
        }
        let keys = self.keys();
        let session = ServerConnection::new(keys.accepting.clone()).map_err(io::Error::other)?;
        let session = handshake(session.into(), socket, timeout, is_wanted)?;
        keys.check_host(&session, None, socket)?;
        Ok(Some(session))
    }

    /// As in Java, a connection that sends nothing in time counts as plaintext.
    fn begins_with_tls(
        &self,
        socket: &TcpStream,
        is_wanted: &dyn Fn() -> bool,
    ) -> io::Result<bool> {
        let mut first = [0];
        let count = retry_until_timeout(socket, self.detection_timeout, is_wanted, || {
            socket.peek(&mut first)
        });
        match count {
            Err(error) if error.kind() == ErrorKind::TimedOut => Ok(false),
            count => Ok(count? == 1 && first == [TLS_HANDSHAKE]),
        }
    }
}

impl fmt::Debug for QuorumTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("QuorumTls")
            .field("connects_with_tls", &self.connects_with_tls)
            .field("accepts_plaintext", &self.accepts_plaintext)
            .finish_non_exhaustive()
    }
}

fn handshake(
    mut session: Connection,
    socket: &TcpStream,
    timeout: Duration,
    is_wanted: &dyn Fn() -> bool,
) -> io::Result<Connection> {
    retry_until_timeout(socket, timeout, is_wanted, || {
        let mut socket = socket;
        while session.is_handshaking() || session.wants_write() {
            session.complete_io(&mut socket)?;
        }
        Ok(())
    })
    .map_err(|error| io::Error::new(error.kind(), handshake_failure(&error)))?;
    Ok(session)
}

/// Retries a blocking socket operation until it completes, times out or is cancelled.
fn retry_until_timeout<T>(
    socket: &TcpStream,
    timeout: Duration,
    is_wanted: &dyn Fn() -> bool,
    mut work: impl FnMut() -> io::Result<T>,
) -> io::Result<T> {
    let deadline = Instant::now() + timeout;
    socket.set_read_timeout(Some(CANCEL_CHECK_INTERVAL))?;
    let result = loop {
        match work() {
            Err(error) if !is_timeout(&error) => break Err(error),
            Err(_) if !is_wanted() => break Err(ErrorKind::ConnectionAborted.into()),
            Err(_) if Instant::now() >= deadline => break Err(ErrorKind::TimedOut.into()),
            Err(_) => {}
            done => break done,
        }
    };
    socket.set_read_timeout(None)?;
    result
}

pub(super) fn is_timeout(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut | ErrorKind::Interrupted)
}
