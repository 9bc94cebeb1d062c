//! Kinds of host, and socket addresses in Java's notation.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};

/// Whether a name or an address means this machine, without a lookup.
pub fn is_loopback(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost") || ip(host).is_some_and(|ip| ip.is_loopback())
}

/// Whether a listener at this host takes connections to every address.
pub fn is_wildcard(host: &str) -> bool {
    ip(host).is_some_and(|ip| ip.is_unspecified())
}

/// Whether the two ends of a socket are on one machine. A proxy makes any caller look so, so this
/// must give no right.
pub fn is_same_machine(peer: IpAddr, own: IpAddr) -> bool {
    let (peer, own) = (peer.to_canonical(), own.to_canonical());
    peer == own || (peer.is_loopback() && own.is_loopback())
}

/// Whether a connection to `address` stays on this machine. No packet is sent.
pub fn is_own_address(address: SocketAddr) -> bool {
    let any: IpAddr =
        if address.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let stays = || -> std::io::Result<bool> {
        let socket = UdpSocket::bind((any, 0))?;
        socket.connect(address)?;
        Ok(is_same_machine(socket.peer_addr()?.ip(), socket.local_addr()?.ip()))
    };
    stays().unwrap_or(false)
}

fn ip(host: &str) -> Option<IpAddr> {
    host.trim_matches(['[', ']'])
        .split('%')
        .next()?
        .parse()
        .ok()
        .map(|ip: IpAddr| ip.to_canonical())
}

/// A socket address as Java's `InetSocketAddress` prints it: `/1.2.3.4:5678`, and IPv6 with all
/// its groups in brackets.
pub fn java_address(address: SocketAddr) -> String {
    let port = address.port();
    match address.ip().to_canonical() {
        IpAddr::V4(v4) => format!("/{v4}:{port}"),
        IpAddr::V6(v6) => {
            let groups = v6.segments().map(|group| format!("{group:x}")).join(":");
            format!("/[{groups}]:{port}")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_machine_is_loopback_or_the_sockets_own_address() {
        for (peer, own, expected) in [
            ("127.0.0.1", "127.0.1.1", true),
            ("::ffff:127.0.0.1", "::ffff:127.0.0.2", true),
            ("192.0.2.1", "::ffff:192.0.2.1", true),
            ("192.0.2.2", "192.0.2.1", false),
            ("127.0.0.6", "192.0.2.1", false),
        ] {
            let is_same = is_same_machine(peer.parse().unwrap(), own.parse().unwrap());
            assert_eq!(is_same, expected, "{peer}");
        }
    }

    #[test]
    fn addresses_look_like_javas() {
        let text = |address: &str| java_address(address.parse().unwrap());
        assert_eq!(text("127.0.0.1:2181"), "/127.0.0.1:2181");
        assert_eq!(text("[::1]:2181"), "/[0:0:0:0:0:0:0:1]:2181");
        assert_eq!(text("[::ffff:10.1.2.3]:1"), "/10.1.2.3:1");
    }
}
