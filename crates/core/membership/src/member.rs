//! One line of the server list, in parts.

use std::fmt;
use std::net::IpAddr;

use proto::ServerId;

/// What a member may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// Votes and acknowledges.
    Participant,
    /// Follows without a vote.
    Observer,
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Participant => "participant",
            Self::Observer => "observer",
        })
    }
}

/// One address of a member, names unresolved.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerAddress {
    /// Host name or address, without brackets.
    pub host: String,
    /// Port a leader serves learners on.
    pub quorum_port: u16,
    /// Port votes are exchanged on.
    pub election_port: u16,
}

impl PeerAddress {
    /// Whether the host is `0.0.0.0`, `::` or Java's `0`: a placeholder that a server has in its own
    /// line, and that no other server can connect to.
    pub fn is_placeholder(&self) -> bool {
        let is_unspecified = |ip: IpAddr| ip.to_canonical().is_unspecified();
        self.host == "0" || self.host.parse().is_ok_and(is_unspecified)
    }
}

/// One line of the server list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Member {
    /// Its number.
    pub id: ServerId,
    /// At least one; several only with `multiAddress.enabled`.
    pub addresses: Vec<PeerAddress>,
    /// Voter or observer.
    pub role: Role,
    /// Where it serves clients, if the list says so.
    pub client: Option<ListenAddress>,
    /// Whether `client` comes from `clientPort` and not from the list.
    pub client_from_static_file: bool,
    /// Where it serves clients with TLS, if the list says so (ZooKeeper 3.10).
    pub secure_client: Option<ListenAddress>,
}

impl Member {
    /// Whether it has an address for clients, with or without TLS.
    pub fn has_client_address(&self) -> bool {
        self.client.is_some() || self.secure_client.is_some()
    }
}

/// An address to listen on, before its name is resolved.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListenAddress {
    /// Host name or address; `None` for every address.
    pub host: Option<String>,
    /// TCP port; 0 lets the system choose.
    pub port: u16,
}

impl fmt::Display for ListenAddress {
    /// `host:port`, an IPv6 address in brackets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.host.as_deref() {
            Some(host) if host.contains(':') => write!(f, "[{host}]:{}", self.port),
            host => write!(f, "{}:{}", host.unwrap_or("0.0.0.0"), self.port),
        }
    }
}

/// As in the server list. What came from `clientPort` is not part of it.
impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (at, address) in self.addresses.iter().enumerate() {
            let separator = if at == 0 { "" } else { "|" };
            let PeerAddress { host, quorum_port, election_port } = address;
            write!(f, "{separator}{}:{quorum_port}:{election_port}", Bracketed(host))?;
        }
        write!(f, ":{}", self.role)?;
        let client = self.client.as_ref().filter(|_| !self.client_from_static_file);
        if let Some(client) = client {
            write!(f, ";{client}")?;
        }
        if let Some(secure) = &self.secure_client {
            let separator = if client.is_some() { ";" } else { ";;" };
            write!(f, "{separator}{secure}")?;
        }
        Ok(())
    }
}

/// A host in front of a port: IPv6 needs brackets.
struct Bracketed<'a>(&'a str);

impl fmt::Display for Bracketed<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.contains(':') { write!(f, "[{}]", self.0) } else { f.write_str(self.0) }
    }
}
