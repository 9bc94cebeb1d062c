//! How long the certificate chains of ports and key stores are valid.

use std::path::PathBuf;
use std::time::SystemTime;

use config::{Config, MetricsProvider};
use tls::{CertificateDate, Family, Settings, Validity};

use super::ConfigFile;
use super::member_certificates::has_quorum_tls;

/// The dates of a chain, and the time at which they were read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificateDates {
    /// The dates.
    pub validity: Validity,
    /// In seconds since 1970.
    read_at_s: u64,
}

impl CertificateDates {
    pub(super) fn new(validity: Validity) -> Self {
        let read_at_s = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
        CertificateDates { validity, read_at_s }
    }

    /// Negative once the date has passed.
    pub fn seconds_until(&self, date: &CertificateDate) -> i64 {
        date.time_s.saturating_sub_unsigned(self.read_at_s)
    }
}

/// A key store that a configuration uses.
#[derive(Debug)]
pub struct KeyStore {
    /// Its file.
    pub path: PathBuf,
    /// Otherwise it is JKS or PKCS12.
    pub is_pem: bool,
    /// Of its best chain.
    pub dates: CertificateDates,
}

/// Omits an unreadable key store: the server says why it cannot use that.
pub(super) fn key_stores(file: &ConfigFile) -> Vec<KeyStore> {
    let of = |family| {
        let config = file.loaded.as_ref().ok().filter(|config| is_used(family, config))?;
        let settings = Settings::read(family, |name| match name.strip_prefix("metricsProvider.") {
            Some(name) => config.metrics.settings.get(name).map(String::as_str),
            None => config.properties.value(name),
        });
        let store = settings.ok()?.key_store.filter(|store| store.path.is_file())?;
        let dates = CertificateDates::new(store.validity()?);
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
            has_quorum_tls(config) || admin.enabled && (admin.force_https || admin.port_unification)
        }
        Family::Metrics => {
            metrics.provider == MetricsProvider::Prometheus
                && metrics.settings.get("httpsPort").is_some_and(|port| port.trim() != "-1")
        }
    }
}
