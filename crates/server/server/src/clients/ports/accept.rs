//! Accepts client connections, and moves the client port on reconfiguration.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use config::ListenAddress;
use mio::net::{TcpListener, TcpStream};
use mio::{Interest, Token};
use tracing::{error, info, warn};

use super::listener::{Acceptor, LISTEN};
use crate::clients::io::inbox::IoMessage;
use crate::clients::io::thread::IoThread;
use crate::clients::tls::config::ListenerKind;
use crate::observe::events::EventType;
use crate::observe::metrics::Counter;

/// The limit of accepts per round, so that established connections are not starved.
const ACCEPTS_MAX: usize = 64;
/// The backoff after `accept` fails, usually for lack of file descriptors.
const RETRY_MS: i64 = 100;

impl IoThread<'_> {
    /// Moves the client port. If the new address cannot be bound, the old one stays.
    pub(in crate::clients) fn listen_at(&mut self, wanted: &ListenAddress) {
        let Some(at) = self.acceptors.iter().position(Acceptor::is_plain) else {
            let listeners = &self.shared.config.listeners;
            let own = listeners.secure.as_ref().filter(|_| listeners.is_client_port_secure);
            if let Some(own) = own.filter(|own| own.port != wanted.port) {
                error!(
                    "The TLS client port stays at {own}; restart this server to move it to {wanted}"
                );
            }
            return;
        };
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
            // The old listener must release the port first.
            let kind = self.acceptors[at].kind;
            self.acceptors[at].listener = match placeholder_listener() {
                Ok(listener) => listener,
                Err(error) => {
                    return error!(
                        "Cannot move the client port; still listening on {old}: {error}"
                    );
                }
            };
            if !self.reopen_listener(at, wanted, kind) {
                self.reopen_listener(at, &old, kind);
            }
        } else {
            let kind = self.acceptors[at].kind;
            self.reopen_listener(at, wanted, kind);
        }
    }

    fn reopen_listener(&mut self, at: usize, address: &ListenAddress, kind: ListenerKind) -> bool {
        let backlog = self.shared.config.listeners.backlog;
        let opened = net::listen(address.host.as_deref(), address.port, backlog)
            .map_err(io::Error::other)
            .and_then(|listener| {
                let mut socket = TcpListener::from_std(listener.socket);
                let registry = self.poll.registry();
                // The new listener reuses the old one's token.
                let _ = registry.deregister(&mut self.acceptors[at].listener);
                registry.register(&mut socket, Token(LISTEN - at), Interest::READABLE)?;
                Ok((socket, listener.address))
            });
        match opened {
            Ok((socket, address)) => {
                info!("Client port moved to {address}");
                self.acceptors[at] = Acceptor::new(socket, kind);
                self.clients.port.store(i32::from(address.port()), Relaxed);
                true
            }
            Err(error) => {
                error!("Error reconfiguring client port to {address}: {error}");
                false
            }
        }
    }

    /// Accepts connections on the listener with index `at`.
    pub(in crate::clients) fn accept(&mut self, at: usize) {
        let now_ms = self.now_ms();
        let Some(acceptor) = self.acceptors.get_mut(at) else { return };
        acceptor.retry_ms = Some(now_ms);
        for _ in 0..ACCEPTS_MAX {
            let Some(acceptor) = self.acceptors.get_mut(at) else { return };
            match acceptor.listener.accept() {
                Ok((socket, address)) => self.admit(at, socket, address),
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    acceptor.retry_ms = None;
                    return;
                }
                Err(error) if is_connection_error(&error) => {}
                Err(error) => {
                    acceptor.retry_ms = Some(now_ms + RETRY_MS);
                    self.warn_rate_limited(at, &format!("Error accepting new connection: {error}"));
                    return;
                }
            }
        }
    }

    fn admit(&mut self, at: usize, socket: TcpStream, address: SocketAddr) {
        if let Err(refused) = self.clients.connections.enter(address.ip().to_canonical()) {
            self.shared.metrics.count(Counter::ConnectionRejected, 1);
            self.warn_rate_limited(at, &format!("Error accepting new connection: {refused}"));
            net::reset_on_close(&socket);
            return;
        }
        if net::set_client_options(&socket, self.shared.config.listeners.tcp_keep_alive).is_err() {
            // The client has already disconnected.
            self.clients.connections.leave(address.ip().to_canonical());
            return;
        }
        let Some(acceptor) = self.acceptors.get_mut(at) else { return };
        let io = acceptor.next_io % self.clients.inboxes.len();
        acceptor.next_io = io + 1;
        let kind = acceptor.kind;
        let kind = self.present_kind(kind);
        if !self.may_start_handshake(kind, address) {
            net::reset_on_close(&socket);
            self.clients.connections.leave(address.ip().to_canonical());
            return;
        }
        if io == usize::from(self.number) {
            self.adopt(socket, address, kind);
        } else {
            self.clients.inboxes[io].send(IoMessage::Adopt(socket, address, kind));
        }
    }

    /// What a listener accepts now. A reload of `oxkeeper.tls.mode` may have changed that.
    fn present_kind(&self, at_start: ListenerKind) -> ListenerKind {
        let was_secure = self.shared.config.listeners.is_client_port_secure;
        match (was_secure, self.shared.live.get().is_client_port_secure) {
            (false, true) => ListenerKind::Secure,
            (true, false) => ListenerKind::Either,
            _ => at_start,
        }
    }

    /// Whether a connection may start its TLS handshake. Plaintext connections always pass.
    fn may_start_handshake(&self, kind: ListenerKind, address: SocketAddr) -> bool {
        let shared = self.shared;
        let clients = self.clients;
        let Some(tls) = clients.tls.as_ref().filter(|_| kind != ListenerKind::Plain) else {
            if shared.config.has_netty() {
                self.count_plaintext(address);
            }
            return true;
        };
        if kind == ListenerKind::Secure && tls.drops_early && !shared.status.is_serving() {
            shared.metrics.count(Counter::CnxnClosedWithoutZkServerRunning, 1);
            let reason =
                "this server is not serving (netty.server.earlyDropSecureConnectionHandshakes)";
            net::log_refused_handshake("client port", address, reason);
            return false;
        }
        let may_start_handshake = tls.begin();
        if !may_start_handshake {
            shared.metrics.count(Counter::TlsHandshakeExceeded, 1);
            let reason = "too many concurrent handshakes (netty.server.outstandingHandshake.limit)";
            net::log_refused_handshake("client port", address, reason);
        }
        may_start_handshake
    }

    /// Logs at most once a second, so that a connection flood does not flood the log.
    fn warn_rate_limited(&mut self, at: usize, text: &str) {
        self.shared.events.count(EventType::Limit, "connections", text);
        let now_ms = self.now_ms();
        let Some(acceptor) = self.acceptors.get_mut(at) else { return };
        if now_ms >= acceptor.quiet_until_ms {
            acceptor.quiet_until_ms = now_ms + Duration::from_secs(1).as_millis() as i64;
            warn!("{text}");
        }
    }
}

/// A placeholder for a listener that has to be closed.
fn placeholder_listener() -> io::Result<TcpListener> {
    TcpListener::bind(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)))
}

/// Whether the error concerns one connection rather than the listener.
fn is_connection_error(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::ConnectionAborted | ErrorKind::ConnectionReset | ErrorKind::Interrupted
    )
}
