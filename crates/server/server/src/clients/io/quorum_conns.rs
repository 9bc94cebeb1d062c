//! The connections to leader and learners that an I/O thread reads; see [`quorum_net::Reactor`].
//!
//! Invariant: however many clients are busy, another server waits for at most
//! [`POLL_INTERVAL_US`] and the turn of one client.

use mio::net::TcpStream;
use mio::{Interest, Registry, Token};
use quorum_net::{ReadHalf, ReadStatus};
use tracing::debug;

use crate::clock::Clock;

/// Reads of one connection in a round: 1 MiB, or 256 KiB with TLS. Then clients have their turn.
const READS_MAX: usize = 16;

/// During a longer round the connections are read without a readiness event.
const POLL_INTERVAL_US: i64 = 2000;

/// The tokens of quorum connections lie below those of the waker and the listeners, far above any
/// client's.
const TOKENS: std::ops::Range<usize> = usize::MAX - (1 << 16)..usize::MAX - 16;

#[derive(Default)]
pub(super) struct QuorumConns {
    conns: Vec<QuorumConn>,
    polled_us: i64,
}

struct QuorumConn {
    token: Token,
    half: ReadHalf,
    socket: TcpStream,
    is_readable: bool,
    /// The end of the stream was reported; there will be no further event for it.
    is_half_closed: bool,
}

impl QuorumConns {
    pub(super) fn owns(token: Token) -> bool {
        TOKENS.contains(&token.0)
    }

    /// Adds a connection. On failure it is dropped, which returns it to its own thread.
    pub(in crate::clients) fn register(&mut self, half: ReadHalf, registry: &Registry) {
        let is_free = |token: &Token| self.conns.iter().all(|conn| conn.token != *token);
        let Some(token) = TOKENS.map(Token).find(is_free) else { return };
        let socket = half.socket().map(TcpStream::from_std).and_then(|mut socket| {
            registry.register(&mut socket, token, Interest::READABLE).map(|()| socket)
        });
        match socket {
            Ok(socket) => {
                let is_readable = true;
                let is_half_closed = false;
                self.conns.push(QuorumConn { token, half, socket, is_readable, is_half_closed });
            }
            Err(error) => {
                debug!("Cannot register a quorum connection; its own thread keeps reading: {error}")
            }
        }
    }

    pub(super) fn ready(&mut self, token: Token, is_half_closed: bool) {
        if let Some(conn) = self.conns.iter_mut().find(|conn| conn.token == token) {
            conn.is_readable = true;
            conn.is_half_closed |= is_half_closed;
        }
    }

    /// Notes that the thread has polled, so that readiness is up to date.
    pub(super) fn polled(&mut self, now_us: i64) {
        self.polled_us = now_us;
    }

    /// Whether readiness is out of date; then all connections count as readable.
    pub(super) fn mark_if_overdue(&mut self, clock: &Clock) -> bool {
        if self.conns.is_empty() || clock.monotonic_us() - self.polled_us < POLL_INTERVAL_US {
            return false;
        }
        self.conns.iter_mut().for_each(|conn| conn.is_readable = true);
        true
    }

    pub(super) fn are_readable(&self) -> bool {
        self.conns.iter().any(|conn| conn.is_readable)
    }

    /// Reads what has arrived; the packets are posted to the core.
    pub(in crate::clients) fn read(&mut self, registry: &Registry) {
        self.conns.retain_mut(|conn| {
            let is_open = conn.read();
            if !is_open {
                // Closing this handle is not enough: the write side shares the socket.
                let _ = registry.deregister(&mut conn.socket);
            }
            is_open
        });
    }
}

impl QuorumConn {
    /// Returns whether the connection is still open.
    fn read(&mut self) -> bool {
        for _ in 0..READS_MAX {
            if !self.is_readable {
                break;
            }
            self.is_readable = match self.half.read() {
                ReadStatus::More => true,
                ReadStatus::Drained => self.is_half_closed,
                ReadStatus::WouldBlock => false,
                ReadStatus::Closed => return false,
            };
        }
        true
    }
}
