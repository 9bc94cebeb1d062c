//! What is known about a caller.

use std::hash::BuildHasher;
use std::net::{IpAddr, Ipv6Addr};

use admin_types::token;
use foldhash::fast::FixedState;
use proto::Id;

/// A caller on either port.
#[derive(Debug, Clone, Copy)]
pub struct Principal<'a> {
    pub ids: &'a [Id],
    pub address: IpAddr,
}

impl Principal<'_> {
    pub fn is_super_user(&self) -> bool {
        self.has_scheme("super")
    }

    /// Whether the caller has shown the token of this server, or of the member that has forwarded it.
    pub(crate) fn has_token(&self) -> bool {
        self.has_scheme(token::SCHEME)
    }

    pub(crate) fn has_scheme(&self, scheme: &str) -> bool {
        self.ids.iter().any(|id| id.scheme() == scheme)
    }

    pub fn source(&self) -> Source {
        self.address.into()
    }
}

/// The identity that passes every ACL, on Java servers too.
pub fn super_id() -> Id {
    Id::new("super", "")
}

/// The identity of a caller who has shown the server's token. It matches no ACL.
pub fn token_id() -> Id {
    Id::new(token::SCHEME, "")
}

/// What slots and password attempts are counted by. Identities cost nothing to invent, and an IPv6
/// host can use any address of its /64.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Source {
    pub(crate) network: IpAddr,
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
        Source { network, user: 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_ipv6_network_is_one_source() {
        let source = |text: &str| Source::from(text.parse::<IpAddr>().unwrap());
        assert_eq!(source("2001:db8::1"), source("2001:db8::ffff:2"));
        assert_ne!(source("2001:db8::1"), source("2001:db8:0:1::1"));
        assert_ne!(source("::ffff:192.0.2.1"), source("::ffff:192.0.2.2"));
    }
}
