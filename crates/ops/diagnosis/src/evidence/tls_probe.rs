//! Looks at a TLS port and its certificate, without a login.

use std::error::Error;
use std::io;
use std::time::Duration;

use tls::{CertProbe, CertSummary, rustls};

use super::CertificateDates;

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
            dates: summary.as_ref().map(|summary| CertificateDates::new(summary.chain.clone())),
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
