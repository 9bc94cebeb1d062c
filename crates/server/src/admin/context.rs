//! What the handlers of HTTP requests work with.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::http::HeaderMap;
use proto::Id;
use tls::rustls::pki_types::CertificateDer;

use super::console::Overview;
use super::handle::ServerHandle;
use super::rate_limiter::RateLimiter;
use super::stream::Streams;

/// The limit of open change feeds.
pub(super) const FEEDS_MAX: usize = 64;
/// The limit of other streamed responses. It is separate, so that feeds cannot block a backup.
pub(super) const TRANSFERS_MAX: usize = 16;

/// The arguments of a command.
pub(super) struct CommandRequest<'a> {
    pub(super) server: &'a ServerHandle,
    pub(super) query: &'a BTreeMap<String, String>,
}

/// What all requests to the admin server share.
pub(super) struct Admin {
    pub(super) server: Arc<ServerHandle>,
    pub(super) snapshots: RateLimiter,
    pub(super) restores: RateLimiter,
    pub(super) feeds: Streams,
    pub(super) transfers: Streams,
    pub(super) overview: Overview,
}

/// The HTTP client of a request.
#[derive(Clone)]
pub(super) struct Caller {
    pub(super) address: IpAddr,
    pub(super) port: u16,
    /// Empty without a client certificate.
    pub(super) certificates: Arc<[CertificateDer<'static>]>,
    /// What the certificates prove; they are validated once for a connection.
    pub(super) presented_ids: Arc<OnceLock<Vec<Id>>>,
}

impl Caller {
    pub(super) fn new(from: SocketAddr, certificates: Vec<CertificateDer<'static>>) -> Self {
        Caller {
            address: from.ip().to_canonical(),
            port: from.port(),
            certificates: certificates.into(),
            presented_ids: Arc::default(),
        }
    }

    /// The caller, with the address in `X-Forwarded-For` if that header is trusted.
    pub(super) fn forwarded(&self, server: &ServerHandle, headers: &HeaderMap) -> Caller {
        let is_trusted = server.config().admin.use_x_forwarded_for;
        let header = headers.get("x-forwarded-for").filter(|_| is_trusted);
        let first =
            header.and_then(|list| list.to_str().ok()?.split(',').next()?.trim().parse().ok());
        Caller { address: first.unwrap_or(self.address), ..self.clone() }
    }
}

impl Admin {
    pub(super) fn new(server: Arc<ServerHandle>) -> Self {
        let interval = server.config().admin.rate_limiter_interval_ms.max(0) as u64;
        Admin {
            server,
            // Java reads the same setting as microseconds here.
            snapshots: RateLimiter::new(Duration::from_micros(interval)),
            restores: RateLimiter::new(Duration::from_millis(interval)),
            feeds: Streams::new("change feeds", FEEDS_MAX),
            transfers: Streams::new("transfers", TRANSFERS_MAX),
            overview: Overview::default(),
        }
    }
}
