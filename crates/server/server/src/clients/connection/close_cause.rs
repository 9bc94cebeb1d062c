//! Why the server closes a client connection, and what the log says about it.

use std::fmt;

use net::BadLength;

use crate::limits::tenants::Excess;

/// Why the server closes a client connection.
#[derive(Debug)]
pub(in crate::clients) enum CloseCause {
    /// An invalid frame length.
    Length(BadLength),
    /// The server is loading its data or has no leader.
    NotServing,
    /// A frame cannot be decoded.
    Malformed(&'static str, proto::jute::Error),
    /// A frame is malformed, and the decoder has given no reason.
    Unreadable(&'static str),
    /// `largeRequestMaxBytes` would be exceeded.
    LargeRequest(usize),
    /// The connection throttle rejected the handshake.
    ConnectionThrottle,
    /// The client's address or certificate has too many connections.
    TenantLimit(Excess),
    /// The client authenticated for another ensemble.
    WrongEnsemble,
    /// A request waited longer than the session timeout.
    Stale,
    /// The watches of a reconnecting client do not fit into `oxkeeper.memoryLimit`.
    WatchMemory,
}

/// Recognizes the first four bytes of another protocol, which were read as a frame length.
fn other_protocol(length: i32) -> Option<&'static str> {
    match &length.to_be_bytes() {
        b"GET " | b"HEAD" | b"POST" | b"PUT " | b"DELE" | b"OPTI" | b"PATC" | b"CONN" | b"TRAC"
        | b"PRI " => Some(
            "an HTTP request was sent to the client port, which speaks the ZooKeeper protocol \
             only; HTTP is served on admin.serverPort (default 8080), under /commands",
        ),
        // A handshake record of SSL 3.0 or any TLS version.
        [0x16, 0x03, 0..=4, _] => Some(
            "a TLS handshake was sent to the plaintext client port; connect to secureClientPort, \
             set client.portUnification=true, or turn off TLS in the client",
        ),
        word if word.iter().all(u8::is_ascii_alphabetic) => {
            Some("the client sent text that is not a known four-letter word, such as srvr or ruok")
        }
        _ => None,
    }
}

impl fmt::Display for CloseCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CloseCause::Length(bad) => match other_protocol(bad.length) {
                Some(mistake) => write!(f, "Len error {}: {mistake}", bad.length),
                None => write!(
                    f,
                    "Len error. A message with advertised length of {} is either a malformed \
                     message or too large to process (length is greater than jute.maxbuffer={})",
                    bad.length, bad.max_bytes
                ),
            },
            CloseCause::NotServing => f.write_str("ZooKeeperServer not running"),
            CloseCause::Malformed(what, error) => write!(f, "malformed {what}: {error}"),
            CloseCause::Unreadable(what) => write!(f, "malformed {what}"),
            CloseCause::LargeRequest(bytes) => write!(
                f,
                "Rejecting large request of {bytes} bytes: zookeeper.largeRequestMaxBytes would \
                 be exceeded"
            ),
            CloseCause::ConnectionThrottle => f.write_str("connection throttle hit"),
            CloseCause::TenantLimit(excess) => write!(f, "{excess}; see oxkeeper limit list"),
            CloseCause::WrongEnsemble => f.write_str(
"the client expects another ensemble; check its connect string and ensembleAuthName",
),
            CloseCause::WatchMemory => f.write_str("its watches cannot be restored because oxkeeper.memoryLimit is reached"),
            CloseCause::Stale => f.write_str("a request waited longer than the session timeout"),
        }
    }
}
