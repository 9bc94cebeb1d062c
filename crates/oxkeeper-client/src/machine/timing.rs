use std::time::Duration;

/// No connection is left without a sign of life for longer.
const PING_MAX: Duration = Duration::from_secs(10);

/// The patience of a client, all derived from the session timeout.
#[derive(Debug, Clone, Copy)]
pub(super) struct Timing {
    /// For a connection and its greeting.
    pub connect: Duration,
    /// After this silence of ours a ping is due.
    pub ping: Duration,
    /// After this silence of the server the connection is given up.
    pub read: Duration,
    /// After this silence of all servers the session is taken for gone.
    pub expire: Duration,
}

impl Timing {
    pub fn new(session: Duration, servers: u32) -> Self {
        let read = session * 2 / 3;
        Timing {
            connect: session / servers,
            ping: (read / 2).min(PING_MAX),
            read,
            expire: session * 4 / 3,
        }
    }
}
