//! What the handlers of HTTP requests work with.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use tls::rustls::pki_types::CertificateDer;

use super::handle::ServerHandle;
use super::rate_limiter::RateLimiter;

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
}

/// The HTTP client of a request.
#[derive(Clone)]
pub(super) struct Caller {
    pub(super) address: IpAddr,
    /// Empty without a client certificate.
    pub(super) certificates: Arc<[CertificateDer<'static>]>,
}

impl Admin {
    pub(super) fn new(server: Arc<ServerHandle>) -> Self {
        let interval = server.config().admin.rate_limiter_interval_ms.max(0) as u64;
        Admin {
            server,
            // Java reads the same setting as microseconds here.
            snapshots: RateLimiter::new(Duration::from_micros(interval)),
            restores: RateLimiter::new(Duration::from_millis(interval)),
        }
    }
}
