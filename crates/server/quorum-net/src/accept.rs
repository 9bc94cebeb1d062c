//! Binds the election and quorum ports, and runs their accept loops.

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use thiserror::Error;
use tracing::warn;
use zab::wire::HostPort;

use super::shutdown::Shutdown;
use net::{ListenError, Listener, listen};

/// The backoff after `accept` fails, usually for lack of file descriptors.
const EXHAUSTED_PAUSE: Duration = Duration::from_millis(200);

/// Why the election port or the quorum port cannot be opened.
#[derive(Debug, Error)]
#[error("{}", explain(.purpose, .cause))]
pub struct PortError {
    purpose: &'static str,
    cause: ListenError,
}

/// Explains a bind error, naming which of the two ports of `server.N` it concerns.
fn explain(purpose: &str, cause: &ListenError) -> String {
    match cause {
        ListenError::Taken { port, owner } => {
            let owner = owner.as_ref().map(|owner| format!(" by {owner}")).unwrap_or_default();
            format!(
                "the {purpose} port {port} is taken{owner}; stop that process, or change the port \
                 in this server's server.N line on every host. Servers that share a host need \
                 different ports and a different myid each"
            )
        }
        ListenError::Refused { address, source }
            if source.kind() == ErrorKind::AddrNotAvailable =>
        {
            format!(
                "cannot bind the {purpose} port {address}: that is not an address of this host \
                 ({source}). Check that myid names this host's server.N line; behind NAT, set \
                 quorumListenOnAllIPs=true"
            )
        }
        other => format!("cannot bind the {purpose} port: {other}"),
    }
}

/// The addresses to bind; with `on_all_addresses`, one per port.
pub(super) fn to_open(addresses: &[HostPort], on_all_addresses: bool) -> Vec<HostPort> {
    let mut chosen: Vec<HostPort> = Vec::new();
    for address in addresses {
        if !on_all_addresses || chosen.iter().all(|other| other.port != address.port) {
            chosen.push(address.clone());
        }
    }
    chosen
}

/// Binds one address, or its port on the wildcard address.
pub(super) fn open(
    purpose: &'static str,
    address: &HostPort,
    on_all_addresses: bool,
) -> Result<Listener, PortError> {
    let host = (!on_all_addresses).then_some(address.host.as_str());
    listen(host, address.port, None).map_err(|cause| PortError { purpose, cause })
}

/// Passes every connection to `each` until shutdown.
pub(super) fn accept(
    listener: &Listener,
    shutdown: &Shutdown,
    each: impl Fn(TcpStream, SocketAddr),
) {
    while shutdown.wait_for(&listener.socket) {
        match listener.socket.accept() {
            // A dual-stack socket reports IPv4 peers as ::ffff:a.b.c.d.
            Ok((socket, from)) => each(socket, (from.ip().to_canonical(), from.port()).into()),
            Err(error) if is_transient(error.kind()) => {}
            Err(error) => {
                warn!("Cannot accept a connection on {}: {error}", listener.address);
                shutdown.sleep(EXHAUSTED_PAUSE);
            }
        }
    }
}

fn is_transient(error: ErrorKind) -> bool {
    matches!(error, ErrorKind::WouldBlock | ErrorKind::Interrupted | ErrorKind::ConnectionAborted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_of_all_addresses_is_opened_once() {
        let at = |host: &str, port| HostPort { host: host.to_owned(), port };
        let own = [at("10.0.0.1", 2888), at("10.0.1.1", 2888), at("10.0.2.1", 2889)];
        assert_eq!(to_open(&own, false), own);
        assert_eq!(to_open(&own, true), [own[0].clone(), own[2].clone()]);
    }
}
