//! Client connections for the callers of the admin port. Once open, they are like any other, so
//! there is no second copy of the rules for ACLs, limits and the audit log.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;

use peer::ConnId;
use proto::Id;

use super::http::Security;
use super::identities::Identities;
use crate::clients::context::Clients;
use crate::clients::io::inbox::IoMessage;
use crate::clients::io::thread::IoThread;
use crate::clients::tls::config::ListenerKind;

/// The caller of the admin port that a connection stands for.
#[derive(Debug, Clone)]
pub struct HttpCaller {
    pub address: SocketAddr,
    pub ids: Arc<[Id]>,
    pub security: Security,
}

impl Clients {
    /// The client's end of a connection that counts as the caller's.
    pub(crate) fn connect_as(&self, caller: HttpCaller) -> io::Result<TcpStream> {
        let (client, server) = socket_pair()?;
        self.connections.enter(caller.address.ip().to_canonical()).map_err(io::Error::other)?;
        let io = caller.address.port() % self.io_threads();
        self.send(io, IoMessage::AdoptAs(mio::net::TcpStream::from_std(server), caller));
        Ok(client)
    }
}

impl IoThread<'_> {
    pub(in crate::clients) fn adopt_as(&mut self, socket: mio::net::TcpStream, caller: HttpCaller) {
        self.adopt(socket, caller.address, ListenerKind::Plain);
        if let Some(conn) = self.conns.get_mut(&ConnId::new(self.number, self.next_conn)) {
            conn.identities = Identities::of_http_caller(caller);
        }
    }
}

/// Two connected, non-blocking sockets.
fn socket_pair() -> io::Result<(TcpStream, TcpStream)> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))
        .or_else(|_| TcpListener::bind((Ipv6Addr::LOCALHOST, 0)))?;
    let client = TcpStream::connect(listener.local_addr()?)?;
    // Another process that was quicker to connect must not get the identities.
    let server = loop {
        let (socket, from) = listener.accept()?;
        if from == client.local_addr()? {
            break socket;
        }
    };
    for socket in [&client, &server] {
        socket.set_nodelay(true)?;
        socket.set_nonblocking(true)?;
    }
    Ok((client, server))
}
