//! Listening sockets and socket options.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener};
use std::time::Duration;

use rustix::fd::AsFd;
use socket2::{Domain, Protocol, SockRef, Socket, Type};
use thiserror::Error;

use crate::ip_preference::IpPreference;
use crate::port_owner::port_owner;
use crate::resolver::resolve;

/// Java's default, and what Linux caps most systems at.
const DEFAULT_BACKLOG: i32 = 1024;

/// A listening socket, non-blocking, and the address it got.
#[derive(Debug)]
pub struct Listener {
    /// The socket.
    pub socket: TcpListener,
    /// The bound address, with the actual port if 0 was requested.
    pub address: SocketAddr,
}

/// Why a port cannot be opened.
#[derive(Debug, Error)]
pub enum ListenError {
    /// The host name does not resolve.
    #[error("the host name {host} cannot be resolved ({source}); check it or use an address")]
    Unresolved {
        /// The name.
        host: String,
        /// The resolver's error.
        source: io::Error,
    },
    /// The port is already in use.
    #[error(
        "port {port} is taken{}; stop that process or choose another clientPort",
        .owner.as_ref().map(|owner| format!(" by {owner}")).unwrap_or_default()
    )]
    Taken {
        /// The port.
        port: u16,
        /// The process that listens on it, if known.
        owner: Option<String>,
    },
    /// Any other failure to bind.
    #[error("cannot listen on {address} ({source})")]
    Refused {
        /// The address.
        address: SocketAddr,
        /// The I/O error.
        source: io::Error,
    },
}

/// Listens on `host` and `port` (0: any free one). As in Java, `None` and `0.0.0.0` mean every
/// address, IPv4 and IPv6, and a name means its first address by the [`IpPreference`].
///
/// # Errors
/// [`ListenError`], one variant per cause.
pub fn listen(
    host: Option<&str>,
    port: u16,
    backlog: Option<u32>,
) -> Result<Listener, ListenError> {
    let backlog = backlog.map_or(DEFAULT_BACKLOG, |count| i32::try_from(count).unwrap_or(i32::MAX));
    let Some(host) = host else { return listen_everywhere(port, backlog) };
    let unresolved = |source| ListenError::Unresolved { host: host.to_owned(), source };
    let found = resolve(host, port, &|| true).map_err(unresolved)?.addresses;
    let mut address = *found.first().ok_or_else(|| unresolved(ErrorKind::NotFound.into()))?;
    if let mapped @ IpAddr::V4(_) = address.ip().to_canonical() {
        address.set_ip(mapped);
    }
    if address.ip() == Ipv4Addr::UNSPECIFIED {
        let mut listener = listen_everywhere(port, backlog)?;
        // Logs and callers see the address that was configured.
        listener.address.set_ip(address.ip());
        return Ok(listener);
    }
    bind(address, backlog).map_err(|source| refused(address, source))
}

/// Sets `TCP_NODELAY`, disables `SO_LINGER`, and sets `SO_KEEPALIVE` as given.
///
/// # Errors
/// When the socket is already closed.
pub fn set_client_options(socket: &impl AsFd, keep_alive: bool) -> io::Result<()> {
    let socket = socket.as_fd();
    let socket = SockRef::from(&socket);
    socket.set_tcp_nodelay(true)?;
    socket.set_linger(None)?;
    socket.set_keepalive(keep_alive)
}

/// Makes closing the socket reset the connection, so that a rejected client leaves no `TIME_WAIT`
/// entry.
pub fn reset_on_close(socket: &impl AsFd) {
    // This fails only for a socket that is already closed.
    let _ = SockRef::from(&socket.as_fd()).set_linger(Some(Duration::ZERO));
}

/// One socket for both families, or IPv4 alone where IPv6 is missing or switched off.
fn listen_everywhere(port: u16, backlog: i32) -> Result<Listener, ListenError> {
    let both = SocketAddr::from((Ipv6Addr::UNSPECIFIED, port));
    let four = SocketAddr::from((Ipv4Addr::UNSPECIFIED, port));
    if IpPreference::current() != IpPreference::Ipv4Only {
        match bind(both, backlog) {
            Ok(listener) => return Ok(listener),
            Err(error) if error.kind() == ErrorKind::AddrInUse => return Err(refused(both, error)),
            Err(_) => {}
        }
    }
    bind(four, backlog).map_err(|source| refused(four, source))
}

fn bind(address: SocketAddr, backlog: i32) -> io::Result<Listener> {
    let domain = Domain::for_address(address);
    let socket = Socket::new(domain, Type::STREAM, Some(Protocol::TCP))?;
    // On Windows, `SO_REUSEADDR` lets other processes steal the port, and restarts do not need it.
    socket.set_reuse_address(cfg!(unix))?;
    if domain == Domain::IPV6 {
        socket.set_only_v6(!address.ip().is_unspecified())?;
    }
    socket.bind(&address.into())?;
    socket.listen(backlog)?;
    socket.set_nonblocking(true)?;
    let socket = TcpListener::from(socket);
    let address = socket.local_addr()?;
    Ok(Listener { socket, address })
}

fn refused(address: SocketAddr, source: io::Error) -> ListenError {
    let port = address.port();
    match source.kind() {
        ErrorKind::AddrInUse => ListenError::Taken { port, owner: port_owner(port) },
        _ => ListenError::Refused { address, source },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_taken_port_is_named_with_its_owner() {
        let first = listen(Some("127.0.0.1"), 0, None).unwrap();
        let port = first.address.port();
        let error = listen(Some("127.0.0.1"), port, Some(5)).unwrap_err().to_string();
        assert!(error.starts_with(&format!("port {port} is taken")), "{error}");
        #[cfg(target_os = "linux")]
        assert!(error.contains(&format!("process {}", std::process::id())), "{error}");
    }

    #[test]
    fn an_unknown_host_is_named() {
        let error = listen(Some("no-such-host.invalid"), 0, None).unwrap_err().to_string();
        assert!(error.contains("no-such-host.invalid cannot be resolved"), "{error}");
    }
}
