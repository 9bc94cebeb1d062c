//! Finds the client ports of the other members, which the server list need not have.

use std::sync::Arc;

use config::Member;
use tls::rustls::ClientConfig;

use crate::control::ServerHandle;

/// Where a member of the ensemble serves clients.
#[derive(Debug, Clone)]
pub struct MemberPort {
    /// `myid`; 0 for a standalone server.
    pub id: i64,
    /// Whether the member is this server.
    pub is_own: bool,
    /// A name or an address.
    pub host: String,
    /// The client port; `None` if it is not known.
    pub port: Option<u16>,
    /// Whether `port` is only that of this server, because the member has not told its own.
    pub is_guess: bool,
    /// How to connect if the port is secure, with this server's own certificate.
    pub tls: Option<Arc<ClientConfig>>,
}

/// A client port under the protocol that it is asked with. At most one of the two is set.
struct PortByProtocol {
    plain: Option<u16>,
    secure: Option<u16>,
}

impl ServerHandle {
    /// The client ports of all members, or of the standalone server. It waits for the core.
    pub fn member_ports(&self) -> Vec<MemberPort> {
        let config = self.config();
        let own_port = u16::try_from(self.client_port()).ok();
        if !config.is_distributed() {
            let bound =
                config.listeners.plain.as_ref().and_then(|listener| listener.host.as_deref());
            let host =
                bound.filter(|host| !net::is_wildcard(host)).unwrap_or("localhost").to_owned();
            return vec![MemberPort {
                id: 0,
                is_own: true,
                host,
                port: own_port,
                is_guess: false,
                tls: None,
            }];
        }
        let describe = |member: &Member| {
            let (host, port) = client_address(self, member);
            let is_own = Some(member.id) == config.ensemble.my_id;
            let is_guess = !is_own && port.is_none();
            let port = if is_own { own_port } else { port.or_else(|| usual_port(self, host)) };
            let PortByProtocol { plain: port, secure: listed_secure_port } =
                by_protocol(self, port);
            let secure_port = listed_secure_port
                .or_else(|| usual_secure_port(self, host))
                .filter(|_| port.is_none());
            let (secure_port, tls) =
                secure_port.and_then(|port| Some((port, self.member_tls().ok()?))).unzip();
            MemberPort {
                id: member.id.0,
                is_own,
                host: host.to_owned(),
                port: port.or(secure_port),
                is_guess,
                tls,
            }
        };
        self.status().members().members.values().map(describe).collect()
    }
}

/// The host of a member's client port, and that port if it is listed or was announced.
fn client_address<'a>(server: &ServerHandle, member: &'a Member) -> (&'a str, Option<u16>) {
    let id = member.id;
    let peer_host = member.addresses.first().map_or("", |address| &address.host);
    let listed_host = member.client.as_ref().and_then(|client| client.host.as_deref());
    let host = listed_host.filter(|host| !net::is_wildcard(host)).unwrap_or(peer_host);
    let announced = || server.query_core(move |peer| peer.member()?.client_port_of(id)).flatten();
    (host, member.client.as_ref().map(|client| client.port).or_else(announced))
}

/// A member's `clientPort` as a plain port or as a TLS port. With `oxkeeper.tls.dir`, it accepts TLS
/// from the moment that servers connect with TLS, and may accept nothing else.
fn by_protocol(server: &ServerHandle, port: Option<u16>) -> PortByProtocol {
    let config = server.config();
    let prefers_tls = config.listeners.is_unified_with_tls_dir && config.ensemble.tls.enabled;
    if config.listeners.is_client_port_secure || prefers_tls {
        PortByProtocol { plain: None, secure: port }
    } else {
        PortByProtocol { plain: port, secure: None }
    }
}

/// Guesses a member's client port. Servers on different hosts mostly use the same `clientPort`.
fn usual_port(server: &ServerHandle, host: &str) -> Option<u16> {
    u16::try_from(server.client_port()).ok().filter(|_| !is_shared(server, host))
}

fn usual_secure_port(server: &ServerHandle, host: &str) -> Option<u16> {
    u16::try_from(server.secure_client_port()).ok().filter(|_| !is_shared(server, host))
}

fn is_shared(server: &ServerHandle, host: &str) -> bool {
    let list = server.status().members();
    let addresses = list.members.values().flat_map(|member| &member.addresses);
    addresses.filter(|address| address.host == host).count() > 1
}
