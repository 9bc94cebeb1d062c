//! The state of a listening client port.

use mio::net::TcpListener;

use crate::clients::tls::config::ListenerKind;

/// The token of the first listener; further ones count down.
pub(in crate::clients) const LISTEN: usize = usize::MAX - 1;
pub(in crate::clients) const LISTENERS_MAX: usize = 2;

/// Accepts connections and distributes them over the I/O threads.
#[derive(Debug)]
pub(in crate::clients) struct Acceptor {
    pub(in crate::clients) listener: TcpListener,
    pub(in crate::clients) kind: ListenerKind,
    pub(super) next_io: usize,
    /// When to call `accept` again without a readiness event.
    pub(in crate::clients) retry_ms: Option<i64>,
    /// Warnings are suppressed until this time.
    pub(in crate::clients) quiet_until_ms: i64,
}

impl Acceptor {
    pub(in crate::clients) fn new(listener: TcpListener, kind: ListenerKind) -> Self {
        Acceptor { listener, kind, next_io: 0, retry_ms: None, quiet_until_ms: 0 }
    }

    /// Whether the listener accepts plaintext.
    pub(super) fn is_plain(&self) -> bool {
        self.kind != ListenerKind::Secure
    }

    pub(in crate::clients) fn retry_ms(&self) -> Option<i64> {
        self.retry_ms
    }
}
