//! The transport of an HTTP port: plaintext, TLS, or both (port unification).

use std::io;
use std::time::Duration;

use tls::rustls::pki_types::CertificateDer;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;

/// The timeout of a TLS handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// The first byte of a TLS connection.
const TLS_HANDSHAKE: u8 = 0x16;

/// The protocol of a port.
#[derive(Clone)]
pub(super) enum Transport {
    Plain,
    Secure(TlsAcceptor),
    /// Detected from the first byte.
    Either(TlsAcceptor),
}

/// A connection that is ready for HTTP.
pub(super) struct HttpConn {
    pub(super) stream: Box<dyn Stream>,
    pub(super) is_secure: bool,
    /// The chain that the caller authenticated with, if any.
    pub(super) certificates: Vec<CertificateDer<'static>>,
}

/// A plaintext or TLS stream.
pub(super) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

impl Transport {
    pub(super) fn name(&self) -> &'static str {
        match self {
            Transport::Plain => "HTTP",
            Transport::Secure(_) => "HTTPS",
            Transport::Either(_) => "HTTP and HTTPS",
        }
    }

    /// Detects the protocol and performs the TLS handshake, if any.
    pub(super) async fn begin(&self, socket: TcpStream) -> io::Result<HttpConn> {
        match self {
            Transport::Plain => Ok(plain(socket)),
            Transport::Secure(acceptor) => secure(acceptor, socket).await,
            Transport::Either(acceptor) => {
                let mut first = [0];
                timeout(HANDSHAKE_TIMEOUT, socket.peek(&mut first)).await??;
                if first == [TLS_HANDSHAKE] {
                    return secure(acceptor, socket).await;
                }
                Ok(plain(socket))
            }
        }
    }
}

async fn secure(acceptor: &TlsAcceptor, socket: TcpStream) -> io::Result<HttpConn> {
    let stream = timeout(HANDSHAKE_TIMEOUT, acceptor.accept(socket)).await??;
    let certificates = stream.get_ref().1.peer_certificates().unwrap_or_default().to_vec();
    Ok(HttpConn { stream: Box::new(stream), is_secure: true, certificates })
}

fn plain(socket: TcpStream) -> HttpConn {
    HttpConn { stream: Box::new(socket), is_secure: false, certificates: Vec::new() }
}
