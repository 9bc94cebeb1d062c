//! What is known about a caller.

use std::hash::BuildHasher;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use foldhash::fast::FixedState;
use proto::Id;
use rbac::{Capability, Table};

/// A caller on either port.
#[derive(Debug, Clone, Copy)]
pub struct Principal<'a> {
    pub ids: &'a [Id],
    pub address: IpAddr,
    pub origin: Origin,
}

impl Principal<'_> {
    pub fn is_super_user(&self) -> bool {
        self.ids.iter().any(|id| id.scheme() == "super")
    }

    /// The caller's identities, without the address of a proxy that it has come through.
    pub(crate) fn own_ids(&self) -> impl Iterator<Item = &Id> {
        self.ids.iter().filter(|id| id.scheme() != "ip" || self.origin != Origin::Proxy)
    }

    pub(crate) fn has_role_with(&self, capability: Capability, table: &Table) -> bool {
        self.own_ids().any(|id| table.has_capability(std::slice::from_ref(id), capability))
    }

    /// Whether a role gives the caller the capability in the present mode of access control.
    pub(crate) fn is_given(&self, capability: Capability, table: &Table) -> bool {
        self.own_ids().any(|id| table.gives_capability(std::slice::from_ref(id), capability))
    }

    pub fn source(&self) -> Source {
        Source { is_proxied: self.origin == Origin::Proxy, ..self.address.into() }
    }
}

/// The identity that passes every ACL, on Java servers too.
pub fn super_id() -> Id {
    Id::new("super", "")
}

/// Where a connection comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Origin {
    /// A process of root or of the server's own account, which can read the data directory.
    ServerAccount,
    /// Any other process on the server's own machine.
    Local,
    /// Another machine, or a proxy whose `X-Forwarded-For` is trusted.
    Remote,
    /// An HTTP proxy. The address is the proxy's, and says nothing about the caller.
    Proxy,
}

impl Origin {
    /// `peer` and `own` are the two ends of a socket.
    pub fn of(peer: SocketAddr, own: SocketAddr) -> Self {
        if !is_same_machine(peer.ip(), own.ip()) {
            return Origin::Remote;
        }
        match net::socket_owner(peer, own) {
            Some(uid) if uid == 0 || Some(uid) == own_uid() => Origin::ServerAccount,
            _ => Origin::Local,
        }
    }

    pub fn is_local(self) -> bool {
        matches!(self, Origin::ServerAccount | Origin::Local)
    }
}

/// A loopback peer alone is not enough: the sidecar of a service mesh connects from 127.0.0.6 to the
/// pod's address.
fn is_same_machine(peer: IpAddr, own: IpAddr) -> bool {
    let (peer, own) = (peer.to_canonical(), own.to_canonical());
    peer == own || (peer.is_loopback() && own.is_loopback())
}

#[cfg(unix)]
fn own_uid() -> Option<u32> {
    Some(rustix::process::geteuid().as_raw())
}

#[cfg(not(unix))]
fn own_uid() -> Option<u32> {
    None
}

/// What slots and password attempts are counted by. Identities cost nothing to invent, and an IPv6
/// host can use any address of its /64.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Source {
    pub(crate) network: IpAddr,
    /// The callers behind a proxy must not use up what the proxy's own machine may do.
    is_proxied: bool,
    /// The hash of a stored user's name, or 0.
    user: u64,
}

impl Source {
    /// The source for the logins of one user. Wrong passwords for one user must not keep out the
    /// other applications at an address.
    pub(crate) fn of_user(self, name: &str) -> Self {
        Source { user: FixedState::default().hash_one(name), ..self }
    }
}

impl From<IpAddr> for Source {
    fn from(address: IpAddr) -> Self {
        let network = match address.to_canonical() {
            IpAddr::V6(v6) => Ipv6Addr::from_bits(v6.to_bits() >> 64 << 64).into(),
            v4 => v4,
        };
        Source { network, is_proxied: false, user: 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_own_machine_is_loopback_or_the_sockets_own_address() {
        for (peer, own, expected) in [
            ("127.0.0.1", "127.0.1.1", true),
            ("::1", "::1", true),
            ("::ffff:127.0.0.1", "::ffff:127.0.0.2", true),
            ("192.0.2.1", "::ffff:192.0.2.1", true),
            ("192.0.2.2", "192.0.2.1", false),
            ("192.0.2.2", "127.0.0.1", false),
            ("127.0.0.6", "192.0.2.1", false),
        ] {
            assert_eq!(
                is_same_machine(peer.parse().unwrap(), own.parse().unwrap()),
                expected,
                "{peer}"
            );
        }
    }

    #[test]
    fn an_ipv6_network_is_one_source() {
        let source = |text: &str| Source::from(text.parse::<IpAddr>().unwrap());
        assert_eq!(source("2001:db8::1"), source("2001:db8::ffff:2"));
        assert_ne!(source("2001:db8::1"), source("2001:db8:0:1::1"));
        assert_ne!(source("::ffff:192.0.2.1"), source("::ffff:192.0.2.2"));
    }
}
