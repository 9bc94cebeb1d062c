//! Passes the connections that carry HTTP to the admin server: a command's on a client port, and
//! another member's on the election port.

use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;

use admin_types::routes::CLIENT_PORT_PREFIX;
use peer::ConnId;
use proto::Id;
use serde::{Deserialize, Serialize};
use tls::rustls::Connection;

use super::in_process::HttpCaller;
use crate::access::token_id;
use crate::clients::context::Clients;
use crate::clients::io::thread::IoThread;
use crate::clients::tls::session::Session;
use crate::limits::ConnectionPermit;

/// Where an HTTP request has entered this server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Entrance {
    /// The admin port, or a port for metrics.
    HttpPort,
    ClientPort,
    /// Another member has authenticated the caller.
    Member,
}

/// What protects a caller's own connection, from the least to the most.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Security {
    Plain,
    Tls,
    /// TLS with a client certificate.
    MutualTls,
}

impl Security {
    pub fn new(uses_tls: bool, has_certificate: bool) -> Self {
        match (uses_tls, has_certificate) {
            (false, _) => Security::Plain,
            (true, false) => Security::Tls,
            (true, true) => Security::MutualTls,
        }
    }
}

/// A connection for the admin server.
#[derive(Debug)]
pub struct Handover {
    pub entrance: Entrance,
    /// With the identities that are proved so far.
    pub caller: HttpCaller,
    pub socket: TcpStream,
    /// `None` for plaintext.
    pub tls: Option<Box<Connection>>,
    /// The beginning of the first request, which was already read.
    pub received: Vec<u8>,
    /// The place of a client port's connection within the limits of that port.
    pub permit: Option<ConnectionPermit>,
}

/// Takes a connection without waiting.
pub type HandoverSink = Box<dyn Fn(Handover) + Send + Sync>;

/// Whether the first bytes on a client port are a request for the admin server; `None` if they are
/// too few to tell. Any other HTTP request is a malformed frame, as in Java.
pub(in crate::clients) fn is_admin_request(received: &[u8]) -> Option<bool> {
    for method in ["GET ", "PUT ", "POST "] {
        let expected = method.bytes().chain(CLIENT_PORT_PREFIX.bytes());
        if expected.zip(received).all(|(expected, byte)| expected == *byte) {
            return (received.len() >= method.len() + CLIENT_PORT_PREFIX.len()).then_some(true);
        }
    }
    Some(false)
}

impl Clients {
    /// Without an admin server, the connection is closed.
    pub(crate) fn hand_over(&self, handover: Handover) {
        if let Some(sink) = self.admin_server.get() {
            sink(handover);
        }
    }
}

impl IoThread<'_> {
    pub(in crate::clients) fn hand_over(&mut self, id: ConnId, received: Vec<u8>) {
        // The release would end the TLS session.
        let tls = self.conns.get_mut(&id).and_then(|conn| conn.tls.take());
        let Some(mut conn) = self.release(id) else { return };
        let Ok(permit) = self.clients.connections.permit(conn.ip()) else { return };
        if self.poll.registry().deregister(&mut conn.socket).is_err() {
            return;
        }
        let tls = match tls.map(|tls| tls.session) {
            Some(Session::Tls(session)) => Some(Box::new(Connection::Server(*session))),
            Some(Session::Unknown(_)) | None => None,
        };
        let ids = conn.identities.ids().clone();
        let has_certificate = tls.as_ref().is_some_and(|tls| tls.peer_certificates().is_some());
        let security = Security::new(tls.is_some(), has_certificate);
        let caller = HttpCaller { address: conn.address, ids, security };
        let socket = conn.socket.into();
        let entrance = Entrance::ClientPort;
        let permit = Some(permit);
        self.clients.hand_over(Handover { entrance, caller, socket, tls, received, permit });
    }
}

/// An [`HttpCaller`] as it travels between members, in JSON.
#[derive(Serialize, Deserialize)]
struct ForwardedCaller {
    address: SocketAddr,
    /// A member of 0.3.0 requires this field, and takes `ServerAccount` for an administrator.
    #[serde(skip_deserializing)]
    origin: String,
    security: Security,
    /// Each scheme with its id.
    ids: Vec<(String, String)>,
}

impl HttpCaller {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let ids = self.ids.iter().map(|id| (id.scheme().into(), id.text().into())).collect();
        let origin = if self.ids.contains(&token_id()) { "ServerAccount" } else { "Remote" };
        let caller = ForwardedCaller {
            address: self.address,
            origin: origin.to_owned(),
            security: self.security,
            ids,
        };
        serde_json::to_vec(&caller).expect("strings are valid JSON")
    }

    pub(crate) fn decode(bytes: &[u8]) -> serde_json::Result<Self> {
        let ForwardedCaller { address, security, ids, .. } = serde_json::from_slice(bytes)?;
        let ids = Arc::from_iter(ids.iter().map(|(scheme, id)| Id::new(scheme, id)));
        Ok(HttpCaller { address, security, ids })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_request_below_the_prefix_is_for_the_admin_server() {
        assert_eq!(is_admin_request(b"POST /oxkeeper/sessions/close"), Some(true));
        assert_eq!(is_admin_request(b"GET /oxk"), None);
        for other in [&b"GET / HTTP/1.1"[..], b"\0\0\0\x2d", b"srvr"] {
            assert_eq!(is_admin_request(other), Some(false));
        }
    }
}
