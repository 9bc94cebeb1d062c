//! Resolves the members' names and tries their ports.

use std::fmt;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, TcpListener, TcpStream, UdpSocket};
use std::time::Duration;

use config::ServerId;

/// The result of a connection attempt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reach {
    /// The connection succeeded.
    Open,
    /// The host is up, but nothing listens.
    Refused,
    /// The attempt timed out: a firewall drops it, or the host is down.
    TimedOut,
    /// The host name does not resolve.
    Unresolved(String),
    /// Any other error.
    Failed(String),
}

impl Reach {
    /// Connects and closes again, which a server may log as an empty connection.
    pub(super) fn of(host: &str, port: u16, timeout: Duration) -> Self {
        let addresses = match net::lookup(host, port) {
            Ok(addresses) => addresses,
            Err(error) => return Reach::Unresolved(error.to_string()),
        };
        let mut last = Reach::Unresolved("no address".to_owned());
        for address in addresses {
            match TcpStream::connect_timeout(&address, timeout) {
                Ok(_) => return Reach::Open,
                Err(error) => last = Reach::from(error),
            }
        }
        last
    }
}

impl Reach {
    /// Whether packets are dropped or rejected on the way. A stopped server refuses instead.
    pub(crate) fn is_filtered(&self) -> bool {
        matches!(self, Reach::TimedOut | Reach::Failed(_))
    }
}

impl From<io::Error> for Reach {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            ErrorKind::ConnectionRefused => Reach::Refused,
            ErrorKind::TimedOut | ErrorKind::WouldBlock => Reach::TimedOut,
            _ => Reach::Failed(error.to_string()),
        }
    }
}

impl fmt::Display for Reach {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reach::Open => f.write_str("open"),
            Reach::Refused => f.write_str("connection refused"),
            Reach::TimedOut => f.write_str("connection timed out"),
            Reach::Unresolved(reason) => write!(f, "the host name cannot be resolved ({reason})"),
            Reach::Failed(reason) => f.write_str(reason),
        }
    }
}

/// What a port between servers is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// Votes; every member listens.
    Election,
    /// Transactions; only the leader listens.
    Quorum,
}

/// A port between servers, seen from here.
#[derive(Debug)]
pub struct PeerPort {
    /// The member that it belongs to.
    pub id: ServerId,
    /// Name or address.
    pub host: String,
    /// The port.
    pub port: u16,
    /// What it is for.
    pub purpose: Purpose,
    /// Whether it can be reached.
    pub reach: Reach,
    /// The process that listens on this local port, if that is no ZooKeeper server.
    pub other_program: Option<String>,
}

/// The addresses of a host name, or why it has none.
#[derive(Debug)]
pub struct HostName {
    /// The name.
    pub host: String,
    /// A key that is equal for all names of one machine.
    pub machine: Option<String>,
    /// The result of the lookup.
    pub addresses: Result<Vec<IpAddr>, String>,
    /// Whether one of the addresses belongs to this machine.
    pub is_local: bool,
    /// The address of this machine that connections to the host come from.
    pub source: Option<IpAddr>,
}

impl HostName {
    pub(super) fn resolve(host: &str) -> Self {
        // In the order in which a server takes them.
        match net::resolve(host, 0, &|| true) {
            Err(error) => HostName::unresolved(host, error.to_string()),
            Ok(found) => {
                let addresses: Vec<IpAddr> = found.addresses.iter().map(|at| at.ip()).collect();
                HostName {
                    host: host.to_owned(),
                    machine: machine(host),
                    is_local: addresses.iter().any(|ip| TcpListener::bind((*ip, 0)).is_ok()),
                    source: addresses.first().and_then(|ip| source_address(*ip)),
                    addresses: Ok(addresses),
                }
            }
        }
    }

    pub(super) fn unresolved(host: &str, reason: String) -> Self {
        let host = host.to_owned();
        HostName { host, machine: None, addresses: Err(reason), is_local: false, source: None }
    }

    /// The address that a server binds.
    pub(crate) fn address(&self) -> Option<IpAddr> {
        self.addresses.as_ref().ok()?.first().copied()
    }

    /// Whether it is known to be another machine.
    pub(crate) fn is_remote(&self) -> bool {
        self.addresses.is_ok() && !self.is_local
    }
}

/// Consults the routing table. Connecting a UDP socket sends nothing.
fn source_address(to: IpAddr) -> Option<IpAddr> {
    let socket = UdpSocket::bind(if to.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" }).ok()?;
    socket.connect((to, 1)).ok()?;
    Some(socket.local_addr().ok()?.ip())
}

/// A key that is equal for all names of one machine: its address, or `here`.
pub(super) fn machine(host: &str) -> Option<String> {
    let address = net::lookup(host, 0).ok()?.map(|address| address.ip()).min()?;
    let is_here = if address.is_loopback() {
        // Other loopback addresses are used to simulate several hosts. Debian maps the host name to
        // 127.0.1.1.
        ["127.0.0.1", "127.0.1.1", "::1"].contains(&address.to_string().as_str())
    } else {
        // Only an address of this machine can be bound.
        TcpListener::bind((address, 0)).is_ok()
    };
    Some(if is_here { "here".to_owned() } else { address.to_string() })
}
