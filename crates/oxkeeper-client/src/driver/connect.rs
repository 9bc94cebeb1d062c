//! Opening a connection: TCP, then the optional TLS handshake.

use std::fmt;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;

use tokio::net::TcpStream;

use crate::Server;
use crate::machine::Logins;
use crate::security::{Identity, TlsConfig, TlsSession, start_sasl};

/// An open connection.
pub(super) struct Stream {
    pub socket: TcpStream,
    /// `None` for plaintext.
    pub tls: Option<Box<TlsSession>>,
}

/// The security settings of a client's connections.
#[derive(Debug, Clone, Default)]
pub(crate) struct ConnectOptions {
    pub tls: Option<TlsConfig>,
    pub identity: Option<Identity>,
    pub connector: Option<Connector>,
    pub prover: Option<Prover>,
}

/// Supplies connected sockets in place of the connect string.
#[derive(Clone)]
pub(crate) struct Connector(pub Arc<dyn Fn() -> io::Result<std::net::TcpStream> + Send + Sync>);

impl fmt::Debug for Connector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Connector")
    }
}

type Proving = Pin<Box<dyn Future<Output = Option<(String, Vec<u8>)>> + Send>>;

/// Makes the credentials of one connection, from the server's name and the address that it has led to.
#[derive(Clone)]
pub(crate) struct Prover(pub Arc<dyn Fn(Server, SocketAddr) -> Proving + Send + Sync>);

impl fmt::Debug for Prover {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Prover")
    }
}

/// Opens a connection and prepares the logins to run on it.
pub(super) async fn open(
    server: Server,
    attempt: u32,
    options: ConnectOptions,
) -> io::Result<(Stream, Logins)> {
    let socket = match &options.connector {
        Some(Connector(connect)) => TcpStream::from_std(connect()?)?,
        None => open_socket(&server, attempt).await?,
    };
    let sasl = match options.identity {
        Some(identity) => Some(start_sasl(identity, server.host.clone()).await?),
        None => None,
    };
    let proof = match &options.prover {
        Some(Prover(prove)) => prove(server.clone(), socket.peer_addr()?).await,
        None => None,
    };
    let logins = Logins { sasl, proof };
    let Some(tls) = options.tls else { return Ok((Stream { socket, tls: None }, logins)) };
    let (socket, session) = tls.connect(&server.host, socket).await?;
    Ok((Stream { socket, tls: Some(session) }, logins))
}

/// Tries each address of a server, starting with a different one at each attempt.
pub(super) async fn open_socket(server: &Server, attempt: u32) -> io::Result<TcpStream> {
    let found = tokio::net::lookup_host((server.host.as_str(), server.port)).await?;
    let mut addresses: Vec<_> = found.collect();
    let first = attempt as usize % addresses.len().max(1);
    addresses.rotate_left(first);
    let mut last = io::Error::new(ErrorKind::NotFound, "the name has no address");
    for address in addresses {
        match TcpStream::connect(address).await {
            Ok(socket) => {
                net::set_client_options(&socket, false)?;
                return Ok(socket);
            }
            Err(error) => last = error,
        }
    }
    Err(last)
}
