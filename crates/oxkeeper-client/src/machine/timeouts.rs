//! Derives a client's timeouts from its session timeout.

use std::time::Duration;

/// The longest interval between heartbeats.
const PING_MAX: Duration = Duration::from_secs(10);

/// A client's timeouts, all derived from the session timeout.
#[derive(Debug, Clone, Copy)]
pub(super) struct Timeouts {
    /// The timeout for connecting and the session handshake.
    pub connect: Duration,
    /// A ping is sent after this long without a request.
    pub ping: Duration,
    /// The connection is closed after this long without a frame from the server.
    pub read: Duration,
    /// The session counts as expired after this long without a frame from any server.
    pub expire: Duration,
}

impl Timeouts {
    pub fn new(session: Duration, servers: u32) -> Self {
        let read = session * 2 / 3;
        Timeouts {
            connect: session / servers,
            ping: (read / 2).min(PING_MAX),
            read,
            expire: session * 4 / 3,
        }
    }
}
