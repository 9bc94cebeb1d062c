//! Opens the client ports: plaintext, TLS, or both.

use std::net::{SocketAddr, TcpListener};
use std::thread;

use config::{Config, ListenAddress, Member, Membership, preflight};
use net::{ListenError, Listener};
use proto::ServerId;
use tracing::error;

use crate::clients::context::Clients;
use crate::clients::io::inbox::IoMessage;
use crate::clients::tls::config::{ListenerKind, plain_listener_kind};

/// The open ports, at least one.
pub(crate) struct ClientPorts {
    plain: Option<Listener>,
    secure: Option<Listener>,
    plain_listener_kind: ListenerKind,
}

impl ClientPorts {
    /// `None` when the configuration names no port.
    pub(crate) fn open(config: &Config) -> Result<Option<Self>, ListenError> {
        let listeners = &config.listeners;
        let open = |address: &Option<ListenAddress>| {
            let listen = |address: &ListenAddress| {
                let host = address.host.as_deref();
                if let Some(own) = host.filter(|host| preflight::is_own_host(config, host)) {
                    net::wait_for_own_name(own, |pause| {
                        thread::sleep(pause);
                        true
                    });
                }
                net::listen(host, address.port, listeners.backlog)
            };
            address.as_ref().map(listen).transpose()
        };
        let plain = open(&listeners.plain)?;
        let secure = open(&listeners.secure)?;
        let has_any = plain.is_some() || secure.is_some();
        Ok(has_any.then(|| ClientPorts {
            plain,
            secure,
            plain_listener_kind: plain_listener_kind(config),
        }))
    }

    /// The address of `clientPort`.
    pub(crate) fn plain(&self) -> Option<SocketAddr> {
        self.plain.as_ref().map(|listener| listener.address)
    }

    /// The address of `secureClientPort`.
    pub(crate) fn secure(&self) -> Option<SocketAddr> {
        self.secure.as_ref().map(|listener| listener.address)
    }

    /// The sockets, each with its kind.
    pub(crate) fn into_listeners(self) -> Vec<(TcpListener, ListenerKind)> {
        let plain = self.plain.map(|listener| (listener.socket, self.plain_listener_kind));
        let secure = self.secure.map(|listener| (listener.socket, ListenerKind::Secure));
        plain.into_iter().chain(secure).collect()
    }
}

/// Logs that a new server list needs a restart. A running server neither opens nor closes a port,
/// and does not move its TLS port.
pub(crate) fn report_unapplied_ports(config: &Config, before: Option<&Member>, own: &Member) {
    let listeners = &config.listeners;
    let needs_restart = match &own.secure_client {
        Some(wanted) => {
            listeners.secure.as_ref().is_none_or(|open| open.to_string() != wanted.to_string())
                || listeners.plain.is_some() != own.client.is_some()
        }
        None => before.is_some_and(|before| before.secure_client.is_some()),
    };
    if needs_restart {
        error!("Restart this server to apply the client ports of server.{}={own}", own.id);
    }
}

/// Moves the client port after a reconfiguration (`ServerCnxnFactory.reconfigure`). Established
/// connections stay open.
pub(crate) fn rebind(clients: &Clients, members: &Membership, me: ServerId) {
    let Some(wanted) = members.members.get(&me).and_then(|member| member.client.as_ref()) else {
        return;
    };
    // Resolve here, because an I/O thread must not block.
    let host = wanted.host.as_deref().unwrap_or("0.0.0.0");
    let resolved =
        net::resolve(host, wanted.port, &|| true).map(|found| found.addresses.first().copied());
    match resolved {
        Ok(Some(found)) => {
            let host = wanted.host.is_some().then(|| found.ip().to_string());
            let host = host.filter(|_| !found.ip().is_unspecified());
            let address = ListenAddress { host, port: wanted.port };
            // The first thread accepts for all.
            clients.inboxes[0].send(IoMessage::ListenAt(address));
        }
        _ => error!(
            "Cannot resolve the new client address {wanted}; keeping the old one. Check DNS and \
             the server.N line"
        ),
    }
}
