use mio::net::TcpListener;

use super::tls_config::ListenerKind;

/// The token of the first listener; further ones count down.
pub(super) const LISTEN: usize = usize::MAX - 1;
pub(super) const LISTENERS_MAX: usize = 2;

/// Accepts connections and distributes them over the I/O threads.
#[derive(Debug)]
pub(super) struct Acceptor {
    pub(super) listener: TcpListener,
    pub(super) kind: ListenerKind,
    pub(super) next_io: usize,
    /// When to call `accept` again without a readiness event.
    pub(super) retry_ms: Option<i64>,
    /// Warnings are suppressed until this time.
    pub(super) quiet_until_ms: i64,
}

impl Acceptor {
    pub(super) fn new(listener: TcpListener, kind: ListenerKind) -> Self {
        Acceptor { listener, kind, next_io: 0, retry_ms: None, quiet_until_ms: 0 }
    }

    /// Whether the listener accepts plaintext.
    pub(super) fn is_plain(&self) -> bool {
        self.kind != ListenerKind::Secure
    }

    pub(super) fn retry_ms(&self) -> Option<i64> {
        self.retry_ms
    }
}
