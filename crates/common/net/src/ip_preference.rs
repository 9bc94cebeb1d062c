//! Which address family a host name or a wildcard stands for: Java's `java.net.prefer*` properties.

use std::net::SocketAddr;
use std::sync::{PoisonError, RwLock};

/// Process-wide, as in a JVM.
static CURRENT: RwLock<IpPreference> = RwLock::new(IpPreference::Ipv4First);

/// How the addresses of a host name are ordered. A listener binds the first one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IpPreference {
    /// Java's default.
    Ipv4First,
    /// `java.net.preferIPv6Addresses=true`.
    Ipv6First,
    /// `java.net.preferIPv6Addresses=system`: the resolver's order.
    System,
    /// `java.net.preferIPv4Stack=true`: `0.0.0.0` is not dual-stack, and names have no IPv6 address.
    Ipv4Only,
}

impl IpPreference {
    /// Reads the two properties; `value` looks one up by its full name.
    pub fn from_properties<'a>(value: impl Fn(&str) -> Option<&'a str>) -> Self {
        let is = |name, word| value(name).is_some_and(|set| set.trim().eq_ignore_ascii_case(word));
        if is("java.net.preferIPv4Stack", "true") {
            IpPreference::Ipv4Only
        } else if is("java.net.preferIPv6Addresses", "true") {
            IpPreference::Ipv6First
        } else if is("java.net.preferIPv6Addresses", "system") {
            IpPreference::System
        } else {
            IpPreference::Ipv4First
        }
    }

    /// Applies to all later lookups and listeners of this process.
    pub fn install(self) {
        *CURRENT.write().unwrap_or_else(PoisonError::into_inner) = self;
    }

    pub(crate) fn current() -> Self {
        *CURRENT.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Keeps the resolver's order within each family.
    pub(crate) fn apply(self, addresses: &mut Vec<SocketAddr>) {
        match self {
            IpPreference::Ipv4First => addresses.sort_by_key(SocketAddr::is_ipv6),
            IpPreference::Ipv6First => addresses.sort_by_key(SocketAddr::is_ipv4),
            IpPreference::System => {}
            IpPreference::Ipv4Only => addresses.retain(SocketAddr::is_ipv4),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_properties_order_the_addresses() {
        let found = ["[::1]:1", "127.0.0.2:1", "[::2]:1", "127.0.0.1:1"];
        for (ipv4_stack, ipv6_addresses, order) in [
            ("", "", &[1, 3, 0, 2][..]),
            ("false", "TRUE", &[0, 2, 1, 3]),
            ("", "system", &[0, 1, 2, 3]),
            ("true", "true", &[1, 3]),
        ] {
            let value = |name: &str| {
                Some(if name.ends_with("Stack") { ipv4_stack } else { ipv6_addresses })
            };
            let mut addresses = found.map(|address| address.parse().unwrap()).to_vec();
            IpPreference::from_properties(value).apply(&mut addresses);
            let addresses: Vec<_> = addresses.iter().map(ToString::to_string).collect();
            assert_eq!(addresses, order.iter().map(|at| found[*at]).collect::<Vec<_>>());
        }
    }
}
