//! Opens the key and trust stores that a configuration uses.

use std::path::PathBuf;

use config::Config;
use tls::{ClientAuth, Family, Settings, StoreFile};

use super::CertificateDates;

const FAMILIES: [Family; 3] = [Family::Clients, Family::Servers, Family::Metrics];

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

/// The errors that would stop a server at its start.
pub(super) fn refusals(config: &Config) -> Vec<String> {
    let required = FAMILIES.into_iter().filter(|family| is_required(*family, config));
    let refusal = |family| read(family, config).and_then(|settings| open(&settings)).err();
    required.filter_map(refusal).map(|error| error.to_string()).collect()
}

/// As [`tls::server_config`], except for the stores that only the server may read.
fn open(settings: &Settings) -> Result<(), tls::Error> {
    // A missing store is refused before its password file is opened.
    let is_piped = |store: &StoreFile| store.has_pipe() && store.path.exists();
    if settings.family == Family::Servers && !settings.has_pipe() {
        return tls::ServerKeys::for_quorum(settings).map(drop);
    }
    let mut settings = settings.clone();
    if settings.server_trust_store.as_ref().is_some_and(is_piped) {
        settings.client_auth = ClientAuth::None;
    }
    if !settings.key_store.as_ref().is_some_and(is_piped) {
        return tls::server_config(&settings).map(drop);
    }
    let prefix = settings.family.prefix();
    match (settings.client_auth, &settings.server_trust_store) {
        (ClientAuth::None, _) => Ok(()),
        (_, None) => Err(tls::Error::NoTrustStore(format!("{prefix}trustStore.location"))),
        (_, Some(store)) => store.validator(&settings).map(drop),
    }
}

/// An unreadable key store has no dates: the server says why it cannot use that.
pub(super) fn in_use(config: &Config) -> Vec<KeyStore> {
    let stores_of = |family| {
        let Ok(settings) = read(family, config) else { return Vec::new() };
        let mut stores =
            Vec::from_iter(settings.key_store.into_iter().chain(settings.client_key_store));
        stores.dedup();
        stores
    };
    let describe = |store: StoreFile| {
        let dates = CertificateDates::new(store.validity());
        KeyStore { is_pem: store.is_pem(), path: store.path, dates }
    };
    let is_used = |family: &Family| is_required(*family, config) || serves_https(*family, config);
    let stores = FAMILIES.into_iter().filter(is_used).flat_map(stores_of);
    stores.filter(|store| !store.has_pipe()).map(describe).collect()
}

fn read(family: Family, config: &Config) -> Result<Settings, tls::Error> {
    let value = |name: &str| config.tls_setting(name);
    match family {
        Family::Servers if !is_required(family, config) => Settings::read_for_admin(value),
        _ => Settings::read(family, value),
    }
}

fn is_required(family: Family, config: &Config) -> bool {
    match family {
        Family::Clients => config.has_client_tls(),
        Family::Servers => config.is_distributed() && config.ensemble.tls.needs_keys(),
        Family::Metrics => false,
    }
}

/// A server starts without such a port if its keys cannot be used.
fn serves_https(family: Family, config: &Config) -> bool {
    match family {
        Family::Clients => false,
        Family::Servers => config.admin.enabled && config.admin.has_https(),
        Family::Metrics => config.metrics.port("httpsPort").is_some(),
    }
}
