//! How a connection begins.

use std::io::{self, ErrorKind};
use std::sync::Arc;

use credentials::Identity;
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection};
use sasl::{ClientSide, Service};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::Server;

/// A connection on which requests can be sent.
pub(super) struct Line {
    pub socket: TcpStream,
    /// `None` for plain text.
    pub tls: Option<Box<ClientConnection>>,
}

/// How a client wants its connections.
#[derive(Clone)]
pub(crate) struct Manner {
    pub tls: Option<Arc<ClientConfig>>,
    /// Who logs in with SASL on each of them.
    pub login: Option<Identity>,
}

/// Also gives the one who is to log in.
pub(super) async fn open(
    server: Server,
    attempt: u32,
    manner: Manner,
) -> io::Result<(Line, Option<Box<ClientSide>>)> {
    let socket = open_socket(&server, attempt).await?;
    let login = begin_login(manner.login, server.host.clone()).await?;
    let Some(tls) = manner.tls else { return Ok((Line { socket, tls: None }, login)) };
    let (socket, session) = secure(&server, socket, tls).await?.into_inner();
    Ok((Line { socket, tls: Some(Box::new(session)) }, login))
}

async fn begin_login(
    identity: Option<Identity>,
    host: String,
) -> io::Result<Option<Box<ClientSide>>> {
    let Some(identity) = identity else { return Ok(None) };
    // A ticket may have to be asked for first.
    let begin = move || identity.begin(Service::CLIENTS, &host);
    let side = tokio::task::spawn_blocking(begin).await?;
    side.map(|side| Some(Box::new(side))).map_err(io::Error::other)
}

/// Agrees with a server on keys.
pub(super) async fn secure(
    server: &Server,
    socket: TcpStream,
    tls: Arc<ClientConfig>,
) -> io::Result<TlsStream<TcpStream>> {
    let name = ServerName::try_from(server.host.clone()).map_err(io::Error::other)?;
    TlsConnector::from(tls).connect(name, socket).await
}

/// Tries the addresses of a server, beginning with another one at each attempt.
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
