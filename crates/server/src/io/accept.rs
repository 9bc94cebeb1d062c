use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use config::ListenAddress;
use mio::net::{TcpListener, TcpStream};
use mio::{Interest, Token};
use tracing::{error, info, warn};

use super::post::IoMessage;
use super::thread::{IoThread, LISTEN};
use crate::client_tls::{Door, has_netty};
use crate::metrics::Counter;

/// Connections taken in one round; the others have their turn first.
const ACCEPTS_MAX: usize = 64;
/// How long to wait when the process has no descriptors left, ms.
const RETRY_MS: i64 = 100;

/// Accepts connections and deals them out.
#[derive(Debug)]
pub(super) struct Acceptor {
    listener: TcpListener,
    door: Door,
    next_io: usize,
    /// When to look at the listener although it reports nothing new.
    retry_ms: Option<i64>,
    /// Refusals are logged once per this moment's second.
    quiet_until_ms: i64,
}

impl Acceptor {
    pub(super) fn new(listener: TcpListener, door: Door) -> Self {
        Acceptor { listener, door, next_io: 0, retry_ms: None, quiet_until_ms: 0 }
    }

    /// Whether clients come here with plain text.
    fn is_plain(&self) -> bool {
        self.door != Door::Secure
    }

    pub(super) fn retry_ms(&self) -> Option<i64> {
        self.retry_ms
    }
}

impl IoThread<'_> {
    /// Takes new clients at another address than before. If that cannot be had, at the old one.
    pub(super) fn listen_at(&mut self, wanted: &ListenAddress) {
        let Some(at) = self.acceptors.iter().position(Acceptor::is_plain) else { return };
        let Ok(present) = self.acceptors[at].listener.local_addr() else { return };
        let is_there = match &wanted.host {
            None => present.ip().is_unspecified(),
            Some(host) => host.parse() == Ok(present.ip()),
        };
        if is_there && present.port() == wanted.port {
            return;
        }
        let old = ListenAddress { host: Some(present.ip().to_string()), port: present.port() };
        if wanted.port == present.port() {
            // The system gives a port to one listener only.
            let door = self.acceptors[at].door;
            self.acceptors[at].listener = match unused() {
                Ok(listener) => listener,
                Err(error) => return error!("clients are served at {old} still: {error}"),
            };
            if !self.open_door(at, wanted, door) {
                self.open_door(at, &old, door);
            }
        } else {
            let door = self.acceptors[at].door;
            self.open_door(at, wanted, door);
        }
    }

    fn open_door(&mut self, at: usize, address: &ListenAddress, door: Door) -> bool {
        let backlog = self.shared.config.listeners.backlog;
        let opened = net::listen(address.host.as_deref(), address.port, backlog)
            .map_err(io::Error::other)
            .and_then(|listener| {
                let mut socket = TcpListener::from_std(listener.socket);
                let registry = self.poll.registry();
                // The token belongs to the place; the old listener gives it up first.
                let _ = registry.deregister(&mut self.acceptors[at].listener);
                registry.register(&mut socket, Token(LISTEN - at), Interest::READABLE)?;
                Ok((socket, listener.address))
            });
        match opened {
            Ok((socket, address)) => {
                info!("clients are served on {address} from now on");
                self.acceptors[at] = Acceptor::new(socket, door);
                self.shared.client_port.store(i32::from(address.port()), Relaxed);
                true
            }
            Err(error) => {
                error!("Error reconfiguring client port to {address}: {error}");
                false
            }
        }
    }

    /// Accepts at the listener with this number.
    pub(super) fn accept(&mut self, at: usize) {
        let now_ms = self.now_ms();
        let Some(acceptor) = self.acceptors.get_mut(at) else { return };
        acceptor.retry_ms = Some(now_ms);
        for _ in 0..ACCEPTS_MAX {
            let Some(acceptor) = self.acceptors.get_mut(at) else { return };
            match acceptor.listener.accept() {
                Ok((socket, address)) => self.welcome(at, socket, address),
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    acceptor.retry_ms = None;
                    return;
                }
                Err(error) if is_of_the_client(&error) => {}
                Err(error) => {
                    acceptor.retry_ms = Some(now_ms + RETRY_MS);
                    self.complain(at, &format!("Error accepting new connection: {error}"));
                    return;
                }
            }
        }
    }

    fn welcome(&mut self, at: usize, socket: TcpStream, address: SocketAddr) {
        if let Err(refused) = self.shared.admission.enter(address.ip().to_canonical()) {
            self.shared.metrics.count(Counter::ConnectionRejected, 1);
            self.complain(at, &format!("Error accepting new connection: {refused}"));
            net::reset_on_close(&socket);
            return;
        }
        if net::set_client_options(&socket, self.shared.config.listeners.tcp_keep_alive).is_err() {
            // It is gone already.
            self.shared.admission.leave(address.ip().to_canonical());
            return;
        }
        let Some(acceptor) = self.acceptors.get_mut(at) else { return };
        let io = acceptor.next_io % self.shared.io.len();
        acceptor.next_io = io + 1;
        let door = acceptor.door;
        if !self.may_begin(door, address) {
            net::reset_on_close(&socket);
            self.shared.admission.leave(address.ip().to_canonical());
            return;
        }
        if io == usize::from(self.number) {
            self.adopt(socket, address, door);
        } else {
            self.shared.io[io].send(IoMessage::Adopt(socket, address, door));
        }
    }

    /// Whether the time and the work of a handshake are spent on the connection.
    fn may_begin(&self, door: Door, address: SocketAddr) -> bool {
        let shared = self.shared;
        let Some(tls) = shared.client_tls.as_ref().filter(|_| door != Door::Plain) else {
            if has_netty(&shared.config) {
                let (stats, is_local) = (&shared.stats, address.ip().to_canonical().is_loopback());
                let count = if is_local { &stats.plain_local } else { &stats.plain_remote };
                count.fetch_add(1, Relaxed);
            }
            return true;
        };
        if door == Door::Secure && tls.drops_early && !shared.is_serving() {
            shared.metrics.count(Counter::CnxnClosedWithoutZkServerRunning, 1);
            let reason =
                "this server is not serving (netty.server.earlyDropSecureConnectionHandshakes)";
            net::log_refused_handshake("client port", address, reason);
            return false;
        }
        let may_begin = tls.begin();
        if !may_begin {
            shared.metrics.count(Counter::TlsHandshakeExceeded, 1);
            let reason = "too many handshakes at once (netty.server.outstandingHandshake.limit)";
            net::log_refused_handshake("client port", address, reason);
        }
        may_begin
    }

    /// Logs at most once a second: a flood of connections must not become a flood of lines.
    fn complain(&mut self, at: usize, text: &str) {
        let now_ms = self.now_ms();
        let Some(acceptor) = self.acceptors.get_mut(at) else { return };
        if now_ms >= acceptor.quiet_until_ms {
            acceptor.quiet_until_ms = now_ms + Duration::from_secs(1).as_millis() as i64;
            warn!("{text}");
        }
    }
}

/// A listener that nobody knows, in the place of one that has to be closed.
fn unused() -> io::Result<TcpListener> {
    TcpListener::bind(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)))
}

/// Errors that say something about one connection, not about the listener.
fn is_of_the_client(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::ConnectionAborted | ErrorKind::ConnectionReset | ErrorKind::Interrupted
    )
}
