//! Which account has opened a TCP connection from this machine. Only Linux tells, by `sock_diag(7)`.

use std::net::SocketAddr;

/// The user id of the process at `peer` that is connected to `own`. `None` if that socket is not on
/// this machine, is already closed, or may be of an account outside this user namespace.
#[cfg(target_os = "linux")]
pub fn socket_owner(peer: SocketAddr, own: SocketAddr) -> Option<u32> {
    use rustix::net::{self, AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType};

    let protocol = Some(net::netlink::SOCK_DIAG);
    let socket =
        net::socket_with(AddressFamily::NETLINK, SocketType::DGRAM, SocketFlags::CLOEXEC, protocol)
            .ok()?;
    net::send(&socket, &sock_diag::request(peer, own), SendFlags::empty()).ok()?;
    // The kernel has answered by the time that `send` returns.
    let mut reply = [0; 512];
    let (length, _) = net::recv(&socket, &mut reply, RecvFlags::DONTWAIT).ok()?;
    sock_diag::owner(&reply[..length]).filter(|uid| Some(*uid) != *UNMAPPED_UID)
}

/// The user id under which the kernel shows every account that this user namespace lacks. `None` if it
/// has them all.
#[cfg(target_os = "linux")]
static UNMAPPED_UID: std::sync::LazyLock<Option<u32>> = std::sync::LazyLock::new(|| {
    const NOBODY: u32 = 65534;
    let read = |path| std::fs::read_to_string(path).unwrap_or_default();
    let has_all = read("/proc/self/uid_map").split_whitespace().eq(["0", "0", "4294967295"]);
    (!has_all).then(|| read("/proc/sys/kernel/overflowuid").trim().parse().unwrap_or(NOBODY))
});

/// The user id of the process at `peer`, which is unknown on this system.
#[cfg(not(target_os = "linux"))]
pub fn socket_owner(_peer: SocketAddr, _own: SocketAddr) -> Option<u32> {
    None
}

#[cfg(target_os = "linux")]
mod sock_diag {
    use std::net::{IpAddr, SocketAddr};

    const REQUEST_BYTES: u32 = 72;
    const SOCK_DIAG_BY_FAMILY: u16 = 20;
    const NLM_F_REQUEST: u16 = 1;
    const AF_INET: u8 = 2;
    const AF_INET6: u8 = 10;
    const IPPROTO_TCP: u8 = 6;
    const TCP_ESTABLISHED: u8 = 1;
    const ANY: [u8; 4] = [0xff; 4];

    const TYPE_AT: usize = 4;
    const STATE_AT: usize = 17;
    const UID_AT: usize = 80;

    /// An `nlmsghdr` and an `inet_diag_req_v2` for one socket.
    pub(super) fn request(source: SocketAddr, destination: SocketAddr) -> Vec<u8> {
        let family = if source.ip().to_canonical().is_ipv4() { AF_INET } else { AF_INET6 };
        let (sequence_and_port_id, states, cookie) = ([0; 8], ANY, [ANY; 2]);
        // A socket with a link-local address is bound to its interface.
        let interface = if let SocketAddr::V6(v6) = source { v6.scope_id() } else { 0 };
        [
            &REQUEST_BYTES.to_ne_bytes()[..],
            &SOCK_DIAG_BY_FAMILY.to_ne_bytes(),
            &NLM_F_REQUEST.to_ne_bytes(),
            &sequence_and_port_id,
            &[family, IPPROTO_TCP, 0, 0],
            &states,
            &source.port().to_be_bytes(),
            &destination.port().to_be_bytes(),
            &octets(source.ip()),
            &octets(destination.ip()),
            &interface.to_ne_bytes(),
            cookie.as_flattened(),
        ]
        .concat()
    }

    fn octets(address: IpAddr) -> [u8; 16] {
        match address.to_canonical() {
            IpAddr::V4(v4) => (u128::from(v4.to_bits()) << 96).to_be_bytes(),
            IpAddr::V6(v6) => v6.octets(),
        }
    }

    /// The user id in an `inet_diag_msg`. The state matters: the kernel names root as the owner of a
    /// closed socket, and answers with a listening one if there is no other.
    pub(super) fn owner(reply: &[u8]) -> Option<u32> {
        let uid = reply.get(UID_AT..)?.first_chunk()?;
        let is_socket = reply[TYPE_AT..].starts_with(&SOCK_DIAG_BY_FAMILY.to_ne_bytes());
        (is_socket && reply[STATE_AT] == TCP_ESTABLISHED).then(|| u32::from_ne_bytes(*uid))
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn only_an_open_connection_has_an_owner() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let own = listener.local_addr().unwrap();
        let client = TcpStream::connect(own).unwrap();
        let (_server, peer) = listener.accept().unwrap();
        assert_eq!(socket_owner(peer, own), Some(rustix::process::geteuid().as_raw()));
        assert_eq!(socket_owner(own, "127.0.0.1:1".parse().unwrap()), None, "a listener");
        client.shutdown(std::net::Shutdown::Both).unwrap();
        assert_eq!(socket_owner(peer, own), None);
    }
}
