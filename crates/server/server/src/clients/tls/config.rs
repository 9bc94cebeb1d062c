//! The TLS configuration of the client ports, shared by all I/O threads.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

use config::Config;
use tls::rustls::ServerConfig;
use tls::{Family, Reloadable, ServerKeys, Settings};

use super::reload;
use crate::observe::events::Events;
use crate::status::Status;

/// The protocol of a client port.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ListenerKind {
    Plain,
    Secure,
    /// `client.portUnification`: detected from the first byte.
    Either,
}

/// The keys and handshake limits of the TLS ports.
pub(crate) struct ClientTls {
    pub(crate) settings: Settings,
    pub(crate) keys: Arc<Reloadable<ServerKeys>>,
    /// Handshakes in progress.
    pub(crate) handshakes: AtomicI64,
    /// `netty.server.outstandingHandshake.limit`
    handshakes_max: Option<i64>,
    /// `netty.server.earlyDropSecureConnectionHandshakes`: refuse handshakes while not serving.
    pub(crate) drops_early: bool,
}

impl ClientTls {
    /// Reads keys and trusted certificates, if any port needs them.
    pub(crate) fn new(config: &Config) -> Result<Option<Self>, tls::Error> {
        if !config.has_client_tls() {
            return Ok(None);
        }
        let settings = Settings::read(Family::Clients, |name| config.tls_setting(name))?;
        Ok(Some(ClientTls {
            keys: Arc::new(ServerKeys::reloadable(settings.clone())?),
            settings,
            handshakes: AtomicI64::new(0),
            handshakes_max: config.listeners.tls_handshakes_max,
            drops_early: config.listeners.drop_tls_handshakes_early,
        }))
    }

    /// The current configuration for new connections.
    pub(crate) fn config(&self) -> Arc<ServerConfig> {
        self.keys.current().config.clone()
    }

    /// Counts a new handshake; returns false if the limit is reached.
    pub(crate) fn begin(&self) -> bool {
        let under_way = self.handshakes.fetch_add(1, Relaxed) + 1;
        let is_admitted = self.handshakes_max.is_none_or(|max| under_way <= max);
        if !is_admitted {
            self.end();
        }
        is_admitted
    }

    /// Counts the end of a handshake, successful or not.
    pub(crate) fn end(&self) {
        self.handshakes.fetch_sub(1, Relaxed);
    }

    /// Reloads the stores whenever their files change (`client.certReload`).
    pub(crate) fn watch(&self, status: &Status, events: &Events) {
        let refresh = || reload::refresh_with_event("client", &self.keys, events, |_| ());
        status.repeat_until_stopped(reload::CHECK_INTERVAL, refresh);
    }
}

/// The protocol of `clientPort`.
pub(crate) fn plain_listener_kind(config: &Config) -> ListenerKind {
    if config.has_unified_client_port() { ListenerKind::Either } else { ListenerKind::Plain }
}
