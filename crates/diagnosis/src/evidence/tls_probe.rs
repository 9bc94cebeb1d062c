use std::error::Error;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use config::SystemProperties;
use tls::rustls::pki_types::ServerName;
use tls::rustls::{self, ClientConfig, ClientConnection};
use tls::{CertProbe, CertSummary, Family, Settings};

use super::{CertificateDates, Evidence};

/// What a TLS port reveals without authentication.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsProbe {
    /// The subject of its certificate.
    pub owner: Option<String>,
    /// The dates of its chain.
    pub dates: Option<CertificateDates>,
    /// Why a query over TLS failed; `None` if it succeeded.
    pub refusal: Option<String>,
}

impl TlsProbe {
    /// Reads a port's certificate; `None` if the port does not use TLS.
    pub(super) fn probe(host: &str, port: u16, timeout: Duration) -> Option<Self> {
        let (probe, config) = CertProbe::new().ok()?;
        let error = net::ask_word_tls(host, port, "ruok", timeout, config).err()?;
        let summary = probe.summary();
        (summary.is_some() || is_tls_error(&error)).then(|| TlsProbe {
            dates: summary.as_ref().map(|it| CertificateDates::new(it.chain.clone())),
            owner: summary.map(|summary| summary.subject),
            refusal: None,
        })
    }
}

/// The certificate that a port presents. The handshake is aborted, so the word is never sent.
pub(super) fn certificate(host: &str, port: u16, timeout: Duration) -> Option<CertSummary> {
    let (probe, config) = CertProbe::new().ok()?;
    net::ask_word_tls(host, port, "ruok", timeout, config).err()?;
    probe.summary()
}

/// Whether the peer responded in TLS, even if only with an alert.
fn is_tls_error(error: &net::WordError) -> bool {
    let error = error.source().and_then(|source| source.downcast_ref::<io::Error>());
    let inner = error.and_then(|error| error.get_ref()?.downcast_ref::<rustls::Error>());
    inner.is_some_and(|inner| !matches!(inner, rustls::Error::InvalidMessage(_)))
}

/// The TLS client configuration, or why there is none.
#[derive(Debug, Clone)]
pub(super) struct ClientTls(Result<Arc<ClientConfig>, String>);

impl ClientTls {
    /// Uses the stores of `CLIENT_JVMFLAGS`, as `zkServer.sh status` does, or else those of a
    /// configuration: a server usually trusts its own certificate.
    pub(super) fn find(evidence: &Evidence) -> Self {
        if let Some(given) = &evidence.tls {
            return ClientTls(Ok(given.clone()));
        }
        let client = SystemProperties::from_client_process([]);
        let loaded = evidence.configs.iter().filter_map(|config| config.loaded.as_ref().ok());
        let all = std::iter::once(&client).chain(loaded.map(|config| &config.properties));
        let has_keys = |properties: &&SystemProperties| {
            let names = ["zookeeper.ssl.trustStore.location", tls::folder::PROPERTY];
            names.iter().any(|name| properties.value(name).is_some())
        };
        let missing = "no trust store is configured".to_owned();
        ClientTls(all.into_iter().find(has_keys).map_or(Err(missing), |properties| {
            let settings = Settings::read(Family::Clients, |name| properties.value(name));
            let mut settings = settings.map_err(|error| error.to_string())?;
            if settings.has_pipe() && !std::ptr::eq(properties, &client) {
                return Err("a store or password file of the server is a named pipe".to_owned());
            }
            // Servers are probed by address, which their certificates need not name.
            settings.checks_server_names = false;
            tls::client_config(&settings).map_err(|error| error.to_string())
        }))
    }

    /// The client's side of a new connection.
    pub(super) fn session(&self, host: &str) -> Result<ClientConnection, Box<dyn Error>> {
        Ok(ClientConnection::new(self.0.clone()?, ServerName::try_from(host.to_owned())?)?)
    }

    /// Sends a four-letter word over TLS.
    pub(super) fn query(
        &self,
        host: &str,
        port: u16,
        word: &str,
        timeout: Duration,
    ) -> Result<String, String> {
        let answer = net::ask_word_tls(host, port, word, timeout, self.0.clone()?);
        answer.map_err(|error| {
            error.source().map_or_else(|| error.to_string(), |source| source.to_string())
        })
    }
}
