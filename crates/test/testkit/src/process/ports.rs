//! Ports for servers under test.
//!
//! The port of a restarting server has no listener, so probing does not show that a port is free. A
//! process claims a block of them by holding its first one for UDP, until it ends.
//! `interop/peers.py` does the same.

use std::net::{TcpListener, UdpSocket};
use std::ops::Range;
use std::sync::{Mutex, PoisonError};

use rustix::net::{self, AddressFamily, SocketFlags, SocketType};

use super::{Error, loopback};

/// Below the range that systems take source ports of connections from (32768 on Linux), so that
/// no client connection sits on a server's port while the server is being restarted. Above the
/// ports that Apache's tests take, which may run at the same time.
const PORT_MIN: u16 = 16_000;
const PORT_MAX: u16 = 31_000;
const BLOCK_PORTS: u16 = 100;
const BLOCKS: u16 = (PORT_MAX - PORT_MIN) / BLOCK_PORTS;
/// A process that has claimed this many blocks reuses them.
const CLAIMED_MAX: usize = 60;

static CLAIMS: Mutex<Claims> = Mutex::new(Claims::new());

/// The blocks of a process.
struct Claims {
    /// The first port of each, the oldest block first.
    blocks: Vec<(u16, UdpSocket)>,
    unused: Range<u16>,
}

/// A port of 127.0.0.1 without a listener. No other test process gets it, and this one again only
/// after thousands of others.
///
/// # Errors
/// [`Error::NoFreePort`] when all are taken.
pub fn free_port() -> Result<u16, Error> {
    find_port(|port| can_bind(port).ok().map(|()| port))
}

/// The same, with a listener on it.
///
/// # Errors
/// [`Error::NoFreePort`] when all are taken.
pub fn free_listener() -> Result<(u16, TcpListener), Error> {
    find_port(|port| Some((port, TcpListener::bind(loopback(port)).ok()?)))
}

fn find_port<T>(take: impl FnMut(u16) -> Option<T>) -> Result<T, Error> {
    let mut claims = CLAIMS.lock().unwrap_or_else(PoisonError::into_inner);
    (PORT_MIN..PORT_MAX)
        .map_while(|_| claims.next_port())
        .find_map(take)
        .ok_or(Error::NoFreePort { from: PORT_MIN, to: PORT_MAX })
}

/// Binds without listening. A child that another thread forks right now holds a copy of the socket
/// until its `exec`, and a copy that listens would keep the server from binding the port.
fn can_bind(port: u16) -> rustix::io::Result<()> {
    let socket =
        net::socket_with(AddressFamily::INET, SocketType::STREAM, SocketFlags::CLOEXEC, None)?;
    net::sockopt::set_socket_reuseaddr(&socket, true)?;
    net::bind(&socket, &loopback(port))
}

impl Claims {
    const fn new() -> Self {
        Claims { blocks: Vec::new(), unused: 0..0 }
    }

    fn next_port(&mut self) -> Option<u16> {
        if self.unused.is_empty() {
            let is_full = self.blocks.len() == CLAIMED_MAX;
            let (first, claim) = if is_full { self.blocks.remove(0) } else { claim_block()? };
            self.unused = first + 1..first + BLOCK_PORTS;
            self.blocks.push((first, claim));
        }
        self.unused.next()
    }
}

/// Processes begin at different blocks: connections of the last one may linger.
fn claim_block() -> Option<(u16, UdpSocket)> {
    let begin = (std::process::id() % u32::from(BLOCKS)) as u16;
    (begin..begin + BLOCKS)
        .map(|block| PORT_MIN + block % BLOCKS * BLOCK_PORTS)
        .find_map(|first| Some((first, UdpSocket::bind(loopback(first)).ok()?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_that_claim_never_get_the_same_port() {
        let mut both = [Claims::new(), Claims::new()];
        let ports = (0..500).map(|turn| both[turn % 2].next_port().unwrap());
        assert_eq!(ports.collect::<std::collections::BTreeSet<_>>().len(), 500);
    }

    #[test]
    fn a_port_with_a_listener_is_not_free() {
        let (port, _listener) = free_listener().unwrap();
        assert!(can_bind(port).is_err());
    }

    #[test]
    fn ports_differ_and_are_below_the_source_ports() {
        let ports: Vec<u16> = (0..20).map(|_| free_port().unwrap()).collect();
        let mut distinct = ports.clone();
        distinct.sort_unstable();
        distinct.dedup();
        assert_eq!(distinct.len(), ports.len());
        assert!(ports.iter().all(|port| (PORT_MIN..=PORT_MAX).contains(port)));
    }
}
