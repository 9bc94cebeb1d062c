//! What the handlers of HTTP requests work with.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use proto::Id;
use server::control::{Entrance, Security, ServerHandle};
use tls::rustls::pki_types::CertificateDer;

use super::authorization::access::Access;
use super::authorization::credentials::CertificateError;
use super::backup::snapshots::BackupSnapshots;
use super::commands::rate_limiter::RateLimiter;
use super::console::Overview;
use super::http::connections::Connection;
use super::http::slots::Slots;
use super::http::stream::Streams;

/// The arguments of a command.
pub(super) struct CommandRequest<'a> {
    pub(super) server: &'a ServerHandle,
    pub(super) access: &'a Access,
    pub(super) query: &'a BTreeMap<String, String>,
}

/// What all requests to the admin server share.
pub(super) struct Admin {
    pub(super) server: Arc<ServerHandle>,
    pub(super) snapshots: RateLimiter,
    pub(super) restores: RateLimiter,
    pub(super) feeds: Streams,
    /// The downloads of backups. They have their own slots, so that feeds cannot block a backup.
    pub(super) transfers: Streams,
    /// Java's read-only commands, and lists of sessions.
    pub(super) commands: Slots,
    /// The pages of metrics. They have their own slots, so that commands cannot block monitoring.
    pub(super) scrapes: Slots,
    /// Requests that ask all members, with a thread for each member.
    pub(super) member_lists: Slots,
    /// The lists of this server's ports, with which commands begin.
    pub(super) port_lists: Slots,
    /// Requests that another member is answering.
    pub(super) forwards: Slots,
    /// Leader transfers and reconfigurations, one at a time.
    pub(super) member_changes: Slots,
    /// The connections of administrators' requests that are not closed to make room.
    pub(super) reserved_connections: Slots,
    /// Metrics, small commands and the console's files that are sent however much of the memory
    /// other callers hold.
    pub(super) public_responses: Slots,
    pub(super) overview: Overview,
    pub(super) backup_snapshots: BackupSnapshots,
}

/// The HTTP client of a connection.
#[derive(Clone)]
pub(super) struct Caller {
    pub(super) address: IpAddr,
    pub(super) port: u16,
    /// The local address of the socket, for which a proof of the token must have been made.
    pub(super) own: SocketAddr,
    pub(super) entrance: Entrance,
    pub(super) security: Security,
    pub(super) connection: Connection,
    /// Whether the present response has no end of its own; see [`super::http::half_close`].
    pub(super) is_endless: Arc<AtomicBool>,
    /// The caller's certificate chain; empty if it has presented none.
    pub(super) certificates: Arc<[CertificateDer<'static>]>,
    /// What the connection proves. Certificates are validated once, when this is first needed.
    pub(super) presented_ids: Arc<OnceLock<Result<Vec<Id>, CertificateError>>>,
}

impl Admin {
    pub(super) fn new(server: Arc<ServerHandle>) -> Self {
        let interval = server.config().admin.rate_limiter_interval_ms.max(0) as u64;
        Admin {
            server,
            // Java reads the same setting as microseconds here.
            snapshots: RateLimiter::new(Duration::from_micros(interval)),
            restores: RateLimiter::new(Duration::from_millis(interval)),
            feeds: Streams::new("change feeds", Slots::new(64, 8)),
            transfers: Streams::new("transfers", Slots::new(16, 4)),
            commands: Slots::new(4, 2),
            scrapes: Slots::new(2, 0),
            member_lists: Slots::new(4, 1),
            port_lists: Slots::new(2, 0),
            forwards: Slots::new(32, 8),
            member_changes: Slots::new(1, 0),
            reserved_connections: Slots::new(32, 8),
            public_responses: Slots::new(64, 0).per_address(2),
            overview: Overview::default(),
            backup_snapshots: BackupSnapshots::default(),
        }
    }
}
