//! IPv6 addresses with a scope, which Java prints for every address of an interface.

use std::io;
use std::net::{Ipv6Addr, SocketAddr, ToSocketAddrs};

/// The system's lookup. That takes an interface's name only behind a link-local address, and no
/// other address needs one.
///
/// # Errors
/// Those of the resolver.
pub fn lookup(host: &str, port: u16) -> io::Result<std::vec::IntoIter<SocketAddr>> {
    let needs_no_scope =
        |ip: &&str| ip.parse().is_ok_and(|ip: Ipv6Addr| !ip.is_unicast_link_local());
    let bare = host.split_once('%').map(|(ip, _)| ip).filter(needs_no_scope);
    (bare.unwrap_or(host), port).to_socket_addrs()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scope_that_is_not_needed_is_dropped() {
        for host in ["0:0:0:0:0:0:0:1%lo", "::1%1", "::1"] {
            assert_eq!(Vec::from_iter(lookup(host, 7).unwrap()), ["[::1]:7".parse().unwrap()]);
        }
    }
}
