//! How long the certificate chains of ports and key stores are valid.

use std::path::PathBuf;

use config::{Config, MetricsProvider};
use jiff::Timestamp;
use tls::{Family, Settings, Validity};

use super::ConfigFile;
use super::member_certificates::has_quorum_tls;

/// The dates of some certificates, and the time at which they were read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificateDates {
    /// The dates.
    pub certificates: Vec<Validity>,
    /// In seconds since 1970.
    pub now_s: i64,
}

impl CertificateDates {
    pub(super) fn new(certificates: Vec<Validity>) -> Self {
        CertificateDates { certificates, now_s: Timestamp::now().as_second() }
    }
}

/// A key store that a configuration uses.
#[derive(Debug)]
pub struct KeyStore {
    /// Its file.
    pub path: PathBuf,
    /// Otherwise it is JKS or PKCS12.
    pub is_pem: bool,
    /// Of the certificates that it presents.
    pub dates: CertificateDates,
}

/// An unreadable key store has no dates: the server says why it cannot use that.
pub(super) fn key_stores(file: &ConfigFile) -> Vec<KeyStore> {
    let of = |family| {
        let config = file.loaded.as_ref().ok().filter(|config| is_used(family, config))?;
        let settings = Settings::read(family, |name| match name.strip_prefix("metricsProvider.") {
            Some(name) => config.metrics.settings.get(name).map(String::as_str),
            None => config.properties.value(name),
        });
        let store = settings.ok()?.key_store.filter(|store| store.path.is_file())?;
        let dates = CertificateDates::new(store.validity());
        Some(KeyStore { is_pem: store.is_pem(), path: store.path, dates })
    };
    [Family::Clients, Family::Servers, Family::Metrics].into_iter().filter_map(of).collect()
}

fn is_used(family: Family, config: &Config) -> bool {
    let Config { listeners, admin, metrics, properties, .. } = config;
    match family {
        Family::Clients => {
            listeners.secure.is_some() || properties.is_true("zookeeper.client.portUnification")
        }
        Family::Servers => {
            config.is_distributed() && has_quorum_tls(config)
                || admin.enabled && (admin.force_https || admin.port_unification)
        }
        Family::Metrics => {
            metrics.provider == MetricsProvider::Prometheus
                && metrics.settings.get("httpsPort").is_some_and(|port| port.trim() != "-1")
        }
    }
}
