//! The transport of an HTTP port: plaintext, TLS, or both (port unification).

use std::sync::Arc;
use std::time::Duration;
use std::{io, thread};

use server::control::{KEY_CHECK_INTERVAL, ServerHandle, refresh_keys};
use tls::rustls::pki_types::CertificateDer;
use tls::{Reloadable, ServerKeys, Settings};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tracing::error;

/// The timeout of a TLS handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// The first byte of a TLS connection.
const TLS_HANDSHAKE: u8 = 0x16;

/// The protocol of a port.
#[derive(Clone)]
pub(super) enum Transport {
    Plain,
    Secure(HttpsKeys),
    /// HTTP or HTTPS, detected from the first byte.
    Either(HttpsKeys),
}

/// The keys of an HTTPS port. They always follow their files: Java has no setting for that, and
/// an expired certificate would fail the probes.
#[derive(Clone)]
pub(super) struct HttpsKeys {
    port: &'static str,
    keys: Arc<Reloadable<ServerKeys>>,
    /// The thread that checks the files ends with the last clone.
    _is_open: Arc<()>,
}

impl HttpsKeys {
    /// Loads the keys, and starts watching their files. `port` is their name in the log and in the
    /// metric.
    pub(crate) fn load(port: &'static str, settings: Settings) -> Result<Self, tls::Error> {
        let keys = Arc::new(ServerKeys::reloadable(settings)?);
        let is_open = Arc::new(());
        let watched = keys.clone();
        let users = Arc::downgrade(&is_open);
        let watch = move || {
            while users.strong_count() > 0 {
                refresh_keys(port, &watched, |_| ());
                thread::sleep(KEY_CHECK_INTERVAL);
            }
        };
        if let Err(error) = thread::Builder::new().name(format!("{port} key watch")).spawn(watch) {
            error!(
                "Cannot watch the TLS stores of the {port} port: {error}; restart to renew them"
            );
        }
        Ok(HttpsKeys { port, keys, _is_open: is_open })
    }
}

/// A connection that is ready for HTTP.
pub(super) struct HttpConn {
    pub(super) stream: Box<dyn Stream>,
    pub(crate) is_secure: bool,
    /// The chain that the caller authenticated with, if any.
    pub(crate) certificates: Vec<CertificateDer<'static>>,
}

/// A plaintext or TLS stream.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

impl Transport {
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Transport::Plain => "HTTP",
            Transport::Secure(_) => "HTTPS",
            Transport::Either(_) => "HTTP and HTTPS",
        }
    }

    /// Adds the certificate, if there is one, to the metrics.
    pub(super) fn report_expiry(&self, server: &ServerHandle) {
        if let Transport::Secure(https) | Transport::Either(https) = self {
            server.report_certificate(https.port, https.keys.clone());
        }
    }

    /// Detects the protocol and performs the TLS handshake, if any.
    pub(crate) async fn begin(&self, socket: TcpStream) -> io::Result<HttpConn> {
        match self {
            Transport::Plain => Ok(plain(socket)),
            Transport::Secure(https) => secure(https, socket).await,
            Transport::Either(https) => {
                let mut first = [0];
                timeout(HANDSHAKE_TIMEOUT, socket.peek(&mut first)).await??;
                if first == [TLS_HANDSHAKE] {
                    return secure(https, socket).await;
                }
                Ok(plain(socket))
            }
        }
    }
}

async fn secure(https: &HttpsKeys, socket: TcpStream) -> io::Result<HttpConn> {
    let acceptor = TlsAcceptor::from(https.keys.current().config.clone());
    let stream = timeout(HANDSHAKE_TIMEOUT, acceptor.accept(socket)).await??;
    let certificates = stream.get_ref().1.peer_certificates().unwrap_or_default().to_vec();
    Ok(HttpConn { stream: Box::new(stream), is_secure: true, certificates })
}

fn plain(socket: TcpStream) -> HttpConn {
    HttpConn { stream: Box::new(socket), is_secure: false, certificates: Vec::new() }
}
